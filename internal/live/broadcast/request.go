// Package broadcast manages the lifecycle of a live stream: authorizing the encoder, claiming the
// stream, enforcing limits, waiting out the grace period after a disconnect, and ending the
// broadcast. It reaches other components through interfaces and never touches media bytes.
//
// # Terms
//
//   - A stream has a key and settings. Identifiers call it a "live", and Lives manages all streams
//     on a node.
//   - A broadcast is one period in which a stream is live. In fields and parameters of type string,
//     a session is the UUID of a broadcast, as in the catalog.
//   - The type Session is one encoder's connection.
//   - The register (see Register) is the persistent record of streams and broadcasts.
//   - A fallback is stored video that plays while a stream has no encoder.
//   - A rehearsal is a private stream that carries an encoder's media until the user chooses Go
//     live.
//   - A language is an interpreter's audio stream, which follows another stream.
//   - A break is a period in which a broadcast stays open without a source, because the encoder is
//     absent or the user has paused the broadcast.
//   - A rollover ends a long recording as a replay, and continues the broadcast under a new UUID.
//
// # Lifecycle
//
// Each stream has an actor, which holds its state, from its first encoder until some time after the
// broadcast ends. After a restart, a broadcast that was left open also gets an actor. When a
// broadcast ends, a goroutine finishes the recording and updates the register.
//
// # Failover
//
// In a cluster, a node claims a stream when it accepts the stream's source, and each claim starts a
// new media.Epoch. The node with the latest claim is the stream's owner, or ingest node. A second
// node, the shadow, receives and records the stream as a backup.
//
// Run watches the claims. It disconnects an encoder whose stream another node has claimed, and
// shadows the streams that are assigned to this node. If the ingest node fails, the shadow waits
// for the encoder and ends the broadcast if the encoder does not return. Without a reachable
// shadow, the reachable node with the lowest ID takes that role. Handing a stream over, committing
// a claim, reopening a broadcast and completing a recording each run on their own goroutine. Close
// waits for all goroutines.
//
// # Loss of quorum
//
// A claim that is made without quorum is provisional until it can be committed. A broadcast that
// starts or ends without quorum is journaled in a file until it can be committed, possibly after a
// restart. If the stream was live on another node at the same time, or is live there at the time of
// the commit, the two broadcasts and their recordings are merged. Otherwise the journaled broadcast
// is committed as a separate broadcast.
package broadcast

import (
	"errors"
	"net/netip"
)

// Request is an encoder's request to publish to a stream.
type Request struct {
	Key      string         // the secret stream key; never logged
	Protocol string         // such as "rtmp"
	Remote   netip.AddrPort // the encoder's address
	Encoder  string         // the encoder's self-reported name, if any
	// MaxBitRate is the limit that the protocol's server enforces, in bit/s, or 0.
	MaxBitRate int64
	// Fallback is set if the source is the stream's fallback. It may only continue a broadcast that
	// has lost its source, and any encoder replaces it.
	Fallback bool
	// Show is set for a fallback that plays a scheduled show. It is recorded like a live source.
	Show bool
	// Replace lets this source replace the current one, as Live.NewestWins does for all.
	Replace bool
	// Yield makes this source ignore Live.NewestWins.
	Yield bool
	// AwaitsMedia is set for a source that has yet to set up its media transport. It may start a
	// broadcast, but gets ErrDeferred instead of taking over an open one.
	AwaitsMedia bool

	previous *Session // set when a Feed moves: the encoder's session before the move
}

// isFiller reports whether the source is a fallback that only fills in for a missing encoder,
// rather than playing a scheduled show. Its media is marked as media.ReasonFallback.
func (r *Request) isFiller() bool { return r.Fallback && !r.Show }

// Reasons for rejecting a Request. Their text is safe to show to the sender.
var (
	ErrUnknownKey = errors.New("invalid stream key")
	ErrKeyInUse   = errors.New("the stream key is in use by another encoder")
	ErrStopping   = errors.New("the server is shutting down")
)

// ErrDeferred means that a Request with AwaitsMedia would be accepted, and that nothing has changed.
// The source must repeat the Request without that field when its media arrives.
var ErrDeferred = errors.New("the source takes over when its media arrives")

// Refusal is an error that rejects a Request for a reason that has no sentinel error, such as a
// limit or an ended stream.
type Refusal struct {
	Reason string // for metrics, such as "limit_lives", "ended", "disabled" or "draining"
	Text   string // safe to show to the sender
	Limit  bool   // too many streams are live
}

// Error returns r.Text.
func (r *Refusal) Error() string { return r.Text }

var errDraining = &Refusal{
	Reason: "draining",
	Text:   "this node is draining and accepts no new streams; publish to another node in the cluster",
}

var errNoMemory = &Refusal{
	Reason: "memory",
	Text:   "the server does not have enough memory for another stream; end a stream or use another node",
}

// ErrUnconfirmed means that a broadcast is open, and that its ingest node has not confirmed that its
// encoder is connected.
var ErrUnconfirmed = errors.New("the state of the broadcast is unknown")

// ErrNotRunning means that there is no broadcast to end.
var ErrNotRunning = errors.New("the stream is not live")

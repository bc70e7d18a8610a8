package broadcast

import (
	"context"
	"errors"
	"time"

	"shoal/internal/media"
)

// Cluster provides stream ownership across nodes; session.Store in cluster/session implements it.
// It must be safe for concurrent use.
type Cluster interface {
	// Self returns this node's ID.
	Self() string
	// Alone reports whether there are currently no other nodes. While it returns true, only Index,
	// Provisional and CommitClaim are called.
	Alone() bool
	// Alive reports whether a node is reachable. It is always true for this node.
	Alive(node string) bool
	// Media returns the sorted IDs of the reachable media nodes, including this node if it is one.
	// A media node handles streams, unlike a witness, which only votes.
	Media() []string
	// Owner returns a stream's owner according to the local state, or the zero value if it was
	// never claimed.
	Owner(context.Context, media.LiveID) (Owner, error)
	// Index returns the log index of the replicated state, which changes with every write. The call
	// is cheap.
	Index() uint64
	// ReadBarrier returns once the local state includes every change acknowledged
	// before the call. It fails without quorum.
	ReadBarrier(context.Context) error
	// Dead reports whether a node is unreachable from this node and from every other node that this
	// node can query.
	Dead(ctx context.Context, node string) bool
	// ClaimIf claims a stream. It is like Claimer.Claim, but first asks the other nodes for the
	// stream's position. It returns within two seconds. It returns ErrSuperseded if another node
	// claimed the stream first. It can also return the error from ClaimConditions.May or any error
	// of state.Proposer.
	ClaimIf(context.Context, media.LiveID, ClaimConditions) (media.Epoch, media.Position, error)
	// Provisional claims a stream without quorum, using an epoch and a position that are higher
	// than any that this node has seen.
	Provisional(context.Context, media.LiveID) (media.Epoch, media.Position, error)
	// CommitClaim replaces this node's provisional claim with a committed claim. The function
	// argument is a veto, like ClaimConditions.May. If another node has taken over the stream in
	// the meantime, CommitClaim returns ErrSuperseded and the provisional epoch becomes invalid.
	// Other errors are the same as for ClaimIf, and the caller can retry after them.
	CommitClaim(context.Context, media.LiveID, func([]Encoder) error) (media.Epoch, media.Position, error)
	// AssignShadow assigns a shadow (backup node) to a stream that this node owns, unless the
	// stream already has a reachable shadow. It writes to the replicated state only if the shadow
	// changes.
	AssignShadow(context.Context, media.LiveID) error
	// IsPeerAhead reports whether another node has listed much higher sequence numbers of a stream
	// that this node owns. That happens if it had an encoder of its own during a partition.
	IsPeerAhead(context.Context, media.LiveID) bool
}

// ClaimConditions must hold for Cluster.ClaimIf to claim a stream.
type ClaimConditions struct {
	// Last, if set, is the epoch that the caller expects the latest claim to have. If the latest
	// claim has another epoch, the new claim fails with ErrSuperseded.
	Last *media.Epoch
	// May is an optional veto function. It is called before the claim with the stream's encoders on
	// other nodes, and rejects the claim by returning an error. It may be called more than once.
	May func([]Encoder) error
}

// Encoder is an encoder that is connected to another node.
type Encoder struct {
	Node   string
	Epoch  media.Epoch   // the highest epoch that the node has seen for the stream
	Silent time.Duration // time since it last sent media
}

// Owner describes a stream's latest committed claim.
type Owner struct {
	Node   string // "" if the stream was released or never claimed
	Shadow string // the node that receives every chunk as a backup; "" if none
	Epoch  media.Epoch
}

// ErrSuperseded means that another node has claimed the stream.
var ErrSuperseded = errors.New("another node has taken over the stream")

// RemoteNodeError means that another node is responsible for the stream, and the request must go
// there.
type RemoteNodeError struct{ Node string }

// Shadows fetches the streams for which this node is the shadow (backup node), even if they have no
// viewers here. Package relay/peer implements it.
type Shadows interface {
	// Hold relays a stream until Release is called. The stream appears in the hub as soon as it has
	// media.
	Hold(media.LiveID)
	// Release undoes Hold.
	Release(media.LiveID)
}

// Joiner is a Recorder that can merge two recordings. It is needed when a broadcast that started
// without quorum turns out to be part of another broadcast.
type Joiner interface {
	// Join merges the recording of a source broadcast into the recording of a destination
	// broadcast. The arguments are the UUIDs of the two broadcasts.
	Join(ctx context.Context, from, dst string) error
}

// limitEpoch calls r.LimitEpoch, unless r is nil.
func limitEpoch(r Recording, n uint64) {
	if r != nil {
		r.LimitEpoch(n)
	}
}

// Backfiller is a Recorder that can backfill a recording. If it began to record a broadcast late,
// it fetches the missing start from another node.
type Backfiller interface {
	// Backfill fills the start and the gaps of a running recording, which began at the given media
	// sequence number, from another node that is also recording the broadcast. The caller retries
	// after an error.
	Backfill(ctx context.Context, session, node string, before uint64) error
	// BackfillLanguages copies what the stream's owner has recorded of its interpreters, whom no other
	// node records. The caller repeats it for as long as the recording runs.
	BackfillLanguages(ctx context.Context, session, owner string) error
}

// Error implements error.
func (e RemoteNodeError) Error() string {
	return "the stream is running on node " + e.Node + "; send the request to that node"
}

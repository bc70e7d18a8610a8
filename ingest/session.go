package ingest

import (
	"context"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

// Open starts a session for an encoder that wants to publish. The encoder gets its reply when Open
// returns. The context is canceled when Open returns, or earlier on the publish timeout or at
// shutdown. Errors from internal/live/broadcast are reported to the encoder, and all other errors
// appear as a generic failure.
//
// Package ingest/pipeline implements Open.
type Open func(ctx context.Context, r broadcast.Request) (Session, error)

// Session receives an encoder's output. All methods except Done are called from the connection's
// goroutine, so the connection is not read while a method runs.
type Session interface {
	// Announce receives the encoder's metadata. It may be called at any time, repeatedly or never.
	Announce(Announcement)
	// Packet receives codec parameters or an access unit, in wire order. An error disconnects the
	// encoder.
	Packet(Packet) error
	// Close is called once, after all other calls.
	Close(broadcast.DisconnectReason)
	// Done is closed if the server ends the session. The encoder is then disconnected. Media that is
	// still buffered should be passed to Packet before Close: it is kept if a user has ended the
	// broadcast, and otherwise Packet fails.
	Done() <-chan struct{}
}

// Rejecter is a Session that can show the stream's owner why the server disconnects the encoder.
type Rejecter interface {
	// Reject is called just before Close.
	Reject(vitals.Rejection)
}

// WatchReporter is a Session that knows whether the latency of its media matters.
type WatchReporter interface {
	// IsWatched reports whether anything waits for the next frame. If not, the protocol may save CPU
	// time by reading frames in batches.
	IsWatched() bool
}

// IsWatched returns s.IsWatched() if the session is a WatchReporter. It returns true for any other
// session, and for nil.
func IsWatched(s Session) bool {
	reporter, ok := s.(WatchReporter)
	return !ok || reporter.IsWatched()
}

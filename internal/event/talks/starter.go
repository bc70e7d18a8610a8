package talks

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// startTimeout limits a press. It leaves time to give up on a dead line and queue the mark.
const startTimeout = 10 * time.Second

// StarterOptions holds a Starter's dependencies. All fields are required.
type StarterOptions struct {
	Store   *Store
	Lives   *broadcast.Lives
	Hub     *live.Hub
	Library *library.Library
	// NextSegment returns the media sequence number at which a stream without a source would continue.
	NextSegment func(context.Context, media.LiveID) (uint64, error)
}

// Starter starts talks on a stream's ingest node. It is safe for concurrent use.
type Starter struct {
	opts StarterOptions
	turn chan struct{} // keeps the marks in the order of the presses
}

// NewStarter returns a Starter.
func NewStarter(o StarterOptions) *Starter {
	return &Starter{opts: o, turn: make(chan struct{}, 1)}
}

// Start starts a talk at the stream's current segment, or finishes the current talk if talk is zero.
// Recording stops at once for an unrecorded talk, although its mark can take seconds.
func (s *Starter) Start(ctx context.Context, stream *catalog.Video, talk Talk) error {
	if talk.DoNotRecord {
		resume := s.opts.Library.SuspendRecording(stream.LiveID())
		defer resume()
	}
	ctx = context.WithoutCancel(ctx) // the press counts even if the browser gives up
	at, err := s.position(ctx, stream.LiveID())
	if err != nil {
		return err
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return s.opts.Store.Start(ctx, stream, talk, at)
}

// position reports how far a stream has come.
func (s *Starter) position(ctx context.Context, id media.LiveID) (Position, error) {
	status, ok := s.opts.Lives.Get(id)
	if !ok || !status.State.IsOpen() {
		return Position{}, nil
	}
	at := Position{Session: status.Session, CutsOffline: s.opts.Lives.Queue.AcceptsSessions()}
	var window *live.Window
	stream, ok := s.opts.Hub.Stream(id)
	if ok {
		window = stream.Window(media.Main)
	}
	if window == nil { // as after a restart
		next, err := s.opts.NextSegment(ctx, id)
		at.Current, at.Next = next, next
		return at, err
	}
	last := window.Last()
	at.Current, at.Next = last.Number, last.Number+1
	idle := status.State != broadcast.Running || s.opts.Lives.IsPaused(id)
	if last.Complete && idle {
		at.Current = at.Next
	}
	return at, nil
}

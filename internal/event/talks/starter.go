package talks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// A press is the crew's request to start or finish a talk. It is stored in the cluster as a mark,
// which has the talk and its first segment. A hold suspends recording on this node for a talk that
// must not be recorded, until that talk's mark is stored.

const (
	// startTimeout limits a press, which is the crew's request to start or finish a talk. It leaves
	// time to give up on a dead connection to the cluster and queue the mark.
	startTimeout = 10 * time.Second
	// retryTimeout limits a later attempt to store a press, because new presses wait for it.
	retryTimeout  = 3 * time.Second
	retryInterval = 3 * time.Second
)

// ErrHeld means that this node has stopped recording for a talk, but could not store that yet.
var ErrHeld = errors.New("recording has stopped, but the start of the talk is not stored")

// StarterOptions holds a Starter's dependencies. All fields are required.
type StarterOptions struct {
	Store *Store
	Lives *broadcast.Lives
	Holds *Holds
}

// Starter starts talks on a stream's ingest node. It is safe for concurrent use.
type Starter struct {
	opts StarterOptions
	turn chan struct{} // a lock that keeps the marks in the order of the presses
}

// NewStarter returns a Starter.
func NewStarter(o StarterOptions) *Starter {
	return &Starter{opts: o, turn: make(chan struct{}, 1)}
}

// Start starts a talk at the stream's current segment, or finishes the current talk if talk is zero.
//
// Recording stops at once for an unrecorded talk. If its mark cannot be stored, the error is ErrHeld,
// and recording stays stopped until the next press while Run tries again.
func (s *Starter) Start(ctx context.Context, stream *catalog.Video, talk Talk) error {
	id, holds := stream.LiveID(), s.opts.Holds
	if talk.IsRefused() {
		resume := holds.library.SuspendRecording(id) // finding the position can take seconds
		defer resume()
	}
	ctx = context.WithoutCancel(ctx) // the press counts even if the browser gives up
	at, positionErr := s.position(ctx, id)
	previousHold := holds.get(id)
	holdToRelease := previousHold
	if talk.IsRefused() {
		// A stored mark ends the hold only if its segment is above the last argument. The mark of an
		// earlier press must not end it, and can be as high as at.Next+1 (see Position.markSegment).
		holdToRelease = holds.add(id, &talk, at.Next+1)
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if previousHold != nil && previousHold.Talk != nil {
		// The previous hold may be for a talk that was set to Do not record while it ran. That flag
		// must be stored first, or moving on would publish what was recorded of the talk.
		if _, err := s.forbidIfRunning(ctx, stream.ID, previousHold.Talk.ID); err != nil {
			return fmt.Errorf("%w: %w", ErrHeld, err)
		}
	}
	err := positionErr
	if err == nil {
		err = s.store(ctx, stream, talk, at)
	}
	if err != nil && talk.IsRefused() {
		return fmt.Errorf("%w: %w", ErrHeld, err)
	}
	// An unrecorded talk's mark is stored now, and takes over from its hold. For any other talk, the
	// crew has moved on, so the previous hold ends even after an error.
	holds.release(id, holdToRelease)
	return err
}

// resumeInBreak starts the current break again if its mark keeps it off the disk, as that of 0.7.0 does.
func (s *Starter) resumeInBreak(ctx context.Context, id media.LiveID) error {
	stream, _, err := s.opts.Holds.library.Stream(id)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	entry, err := s.opts.Store.unrecordedBreak(ctx, stream.ID)
	if err != nil {
		return err
	}
	if entry == nil || s.opts.Holds.get(id) != nil {
		return nil
	}
	return s.Start(ctx, &stream, *entry)
}

// store adds a talk's mark. If a DoNotRecord talk is already running and being recorded, it sets the
// flag in the program instead.
func (s *Starter) store(ctx context.Context, stream *catalog.Video, talk Talk, at Position) error {
	if talk.IsRefused() {
		isRunning, err := s.forbidIfRunning(ctx, stream.ID, talk.ID)
		if err != nil {
			return err
		}
		if isRunning {
			return nil
		}
	}
	return s.opts.Store.Start(ctx, stream, talk, at)
}

// forbidIfRunning marks a talk as DoNotRecord in the program if it is being recorded, and reports
// whether it is. That also makes the recorded part private.
func (s *Starter) forbidIfRunning(ctx context.Context, stream int64, talk string) (bool, error) {
	p, err := s.opts.Store.Get(ctx, stream)
	if err != nil {
		return false, err
	}
	if p.Now == nil || p.Now.ID != talk || p.Now.DoNotRecord {
		return false, nil
	}
	p.Talks[p.index(talk)].DoNotRecord = true
	return true, s.opts.Store.Save(ctx, stream, p.Revision, p.Talks)
}

// Run stores the marks of held talks, and ends each hold that is no longer needed, until ctx ends.
func (s *Starter) Run(ctx context.Context) {
	holds := s.opts.Holds
	hasHolds := func() bool { return len(holds.list()) > 0 }
	for range retry.WhileBusy(ctx, retryInterval, hasHolds, holds.added) {
		for id, held := range holds.list() {
			s.settle(ctx, id, held)
		}
	}
}

// settle tries to store the mark of a held talk, and ends the hold if that succeeds. It also ends the
// hold if the stream was deleted, or if the crew has started a later talk on another node.
func (s *Starter) settle(ctx context.Context, id media.LiveID, held *hold) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	holds := s.opts.Holds
	stream, _, err := holds.library.Stream(id)
	// TalkStart is the segment at which the current talk starts. A mark up to held.After is from an
	// earlier press than the held one.
	if errors.Is(err, catalog.ErrNotFound) || holds.library.TalkStart(id) > held.After {
		holds.release(id, held)
		return
	}
	if err == nil {
		err = holds.Refresh(ctx, id)
	}
	if err != nil {
		return // Run tries again
	}
	// A mark cannot be stored for an unknown talk, and is not needed if the hold has ended or been replaced.
	if held.Talk == nil || holds.get(id) != held {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	at, err := s.position(ctx, id)
	if err == nil {
		err = s.store(ctx, &stream, *held.Talk, at)
	}
	if err == nil {
		holds.release(id, held)
	}
}

func (s *Starter) position(ctx context.Context, id media.LiveID) (Position, error) {
	at, err := s.opts.Lives.Position(ctx, id)
	if at.Session == "" { // the stream is not live, or err says why the position is unknown
		return Position{}, err
	}
	cutsOffline := s.opts.Lives.Queue.AcceptsSessions()
	return Position{Session: at.Session, Current: at.Current, Next: at.Next, CutsOffline: cutsOffline}, err
}

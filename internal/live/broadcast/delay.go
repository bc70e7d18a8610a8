package broadcast

import (
	"context"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// delayedEndMargin gives delayed players time to empty their buffers before the end is committed.
const delayedEndMargin = 3 * time.Second

// Delays reports on the streams that nodes outside the venue play with a safety delay. All methods
// must answer from memory.
type Delays interface {
	// Applies reports whether this node delays a stream of the given ingest node, or is about to.
	Applies(id media.LiveID, owner string) bool
	// InEffect returns the delay with which this or another node is playing a stream, or 0.
	InEffect(media.LiveID) time.Duration
	// Playout describes a stream's latest broadcast, if this node delays it.
	Playout(media.LiveID) (live.Playout, bool)
	// Received returns a delayed stream's index, including the media that is not due yet.
	Received(media.LiveID) (*live.Stream, bool)
}

type noDelays struct{}

func (noDelays) Applies(media.LiveID, string) bool          { return false }
func (noDelays) InEffect(media.LiveID) time.Duration        { return 0 }
func (noDelays) Playout(media.LiveID) (live.Playout, bool)  { return live.Playout{}, false }
func (noDelays) Received(media.LiveID) (*live.Stream, bool) { return nil, false }

// ViewerState returns the state that this node's viewers see. It differs from s.State only under a
// safety delay.
func (s *Status) ViewerState() State {
	switch p := s.Playout; {
	case p == nil:
		return s.State
	case !p.Started:
		return Waiting
	case p.Ended:
		return Ended
	// Viewers are also interrupted when the delayed media has run out and nothing new arrives.
	case p.Interrupted, p.Reserve == 0 && time.Since(s.Info.Updated) > time.Second:
		return Interrupted
	}
	return Running
}

// PlaysPrevious reports whether this node's viewers are still watching the stream's previous
// broadcast, under a safety delay.
func (s *Status) PlaysPrevious() bool { return s.Playout != nil && s.Playout.Previous }

// delayEnd puts off committing the end of a broadcast whose delayed viewers have yet to reach it, and
// reports whether it did. The end waits in the journal, this node's file of uncommitted changes. The
// broadcast is then over on this node, and still live for the catalog and for remote instances. The
// caller must hold a.transition.
func (a *actor) delayEnd(ctx context.Context, session string, o Outcome) bool {
	delay := a.lives.Delays.InEffect(a.id)
	// The end need not wait if no node delays the stream, if this node is itself the one that plays
	// it with a delay, or if the stream never carried media.
	if _, playsHere := a.lives.Delays.Playout(a.id); delay == 0 || playsHere || o.Empty {
		return false
	}
	o.notBefore = time.Now().Add(delay + delayedEndMargin)
	a.postponeEnd(ctx, session, o)
	return true
}

func (e journalEntry) isDelayed() bool { return time.Now().Before(e.Outcome.notBefore) }

// EndDelayed reports whether delayed viewers are still watching a broadcast that has ended here.
func (l *Lives) EndDelayed() bool {
	return slices.ContainsFunc(l.journal.listEnded(allStreams), journalEntry.isDelayed)
}

// CommitDelayedEnd commits the end of a stream's broadcast without waiting for its delayed viewers.
// It also commits an end that waits for quorum, if the register has that broadcast as open.
func (l *Lives) CommitDelayedEnd(ctx context.Context, id media.LiveID) error {
	isDue := func(e journalEntry) bool {
		hasSafetyDelay := !e.Outcome.notBefore.IsZero()
		isOpenInRegister := e.Opened
		return isOpenInRegister || hasSafetyDelay
	}
	if !slices.ContainsFunc(l.journal.listEnded(id), isDue) {
		return nil
	}
	return l.commitJournal(ctx, id)
}

// hasReserve reports whether this node has delayed media left, and so can still play a stream
// without its ingest node. The node does not take over the broadcast until that media has run out.
func (l *Lives) hasReserve(id media.LiveID) bool {
	p, _ := l.Delays.Playout(id)
	return p.Reserve > 0
}

// takeOverEarly takes over the broadcast of an unreachable node despite its reserve, so that a user
// can end it.
func (l *Lives) takeOverEarly(ctx context.Context, id media.LiveID) error {
	c := l.cluster()
	if c == nil || !l.hasReserve(id) {
		return nil
	}
	owner, err := c.Owner(ctx, id)
	if err != nil {
		return err
	}
	if !isResponsible(c, owner) {
		return nil
	}
	// After an error the list is empty, so nothing is taken over and the error is returned below.
	open, err := l.cachedOpen(ctx, c)
	if i := slices.IndexFunc(open, func(o OpenBroadcast) bool { return o.Live.ID == id }); i >= 0 {
		if a, ok := l.ensureActor(&open[i].Live); ok {
			standingIn := owner.Node != c.Self() // this node keeps the broadcast open without holding the claim
			a.takeOver(&open[i], owner, standingIn)
		}
	}
	return err
}

// Package redate corrects stored dates after a jump (step) of the system clock. A step happens, for
// example, when a computer without a clock battery first reaches a time server.
//
// Comparing the system clock with the monotonic clock gives the exact size of a step. The leader
// adds that amount to the timestamps that were written since its process started. Timestamps that a
// time server had confirmed are left unchanged. The cluster's replicated clock normally only
// advances, but after a backward step the leader can set it back too.
//
// The clock can still be wrong after a step, so expiry must use measured age (clock.Ages), never
// stored dates.
package redate

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/retry"
)

const (
	pollInterval = 2 * time.Second
	// rewindWindow is the period after the system clock is set back during which the cluster's time
	// may be moved back to match it.
	rewindWindow = time.Minute
	maxPending   = 16 // shifts that wait to be committed
)

// Cluster is the Watcher's view of the Raft cluster.
type Cluster interface {
	state.Proposer
	// Now returns the cluster's time.
	Now() time.Time
	// Leads reports whether this node is the leader.
	Leads() bool
	// Consistent waits until reads include every committed change.
	Consistent(context.Context) error
}

// Watcher detects steps of the cluster's time, which is the source of the timestamps of Raft
// commands. On the leader, it proposes the corrections.
type Watcher struct {
	cluster  Cluster
	clock    *clock.Clock
	log      *slog.Logger
	clockSet chan struct{}

	lastCluster, lastSystem clock.Reading // cluster time and system clock at the last check
	// earliest is a lower bound on the true time. A system clock that is set back beyond it is not
	// trusted by itself.
	earliest clock.Reading
	// unconfirmedSince is the start of the dates that no time server has confirmed, or zero.
	unconfirmedSince time.Time
	rewindUntil      time.Time // end of the current rewindWindow
	leading          bool      // this node is the leader and has caught up with the log
	pending          []shift   // corrections of dates, one per step, that are not committed yet
}

// New returns a Watcher that corrects the dates written from now on. The earliest argument is a
// lower bound on the true time.
func New(c Cluster, system *clock.Clock, earliest time.Time, log *slog.Logger) *Watcher {
	w := &Watcher{
		cluster: c, clock: system, log: log, clockSet: make(chan struct{}, 1),
		lastCluster: clock.Read(c.Now), lastSystem: clock.Read(system.Now), earliest: clock.Read(func() time.Time { return earliest }),
	}
	w.unconfirmedSince = w.lastCluster.Wall.Add(time.Millisecond) // after the last stored change
	return w
}

// NotifyClockSet reports that an admin has set the system clock, which allows the Watcher to move
// the cluster's time back.
func (w *Watcher) NotifyClockSet() {
	select {
	case w.clockSet <- struct{}{}:
	default:
	}
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	tick := retry.NewTicker(pollInterval)
	w.leading = w.cluster.Leads() && w.cluster.Consistent(ctx) == nil
	for {
		w.check(ctx)
		select {
		case <-tick.Next():
		case <-w.clockSet:
			w.rewindUntil = time.Now().Add(rewindWindow)
		case <-ctx.Done():
			return nil
		}
	}
}

// check looks for a step since the last call and proposes the pending shifts. If the system clock
// is behind the cluster's time and can be trusted, it moves the cluster's time back.
func (w *Watcher) check(ctx context.Context) {
	// A new leader's time also jumps while it applies the log, which is not a clock step.
	wasLeading := w.leading
	w.leading = w.cluster.Leads() && (wasLeading || w.cluster.Consistent(ctx) == nil)
	clusterNow, systemNow := clock.Read(w.cluster.Now), clock.Read(w.clock.Now)
	// Call Confirmed last, so that it accounts for any step in the readings.
	_, confirmed := w.clock.Confirmed()
	if step := clusterNow.StepSince(w.lastCluster); step != 0 {
		w.noteStep(clusterNow, step, wasLeading && w.leading)
	}
	wasSetBack := systemNow.StepSince(w.lastSystem) < 0
	isBeforeEarliest := systemNow.StepSince(w.earliest) < 0
	// If the system clock was set back, but not to before the known lower bound, trust it for a
	// while.
	if wasSetBack && !isBeforeEarliest {
		w.rewindUntil = time.Now().Add(rewindWindow)
	}
	w.lastCluster, w.lastSystem = clusterNow, systemNow

	if !w.leading {
		w.pending = nil
	}
	if !w.proposePending(ctx) {
		return
	}
	// offset is how far the system clock is ahead of the cluster's time, or 0 if they nearly agree.
	offset := systemNow.StepSince(clusterNow)
	switch {
	case offset == 0 && confirmed:
		// The cluster's time agrees with a confirmed system clock, so all dates so far are correct.
		w.unconfirmedSince, w.earliest = time.Time{}, clusterNow
	case offset < 0 && w.leading && w.trustsSystemClock(systemNow, confirmed):
		w.rewind(ctx, systemNow, offset)
	}
}

// proposePending proposes the pending shifts in order. It returns false, and keeps the remaining
// ones, if the cluster is unavailable.
func (w *Watcher) proposePending(ctx context.Context) bool {
	for len(w.pending) > 0 {
		// A shift whose outcome is unknown is not repeated, because it could move dates twice.
		if err := w.propose(ctx, w.pending[0]); errors.Is(err, state.ErrUnavailable) {
			return false
		}
		w.pending = w.pending[1:]
	}
	return true
}

// trustsSystemClock reports whether the system clock's date is plausible, and either a time server
// has confirmed it or it was set back within rewindWindow.
func (w *Watcher) trustsSystemClock(now clock.Reading, confirmed bool) bool {
	return clock.Plausible(now.Wall) && (confirmed || time.Now().Before(w.rewindUntil))
}

// noteStep logs a step of the clock and, on the leader, queues the shift that corrects the dates.
func (w *Watcher) noteStep(now clock.Reading, step time.Duration, leading bool) {
	w.log.Warn("the clock jumped", "by", step.Round(time.Second), "to", now.Wall.UTC())
	// The shift moves the dates from From to To, and those of running broadcasts. To is the time
	// that the clock would show without the step. From starts above To, which leaves the range
	// empty.
	s := shift{From: math.MaxInt64, To: w.lastCluster.At(now).UnixMilli(), By: step.Milliseconds()}
	// If this node has written unconfirmed dates as the leader, the shift starts at the first of
	// them. Otherwise the unconfirmed period begins at the last check. In both cases, the step is
	// then added to unconfirmedSince, so that it is expressed on the new clock.
	if w.unconfirmedSince.IsZero() || !leading {
		w.unconfirmedSince = w.lastCluster.Wall
	} else {
		s.From = w.unconfirmedSince.UnixMilli()
	}
	w.unconfirmedSince = w.unconfirmedSince.Add(step)
	if leading && len(w.pending) < maxPending {
		w.pending = append(w.pending, s)
	}
}

// rewind moves the cluster's time back to the system's, along with all dates that lie in
// the future.
func (w *Watcher) rewind(ctx context.Context, system clock.Reading, offset time.Duration) {
	// Move the dates that lie in the future, and also any earlier ones that are unconfirmed.
	from := system.Wall.Add(clock.Tolerance)
	if !w.unconfirmedSince.IsZero() && w.unconfirmedSince.Before(from) {
		from = w.unconfirmedSince
	}
	back := shift{From: from.UnixMilli(), To: math.MaxInt64, By: offset.Milliseconds(), Now: system.Wall.UnixMilli()}
	if err := w.propose(ctx, back); err != nil {
		// If the outcome is unknown, the shift may have been applied despite the error. Clearing
		// w.leading keeps the next check from taking that for a clock step and shifting dates again.
		w.leading = !errors.Is(err, state.ErrUnknownOutcome)
		return
	}
	w.log.Warn("moved the cluster's time back to this node's clock", "by", offset.Round(time.Second))
	w.lastCluster, w.unconfirmedSince = system, from.Add(offset)
}

func (w *Watcher) propose(ctx context.Context, s shift) error {
	_, err := state.Newest(ctx, w.cluster, shiftV2(s), s)
	if err != nil {
		w.log.Debug("failed to correct dates", "error", err)
	}
	return err
}

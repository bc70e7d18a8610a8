package calendar

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/recurrence"
	"shoal/internal/sys/retry"
)

const (
	checkInterval = time.Second
	storeInterval = 5 * time.Second
	// waitTimeout bounds how long one stream can delay the end of the others.
	waitTimeout = 250 * time.Millisecond
	// sourceLeadTime is how long before a start its source must be connected.
	sourceLeadTime = 15 * time.Minute
	// wakeLeadTime is how long before a start the node connects to its source.
	wakeLeadTime = sourceLeadTime + 5*time.Minute
)

// Run ends broadcasts and announces start times until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	// The loops start only once some stream has a calendar.
	start := sync.OnceFunc(func() {
		wg.Go(func() { s.endBroadcasts(ctx) })
		wg.Go(func() { s.storeChanges(ctx) })
	})
	s.opts.Settings.Watch(ctx, settingName, func(entries []streamconfig.Entry) {
		s.setStreams(entries)
		if len(entries) > 0 {
			start()
		}
	})
}

// setStreams records which streams have a calendar, after the stored calendars have changed. It also
// clears the caches, and drops the unsaved changes to calendars that no longer exist.
func (s *Service) setStreams(entries []streamconfig.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams = nil
	for _, e := range entries {
		s.streams = append(s.streams, e.Stream)
	}
	clear(s.cache)
	clear(s.breakStarts)
	maps.DeleteFunc(s.unsaved, func(id media.LiveID, _ change) bool { return !slices.Contains(s.streams, id) })
}

func (s *Service) scheduledStreams() []media.LiveID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.streams
}

// HasCalendar reports whether a stream goes live by itself.
func (s *Service) HasCalendar(id media.LiveID) bool { return slices.Contains(s.scheduledStreams(), id) }

// all yields the calendars that can be read.
func (s *Service) all(ctx context.Context) iter.Seq2[media.LiveID, *view] {
	streams := s.scheduledStreams()
	return func(yield func(media.LiveID, *view) bool) {
		for _, id := range streams {
			v, _ := s.load(ctx, id)
			if v != nil && !yield(id, v) {
				return
			}
		}
	}
}

// endBroadcasts ends the broadcasts whose period is over, until ctx ends. It also saves the changes to
// calendars that follow from confirming or correcting the clock.
func (s *Service) endBroadcasts(ctx context.Context) {
	var last clock.Reading
	// This starts as true so that the first round, which has no earlier reading, adjusts nothing.
	wasConfirmed := true
	for range retry.Poll(ctx, checkInterval) {
		reading := clock.Read(s.opts.Clock.Now)
		s.opts.Clock.check()
		for id, v := range s.all(ctx) {
			if v.now.Sub(reading.Wall).Abs() > clock.Tolerance {
				break // the clock has just jumped, and must be checked first
			}
			// A step is a jump of the wall clock. If the clock was unconfirmed before the jump, the
			// jump is taken to be its correction.
			var correction time.Duration
			if !wasConfirmed {
				correction = reading.StepSince(last)
			}
			s.applyCalendar(ctx, id, v, correction)
		}
		last = reading
		_, wasConfirmed = s.opts.Clock.read()
	}
}

// applyCalendar saves the changes that the clock has caused in a stream's calendar, and ends the
// broadcast if its period is over. correction is by how much the clock was just corrected, or 0.
func (s *Service) applyCalendar(ctx context.Context, id media.LiveID, v *view, correction time.Duration) {
	if correction != 0 {
		s.followStep(ctx, id, v, correction)
	}
	if v.mustSave { // loading the view has applied an earlier end of a broadcast (see applyEnds)
		// The save is made for the user who pressed End stream, because only a user's changes can
		// wait for quorum.
		s.saveAdjusted(auth.WithUser(ctx, v.EndedBy), id, v)
	}
	if s.isOver(ctx, id, v) {
		s.endBroadcast(ctx, id)
	}
}

// followStep moves the manual period, which a user has started with Go live, by the amount by which
// the clock has jumped. The clock's correction would otherwise end the broadcast. It does nothing if
// the period dates from before the node started, or was not running before the jump.
func (s *Service) followStep(ctx context.Context, id media.LiveID, v *view, step time.Duration) {
	if v.manualIsOld || !v.Manual.Contains(v.now.Add(-step)) {
		return
	}
	v.Manual = recurrence.Period{Start: v.Manual.Start.Add(step), End: v.Manual.End.Add(step)}
	s.saveAdjusted(ctx, id, v)
}

// saveAdjusted saves a change that the clock has caused, without holding up the other streams.
func (s *Service) saveAdjusted(ctx context.Context, id media.LiveID, v *view) {
	ctx, cancel := context.WithTimeout(offline.Essential(ctx), waitTimeout)
	defer cancel()
	saveErr := s.save(ctx, id, v)
	if err := s.keepIfUnsaved(id, v, saveErr); err != nil {
		s.opts.Log.Error("failed to adjust a calendar to the clock", "stream", id, "error", err)
	}
}

// isOver reports whether this node must end a stream's broadcast.
func (s *Service) isOver(ctx context.Context, id media.LiveID, v *view) bool {
	if !s.opts.Lives.IsLocal(id) {
		return false
	}
	status, _ := s.opts.Lives.Get(id)
	if status.Node != "" && status.Node != s.opts.Self {
		return false // the broadcast may have been extended on its unreachable node
	}
	period, onAir := v.current()
	if !onAir {
		// No period is on the air. After a reboot, that may only be because the clock is wrong, so an
		// interrupted broadcast is not ended until the clock is confirmed. A running broadcast is
		// ended at once, because its media is reaching viewers.
		return v.confirmed || status.State == broadcast.Running
	}
	// A broadcast from an earlier period must not share its replay with this one.
	return s.beganBefore(ctx, id, v, status.Session, period)
}

func (s *Service) endBroadcast(ctx context.Context, id media.LiveID) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout) // the end continues in the background
	defer cancel()
	s.opts.Log.Info("ending a scheduled broadcast", "stream", id)
	err := s.opts.Lives.EndAutomatically(ctx, id)
	if err != nil && ctx.Err() == nil && !errors.Is(err, broadcast.ErrNotRunning) {
		s.opts.Log.Warn("failed to end a scheduled broadcast; retrying", "stream", id, "error", err)
	}
}

// storeChanges does the periodic writes that need quorum, until ctx ends: it stores the changes that
// could not be saved earlier, announces start times, and deletes removed calendars.
func (s *Service) storeChanges(ctx context.Context) {
	for range retry.Every(ctx, storeInterval) {
		for id, v := range s.all(ctx) {
			err := errors.Join(s.storeUnsaved(ctx, id, v), s.announce(ctx, id, v), s.finishRemoval(ctx, id, v))
			isExpected := state.IsTemporary(err) || state.IsRefusal(err) || ctx.Err() != nil
			if err != nil && !isExpected {
				s.opts.Log.Warn("failed to update a calendar; retrying", "stream", id, "error", err)
			}
		}
	}
}

func (s *Service) storeUnsaved(ctx context.Context, id media.LiveID, v *view) error {
	if v.unsaved == (change{}) || !s.opts.Cluster.Quorum() {
		return nil
	}
	return s.store(ctx, id, v)
}

// finishRemoval deletes a calendar that was removed without quorum, once its stream is off the air
// and its broadcast has ended. Only the Raft leader does so.
func (s *Service) finishRemoval(ctx context.Context, id media.LiveID, v *view) error {
	_, onAir := v.current()
	if !v.isRemoved() || onAir || !s.opts.Cluster.Leads() || s.isOpen(id) {
		return nil
	}
	if err := s.opts.Catalog.UpdateEvent(ctx, string(id), withoutCalendar()); err != nil {
		return err
	}
	// Replacing the calendar with nil deletes it, unless it has changed since it was read.
	return s.opts.Settings.Replace(ctx, id, settingName, v.stored, nil)
}

// announce copies the next starts to the catalog, for lists, calendar files and remote instances.
// Only the Raft leader does so. Its clock need not be confirmed, because the starts are true in any
// case. A wrong clock only picks other ones, until it is corrected.
func (s *Service) announce(ctx context.Context, id media.LiveID, v *view) error {
	if !clock.Plausible(v.now) || !s.opts.Cluster.Leads() {
		return nil
	}
	starts := v.starts()
	event, err := s.opts.Catalog.Catalog.Event(ctx, string(id))
	if err != nil {
		return err
	}
	if slices.EqualFunc(starts, event.Schedules, time.Time.Equal) {
		return nil
	}
	return s.opts.Catalog.UpdateEvent(ctx, string(id), catalog.EventChange{Schedules: &starts})
}

// IsIdle reports whether a stream has a calendar, and needs no source for now.
func (s *Service) IsIdle(ctx context.Context, id media.LiveID) bool {
	v, _ := s.load(ctx, id)
	if v == nil || !v.confirmed {
		return false
	}
	_, onAir := v.current()
	return !onAir && !v.isDueWithin(wakeLeadTime) && !s.isOpen(id)
}

func (s *Service) isOpen(id media.LiveID) bool {
	status, _ := s.opts.Lives.Get(id)
	return status.State.IsOpen()
}

func (s *Service) isRehearsing(id media.LiveID) bool {
	status, _ := s.opts.Lives.Get(catalog.RehearsalID(id))
	return status.State == broadcast.Running
}

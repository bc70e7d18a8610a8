package calendar

import (
	"context"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/recurrence"
)

// applyEnds applies the ends that the stored calendar lacks: an End stream that has waited for the
// clock, and a broadcast that has ended during a break.
//
// The latter is normally stored only with a user's next change. A cluster also ends the broadcast of
// a board that is merely cut off, and whose crew may have ended the break.
func (s *Service) applyEnds(ctx context.Context, id media.LiveID, v *view) error {
	if v.EndPending && v.confirmed {
		v.end()
		v.mustSave = true
	}
	var err error
	v.endedBreak, err = s.opts.Catalog.EndedBreak(ctx, string(id))
	if err != nil {
		return err
	}
	if v.endedBreak == "" || v.endedBreak == v.AppliedBreak {
		return nil
	}
	period, onAir := v.current()
	if onAir && !s.beganBefore(ctx, id, v, v.endedBreak, period) {
		v.end()
		v.mustSave = v.EndPending // the clock's correction would hide the period
	}
	if onAir || v.confirmed {
		v.AppliedBreak = v.endedBreak
	}
	return nil
}

// sessionStart caches the start of a session, which every guest's status may depend on.
type sessionStart struct {
	session string
	at      time.Time
}

// beganBefore reports whether a session is known to belong to an earlier period than p.
func (s *Service) beganBefore(ctx context.Context, id media.LiveID, v *view, session string, p recurrence.Period) bool {
	if !v.Changed.Before(p.Start) {
		return false // a user has changed the times of this broadcast
	}
	s.mu.Lock()
	start := s.breakStarts[id]
	s.mu.Unlock()
	if session == "" || start.session != session {
		stored, err := s.opts.Catalog.Session(ctx, session)
		if err != nil {
			return false
		}
		start = sessionStart{session: session, at: stored.Start}
	}
	if session == v.endedBreak {
		s.mu.Lock()
		s.breakStarts[id] = start
		s.mu.Unlock()
	}
	return p.Start.Sub(start.at) > clock.Tolerance
}

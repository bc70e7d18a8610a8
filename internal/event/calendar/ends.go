package calendar

import (
	"context"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/recurrence"
)

// applyEnds updates v, a stream's calendar as of now, for two events that the stored calendar may not
// reflect yet. Each takes the current period off the air:
//   - A user pressed End stream while the clock was unconfirmed (v.EndPending).
//   - A broadcast has ended during a break. v.endedBreak is that broadcast's session, and
//     v.AppliedBreak is the last such session that has been handled.
//
// An ended break is normally applied only to v, and stored with a user's next change, because the end
// may be a mistake. A cluster also ends the broadcast of a venue's node that is merely cut off, and
// that node's crew may have resumed the broadcast.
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
		// An end on an unconfirmed clock is saved at once. After the clock's correction, a later view
		// would no longer find this period on the air, and so would not end it.
		v.mustSave = v.EndPending
	}
	// If an unconfirmed clock shows no period, the ended break stays to be handled later.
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
	// Only the session of an ended break is cached, because applyEnds may ask for it on every load.
	if session == v.endedBreak {
		s.mu.Lock()
		s.breakStarts[id] = start
		s.mu.Unlock()
	}
	return p.Start.Sub(start.at) > clock.Tolerance
}

package offline

import (
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// release is an uncommitted press of Go live, or an uncommitted return of a stream to rehearsal. A
// stream with rehearsals turned on (Event.Rehearsal) keeps its media private until Go live sets
// Event.Released.
type release struct {
	Video    string `json:"video"`
	Released *bool  `json:"released"` // true for Go live, false for rehearsal; nil if only Ended has changed
	// By identifies the user who pressed Go live. Access is the stream's access version
	// (Video.Access) at that time.
	By     credential `json:"by"`
	Access int64      `json:"access"`
	// Ended lists the UUIDs of the last committed broadcast and of the broadcasts that have ended
	// on this node since then. If the catalog's last broadcast is not in this list, it ran on the
	// nodes that had quorum, and this change is obsolete.
	Ended []string `json:"ended"`
}

// equal ignores By and Access. It compares Released by pointer, so a later press of the same button
// counts as a different release.
func (r release) equal(o release) bool {
	return r.Video == o.Video && r.Released == o.Released && slices.Equal(r.Ended, o.Ended)
}

func (c *changes) releaseIndex(video string) int {
	return slices.IndexFunc(c.Releases, func(r release) bool { return r.Video == video })
}

// Calendar decides when scheduled streams are released, in place of the stored flag.
type Calendar interface {
	// Has reports whether a stream has a calendar.
	Has(ctx context.Context, uuid string) (bool, error)
	// Apply overrides the event of a stream that has a calendar.
	Apply(ctx context.Context, uuid string, event *catalog.Event) error
	// SetReleased is like Store.SetReleased. It reports whether the stream has a calendar.
	SetReleased(ctx context.Context, uuid string, released bool) (bool, error)
}

// Event is like Catalog.Event, and includes the stream's calendar and an uncommitted Go live or
// return to rehearsal.
func (s *Store) Event(ctx context.Context, uuid string) (catalog.Event, error) {
	event, err := s.eventWithRelease(ctx, uuid)
	if calendar := s.calendar.Get(); err == nil && calendar != nil {
		err = calendar.Apply(ctx, uuid, &event)
	}
	return event, err
}

// eventWithRelease returns a stream's event, with Released overridden by an uncommitted change if
// that change still applies.
func (s *Store) eventWithRelease(ctx context.Context, uuid string) (catalog.Event, error) {
	// Load this first, because Commit updates the catalog before it drops a release.
	pending := s.pending.Load()
	event, err := s.eventWithBreak(ctx, uuid)
	i := pending.releaseIndex(uuid)
	if err != nil {
		return event, err
	}
	if i < 0 {
		return event, nil
	}
	valid, err := s.applies(ctx, pending.Releases[i], event)
	if valid {
		event.Released = *pending.Releases[i].Released
	}
	return event, err
}

// eventWithBreak is like Catalog.Event, but corrects Paused and BreakMessage. A break lasts only
// while its broadcast is open. If the start or end of that broadcast is not committed, the catalog
// cannot tell whether it is open, so this node's own knowledge decides.
func (s *Store) eventWithBreak(ctx context.Context, uuid string) (catalog.Event, error) {
	event, err := s.Catalog.Event(ctx, uuid)
	if err != nil {
		return event, err
	}
	broadcasts := s.broadcasts.Get()
	if event.LastBreak.Session == "" || broadcasts == nil {
		return event, nil
	}
	open, uncommitted := broadcasts.Uncommitted(event.LastBreak.Session)
	if !uncommitted {
		return s.Catalog.Event(ctx, uuid) // it may have been committed since the first read
	}
	event.Paused, event.BreakMessage = open, ""
	if open {
		event.BreakMessage = event.LastBreak.Message
	}
	return event, nil
}

// EndedBreak returns the UUID of the session that ended during the stream's last break. It returns
// "" if no break is stored, or if the break is still in progress.
func (s *Store) EndedBreak(ctx context.Context, uuid string) (string, error) {
	event, err := s.eventWithBreak(ctx, uuid)
	if err != nil {
		return "", err
	}
	if event.Paused {
		return "", nil
	}
	return event.LastBreak.Session, nil
}

// applies reports whether r should override the stream's committed Event.Released. This requires
// that r sets a value, that the stream has rehearsals turned on, and that no other broadcast has
// run since r was recorded. For Go live, the user's credential and the stream's privacy and
// passwords must also be unchanged, and the user must still be allowed to run the stream.
func (s *Store) applies(ctx context.Context, r release, event catalog.Event) (bool, error) {
	if r.Released == nil || !event.Rehearsal || !slices.Contains(r.Ended, event.LastBroadcast) {
		return false, nil
	}
	if !*r.Released {
		return true, nil // returning to rehearsal publishes nothing
	}
	u, userErr := s.verify(ctx, r.By)
	v, videoErr := s.Video(ctx, r.Video)
	if err := errors.Join(userErr, videoErr); state.IsRefusal(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return v.Access == r.Access && auth.CanManageStreamKey(u, &v), nil
}

// SetReleased sets catalog.Event.Released: true is Go live, and false returns the stream to
// rehearsal, in which its media is private. It acts on behalf of a user whose permission the caller
// has checked. It does nothing if the stream has rehearsals turned off. Without quorum, it affects
// encoders on this node only.
func (s *Store) SetReleased(ctx context.Context, v *catalog.Video, user int64, released bool) error {
	if calendar := s.calendar.Get(); calendar != nil {
		scheduled, err := calendar.SetReleased(auth.WithUser(ctx, user), v.UUID, released)
		if err != nil {
			return err
		}
		if scheduled {
			return nil
		}
	}
	event, err := s.Catalog.Event(ctx, v.UUID)
	if err != nil {
		return err
	}
	if !event.Rehearsal {
		return nil
	}
	cred, _, err := s.credentialOf(ctx, user)
	if err != nil {
		return err
	}
	// If a change is already pending, replace it instead of proposing directly. Otherwise the older
	// change could be committed last.
	if s.pending.Load().releaseIndex(v.UUID) < 0 {
		update := func(ctx context.Context) error {
			return s.UpdateEvent(ctx, v.UUID, catalog.EventChange{Released: &released})
		}
		if keepLocally, err := tryCommit(ctx, update); !keepLocally {
			return err
		}
	}
	s.updateRelease(v.UUID, event, func(r *release) { r.Released, r.By, r.Access = &released, cred, v.Access })
	return nil
}

// EndFailed is called when a broadcast could not be ended because its node is unreachable. The
// attempt has returned the stream to rehearsal, so EndFailed sets Go live again. It does nothing
// for a stream with a calendar: the calendar remembers the end, and the node carries it out when it
// returns.
func (s *Store) EndFailed(ctx context.Context, v *catalog.Video, user int64) error {
	if calendar := s.calendar.Get(); calendar != nil {
		scheduled, err := calendar.Has(ctx, v.UUID)
		if err != nil {
			return err
		}
		if scheduled {
			return nil
		}
	}
	return s.SetReleased(ctx, v, user, true)
}

// BroadcastEnded returns a stream to rehearsal after a broadcast whose end could not be committed,
// as the catalog does when an end is committed. An unattended stream, such as a pulled camera,
// stays live, and only the end is noted.
func (s *Store) BroadcastEnded(ctx context.Context, video, session string) error {
	event, err := s.Catalog.Event(ctx, video)
	if err != nil {
		return err
	}
	if !event.Rehearsal {
		return nil
	}
	s.updateRelease(video, event, func(r *release) {
		r.Ended = append(slices.Clip(r.Ended), session)
		if !event.Unattended {
			r.Released = new(false)
		}
	})
	return nil
}

// updateRelease applies change to a stream's pending release. It creates a new release if the
// stream has none or the pending release is obsolete.
func (s *Store) updateRelease(video string, event catalog.Event, change func(*release)) {
	s.update(ending, func(c *changes) {
		r := release{Video: video, Ended: []string{event.LastBroadcast}}
		if i := c.releaseIndex(video); i >= 0 {
			if slices.Contains(c.Releases[i].Ended, event.LastBroadcast) {
				r = c.Releases[i]
			}
			c.Releases = slices.Delete(c.Releases, i, i+1)
		}
		change(&r)
		c.Releases = append(c.Releases, r)
	})
}

// commitRelease commits r, or logs that it no longer applies.
func (s *Store) commitRelease(ctx context.Context, r release) error {
	event, err := s.Catalog.Event(ctx, r.Video)
	if err != nil {
		return err
	}
	if r.Released == nil {
		return nil // only Ended has changed
	}
	// There is nothing to commit if the catalog already has the Go live. A return to rehearsal is
	// proposed even if the catalog agrees, because an earlier Go live may still be waiting for the disk.
	goesLive := *r.Released
	if goesLive && event.Released {
		return nil
	}
	valid, err := s.applies(ctx, r, event)
	if valid && !goesLive { // a broadcast that runs on another node stays on the air
		var v catalog.Video
		v, err = s.Video(ctx, r.Video)
		valid = v.State != catalog.Published // a stream has this state while it is live
	}
	if valid && err == nil {
		err = s.UpdateEvent(ctx, r.Video, catalog.EventChange{Released: r.Released})
	}
	// An obsolete change is worth a warning only if it would have changed the stream.
	isObsolete := !valid && err == nil
	losesChange := isObsolete && goesLive != event.Released
	if state.IsRefusal(err) || losesChange {
		s.log.Warn("dropping a change to a rehearsal made without quorum: the stream or the user has changed", "video", r.Video)
		return nil
	}
	return err
}

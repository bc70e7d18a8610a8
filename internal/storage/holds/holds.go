package holds

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/media"
)

var (
	errUncommitted    = errors.New("broadcast is not committed yet")
	errSessionChanged = errors.New("recording has rolled over")
)

// A hold stands in for the start or end of an unrecorded talk that could not be committed, usually for
// lack of quorum. Without a rollover, that talk shares a recording with its neighbors. Committing its
// start late would hide the talks after it, so the whole recording is kept private instead. If its start
// was committed, a rescue keeps the talks after it.
type hold struct {
	Stream     int64    `json:"stream"`
	Unrecorded []string `json:"unrecorded"` // the unrecorded talks that have run during the hold
	Latest     string   `json:"latest"`     // the talk that the crew chose last
	Sessions   []string `json:"sessions"`   // the recordings that may contain an unrecorded talk
}

// Held reports whether a stream must have no rewind and no public replay for now.
func (s *Starter) Held(id media.LiveID) bool {
	_, held := s.backlog.Load().Holds[id]
	return held
}

// Withholds reports whether a recording may contain an unrecorded talk that the cluster does not know
// of. Other nodes may have published its replay meanwhile.
func (s *Starter) Withholds(session string) bool {
	for _, h := range s.backlog.Load().Holds {
		if slices.Contains(h.Sessions, session) {
			return true
		}
	}
	return s.lost.Load() && s.Files.Size(session) > 0
}

// Track adds a session to its stream's hold and open rescue, if there are any. Run alone would miss a
// broadcast that begins and ends while it waits for quorum. Track does not block.
func (s *Starter) Track(id media.LiveID, session string) {
	s.modify(func(b *backlog) {
		if h, held := b.Holds[id]; held {
			h.Sessions = with(h.Sessions, session)
			b.Holds[id] = h
		}
		if r := b.current(id); r != nil {
			r.Sessions = with(r.Sessions, session)
		}
	})
}

// with returns a list that includes id, unless id is empty. It does not modify the given list.
func with(list []string, id string) []string {
	if id == "" || slices.Contains(list, id) {
		return list
	}
	return append(slices.Clip(list), id)
}

// Start starts a talk, or finishes the current one if talk is zero. If that fails for an unrecorded
// talk or after one, Run starts it later.
func (s *Starter) Start(ctx context.Context, stream *catalog.Video, talk talks.Talk) error {
	id := stream.LiveID()
	pressed, _ := s.position(id) // without quorum, the lock can take seconds
	if talk.DoNotRecord {
		// A broadcast that begins during that wait must not be rescued.
		s.modify(func(b *backlog) { s.closeRescue(b, id, pressed) })
	}
	ctx, unlock := s.lock(context.WithoutCancel(ctx))
	defer unlock()
	p, readErr := s.Store.Get(ctx, stream.ID)
	if readErr != nil && !talk.DoNotRecord {
		return readErr
	}
	at, err := s.position(id)
	h, held := s.backlog.Load().Holds[id]
	if !held {
		if err == nil {
			err = s.Store.Start(ctx, stream.ID, talk.ID, at)
		}
		if err != nil && !talk.DoNotRecord && !p.InUnrecordedTalk() {
			return err
		}
		held = err != nil
	}
	h.Stream, h.Latest = stream.ID, talk.ID
	if p.InUnrecordedTalk() {
		h.Unrecorded = with(h.Unrecorded, p.Now.ID)
	}
	if talk.DoNotRecord {
		h.Unrecorded = with(h.Unrecorded, talk.ID)
	}
	err = s.update(func(b *backlog) {
		if held {
			h.Sessions = with(b.Holds[id].Sessions, at.Session)
			b.Holds[id] = h
		}
		if talk.DoNotRecord {
			s.closeRescue(b, id, pressed)
		} else if len(h.Unrecorded) > 0 {
			s.openRescue(b, stream, pressed)
		}
	})
	if !held {
		s.logUnsaved(err) // the talk has started, as it must on a full disk
		return nil
	}
	if err == nil && s.release(ctx, id) != nil {
		return api.CodeErrorf(http.StatusServiceUnavailable, "talk_postponed",
			"The talk will change when the connection is back. Until then, the recording stays private and rewind is off.")
	}
	return err
}

// release hands a hold over to the replicated state. The caller must hold the lock.
func (s *Starter) release(ctx context.Context, id media.LiveID) error {
	at, _ := s.position(id)
	s.Track(id, at.Session)
	s.logUnsaved(s.save())
	h, held := s.backlog.Load().Holds[id]
	if !held {
		return nil
	}
	for _, session := range h.Sessions {
		if s.Lives.IsUncommitted(session) {
			return errUncommitted
		}
		if err := s.Store.Hold(ctx, session); err != nil {
			return err
		}
	}
	p, err := s.program(ctx, h.Stream)
	if err != nil {
		return err
	}
	for _, talk := range h.marks(p) {
		now, err := s.position(id)
		if err != nil || now.Session != at.Session {
			return cmp.Or(err, errSessionChanged)
		}
		if err := s.Store.Start(ctx, h.Stream, talk, now); err != nil {
			return err
		}
	}
	s.markReleased()
	return s.update(func(b *backlog) {
		if len(b.Holds[id].Sessions) == len(h.Sessions) { // otherwise the next attempt flags the new session
			delete(b.Holds, id)
		}
	})
}

// marks returns the talks to start, in order, to bring a program up to date.
func (h *hold) marks(p talks.Program) (marks []string) {
	if len(p.Talks) == 0 || p.InUnrecordedTalk() && !slices.Contains(h.Unrecorded, p.Now.ID) {
		return nil // an unrecorded talk that was started on another node must continue
	}
	exists := func(id string) bool {
		return slices.ContainsFunc(p.Talks, func(t talks.Talk) bool { return t.ID == id })
	}
	// Marking an unrecorded talk, even if it is over, keeps it out of rewind on all nodes.
	if i := slices.IndexFunc(h.Unrecorded, exists); i >= 0 && !p.InUnrecordedTalk() {
		marks = append(marks, h.Unrecorded[i])
	}
	if !exists(h.Latest) {
		return append(marks, "")
	}
	return append(marks, h.Latest)
}

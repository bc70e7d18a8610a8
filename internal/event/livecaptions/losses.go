package livecaptions

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"shoal/internal/catalog"
)

// Loss describes a broadcast whose captions are incomplete.
type Loss struct {
	Stream  string // UUID
	Session string
	// Waiting is set if the text is kept until its owner makes room for it. Otherwise some of it is gone.
	Waiting bool

	start time.Time
}

// Losses returns the recent broadcasts whose captions this node has dropped or cannot save yet, newest
// first. The caller must not modify the result.
func (s *Service) Losses() []Loss {
	if all := s.losses.Load(); all != nil {
		return *all
	}
	return nil
}

// listLosses updates the result of Losses. A journal is the file in which a session's captions wait
// until they are saved. There are two kinds of loss:
//   - Captions were dropped. A marker file records that, and is deleted after keepJournals.
//   - An account's limit has kept a journal from being saved. s.refused records when.
func (s *saver) listLosses(ctx context.Context) (failure error) {
	const isWaiting, isGone = true, false // values of Loss.Waiting
	var all []Loss
	add := func(id journalID, waiting bool) {
		session, err := s.opts.Catalog.Session(ctx, id.Session)
		if err == nil {
			all = append(all, Loss{Stream: session.Video, Session: id.Session, Waiting: waiting, start: session.Start})
		}
		failure = errors.Join(failure, catalog.IgnoreNotFound(err))
	}
	for _, id := range s.journals.list(droppedExt) {
		if path := s.journals.path(id, droppedExt); isOlder(path, keepJournals) {
			failure = errors.Join(failure, os.Remove(path))
		} else {
			add(id, isGone)
		}
	}
	for _, id := range s.journals.list(journalExt) {
		if !s.refused[id].IsZero() {
			add(id, isWaiting)
		}
	}
	slices.SortFunc(all, func(a, b Loss) int { return b.start.Compare(a.start) })
	s.losses.Store(&all)
	return failure
}

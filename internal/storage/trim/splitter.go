package trim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

const (
	// scanInterval is how soon a new replay is checked. A scan is skipped if the state is unchanged.
	scanInterval = time.Second

	minRetryDelay, maxRetryDelay = 5 * time.Second, time.Hour
)

// errLater postpones a split without a warning: replicas are still being merged, as after a failover,
// or the trim has changed meanwhile.
var errLater = errors.New("split postponed")

// Replicas is implemented by replica.Manager.
type Replicas interface {
	Open(session string) (*recording.Recording, error)
	Truncated(session string) bool
	Wake()
}

// Splitter turns a replay whose codec changes into one replay per format, because most players stop
// at such a change. It checks the recordings on this node, and those that are watched from the
// bucket. All fields are required.
type Splitter struct {
	*Editor
	Files    *blob.Store
	Replicas Replicas
	Log      *slog.Logger
	// HasFallback reports whether a stream has a fallback.
	HasFallback func(media.LiveID) bool
}

// postponed is a check that has failed.
type postponed struct {
	until time.Time
	delay time.Duration
}

// Run splits replays until ctx ends.
func (s *Splitter) Run(ctx context.Context) error {
	checked, failed := map[string]recording.Section{}, map[string]postponed{}
	check := func(session string) {
		if time.Now().Before(failed[session].until) {
			return
		}
		t, err := s.Get(ctx, session)
		if section, ok := checked[session]; err == nil && (!ok || section != t.Section) {
			err = s.split(ctx, session, t)
		}
		switch {
		case err == nil:
			checked[session] = t.Section
			fallthrough
		case errors.Is(err, catalog.ErrNotFound), errors.Is(err, blob.ErrNotFound), ctx.Err() != nil: // not a replay, or not here
			delete(failed, session)
		default:
			delay := min(max(2*failed[session].delay, minRetryDelay), maxRetryDelay)
			failed[session] = postponed{time.Now().Add(delay), delay}
			if !errors.Is(err, errLater) {
				s.Log.Warn("failed to split replay at codec changes", "session", session, "retry_in", delay, "error", err)
			}
		}
	}
	tick := time.NewTicker(scanInterval)
	defer tick.Stop()
	for scanned := uint64(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case session := <-s.opened:
			check(session)
			continue
		case <-tick.C:
		}
		for session := range failed {
			check(session)
		}
		if index := s.reader.Index(); index != scanned {
			scanned = index
			local, err := s.Files.Sessions()
			if err != nil {
				s.Log.Warn("failed to list recordings", "error", err)
			}
			for _, session := range local {
				if _, ok := checked[session]; !ok {
					check(session)
				}
			}
		}
	}
}

// split does nothing unless viewers would meet a codec change in a session's recording.
func (s *Splitter) split(ctx context.Context, session string, old Trim) error {
	v, err := s.Catalog.VideoOfRecording(ctx, session)
	if err != nil || len(v.Recordings) != 1 || old.Section.Format != (recording.Format{}) {
		return err
	}
	rec, err := s.Replicas.Open(session)
	if err != nil {
		return err
	}
	visible, err := rec.Section(old.Section)
	if err != nil || len(visible.Formats()) < 2 {
		return err
	}
	if s.Replicas.Truncated(session) {
		return errLater
	}
	// An empty command finds out, before anything is copied, whether the cluster can accept one.
	if _, err := s.proposer.Propose(ctx, split{}); !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("cluster is not ready: %w", err)
	}
	broadcast, err := s.Catalog.Session(ctx, session)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) { // the stream may have been deleted
		return err
	}
	c, others, err := planSplit(&v, rec, old, err == nil && s.HasFallback(media.LiveID(broadcast.Video)))
	if err != nil {
		return err
	}
	return s.commit(ctx, &v, rec, c, others)
}

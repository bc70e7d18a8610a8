// Package retention enforces the admin's limits on recordings. It deletes replays that are too old,
// and the oldest replays when the total size is too large. It also deletes recordings that are no
// longer needed.
//
// A recording that belongs to no video in the database is reported but never deleted.
package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
)

// checkInterval is the interval at which the limits are checked. A check costs two database reads
// if there is nothing to delete.
const checkInterval = time.Minute

// Catalog is the part of the catalog that this package uses.
type Catalog interface {
	Settings(ctx context.Context) (catalog.Settings, error)
	// ReplayUsage returns the total size of all recordings, and the oldest videos that have a
	// recording, oldest first.
	ReplayUsage(ctx context.Context) (bytes int64, oldest []catalog.Video, err error)
	ReplayDates(ctx context.Context) ([]catalog.ReplayDate, error)
	DropRecording(ctx context.Context, video, reason string) error
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	// Recording finds a recording that belongs to a video. The recordings of uploads and of deleted
	// streams have no session record.
	Recording(ctx context.Context, session string) (catalog.Recording, error)
}

// Store holds the files.
type Store interface {
	Remove(session string) error
	RemovePosters(video string) error
	// Orphans lists the recordings for which isKnown returns false.
	Orphans(isKnown func(session string) bool) ([]blob.Orphan, error)
}

// Enforcer deletes replays that exceed the age limit or the size limit, and unused recordings.
type Enforcer struct {
	// Uncommitted, if set before Run, reports whether a broadcast is not in the catalog yet because
	// the cluster had no quorum. The recording of such a broadcast is not an orphan.
	Uncommitted func(session string) bool

	catalog   Catalog
	store     Store
	clock     Clock
	log       *slog.Logger
	dropQueue chan string
	wake      chan struct{}
	running   *RunningRecordings // nil unless TrackRunning was called

	agesMeasuredAt time.Time // when the ages were last updated
}

// New returns an Enforcer.
func New(c Catalog, s Store, clk Clock, log *slog.Logger) *Enforcer {
	return &Enforcer{catalog: c, store: s, clock: clk, log: log, dropQueue: make(chan string, 64), wake: make(chan struct{}, 1)}
}

// Discard queues a recording for deletion without blocking. If the queue is full, Sweep finds the
// recording at the next start.
func (e *Enforcer) Discard(session string) {
	select {
	case e.dropQueue <- session:
	default:
		e.log.Warn("deletion queue is full; unused recording left on disk", "session", session)
	}
}

// Run enforces the limits until ctx ends, and then deletes the recordings that are still queued.
func (e *Enforcer) Run(ctx context.Context) error {
	if err := e.Sweep(ctx); err != nil && ctx.Err() == nil {
		e.log.Error("failed to reconcile recordings on disk with the catalog", "error", err)
	}
	if _, err := e.updateAges(ctx, 0); err != nil && ctx.Err() == nil {
		e.log.Error("failed to measure the age of replays", "error", err)
	}
	defer func() { e.warnUnsaved(e.clock.Ages.Save()) }()
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			for {
				select {
				case session := <-e.dropQueue:
					if !e.remove(session) {
						return nil // the next start sweeps the rest
					}
				default:
					return nil
				}
			}
		case session := <-e.dropQueue:
			e.remove(session)
		case <-tick.C:
			e.Wake()
		case <-e.wake:
			if err := errors.Join(e.EnforceLimits(ctx), e.FreeDisk(ctx, e.clock.Now())); err != nil && ctx.Err() == nil {
				e.log.Error("failed to delete old recordings; retrying in one minute", "error", err)
			}
		}
	}
}

// Sweep deletes the recordings of broadcasts that ended without an error but produced no replay. A
// shutdown can leave such recordings behind. It logs recordings that the catalog does not know, and
// keeps them.
func (e *Enforcer) Sweep(ctx context.Context) error {
	var lookupErr error
	unknownCount, unknownBytes := 0, int64(0)
	found, err := e.store.Orphans(func(session string) bool {
		if _, err := e.catalog.Recording(ctx, session); !errors.Is(err, catalog.ErrNotFound) {
			lookupErr = errors.Join(lookupErr, err)
			return true
		}
		s, err := e.catalog.Session(ctx, session)
		switch {
		case errors.Is(err, catalog.ErrNotFound):
			return e.Uncommitted != nil && e.Uncommitted(session)
		case err != nil:
			lookupErr = err
			return true
		}
		// Keep the recording if the broadcast is still running, has a replay, or failed.
		return s.End.IsZero() || s.Replay != "" || s.Error != ""
	})
	if err := errors.Join(err, lookupErr); err != nil {
		return fmt.Errorf("find unused recordings: %w", err)
	}
	for _, o := range found {
		if _, err := e.catalog.Session(ctx, o.Session); err != nil {
			unknownCount, unknownBytes = unknownCount+1, unknownBytes+o.Bytes
			continue
		}
		e.remove(o.Session)
	}
	if unknownCount > 0 {
		e.log.Warn("found recordings that belong to no video; review the recordings directory and delete any you do not need",
			"recordings", unknownCount, "bytes", unknownBytes)
	}
	return nil
}

// remove deletes a recording and reports whether it succeeded. It logs a failure.
func (e *Enforcer) remove(session string) bool {
	err := e.store.Remove(session)
	if err != nil {
		e.log.Error("failed to delete recording", "session", session, "error", err)
	}
	return err == nil
}

// EnforceLimits deletes the replays that exceed the age limit or the size limit.
func (e *Enforcer) EnforceLimits(ctx context.Context) error {
	settings, err := e.catalog.Settings(ctx)
	if err != nil {
		return fmt.Errorf("read the settings: %w", err)
	}
	maxBytes, maxAge := settings.Replays.MaxBytes, settings.Replays.MaxAge
	var expired map[string]bool
	if maxAge > 0 || time.Since(e.agesMeasuredAt) >= idleMeasureInterval {
		if expired, err = e.updateAges(ctx, maxAge); err != nil {
			return err
		}
	}
	if maxBytes == catalog.Unlimited && maxAge == 0 {
		return nil
	}
	for {
		usedBytes, oldest, err := e.catalog.ReplayUsage(ctx)
		if err != nil {
			return fmt.Errorf("find old recordings: %w", err)
		}
		// Read the running recordings after the usage, so that a recording that has just ended is
		// not counted twice.
		reserved, err := e.reservedBytes(ctx, settings.Replays)
		if err != nil {
			return err
		}
		usedBytes += reserved
		deletedCount := 0
		for i := range oldest {
			v := &oldest[i]
			reason := ""
			switch {
			case expired[v.UUID]:
				reason = fmt.Sprintf("the replay was older than %v", maxAge)
			case maxBytes != catalog.Unlimited && usedBytes > maxBytes:
				reason = "replays exceeded this instance's storage limit"
			}
			if reason == "" {
				continue
			}
			if err := e.deleteReplay(ctx, v, reason); err != nil {
				return err
			}
			for _, r := range v.Recordings {
				usedBytes -= r.Bytes
			}
			deletedCount++
		}
		if deletedCount == 0 {
			return nil
		}
	}
}

// deleteReplay deletes a video's recordings. It updates the catalog first, so that nothing refers
// to missing files.
func (e *Enforcer) deleteReplay(ctx context.Context, v *catalog.Video, reason string) error {
	err := e.catalog.DropRecording(ctx, v.UUID, reason)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("delete video's recordings: %w", err)
	}
	e.log.Info("replay deleted", "video", v.UUID, "why", reason)
	for _, r := range v.Recordings {
		e.remove(r.Session)
	}
	if err := e.store.RemovePosters(v.UUID); err != nil {
		e.log.Error("failed to delete video thumbnails", "video", v.UUID, "error", err)
	}
	return nil
}

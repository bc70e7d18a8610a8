// Package retention enforces the admin's limits on recordings. It deletes replays that are too old,
// and the oldest ones when the total size is too large. It also deletes recordings that are no
// longer needed.
//
// A recording that the catalog does not know is reported but never deleted.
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

// every is the interval at which the limits are checked. That costs two reads if there is nothing
// to do.
const every = time.Minute

// Catalog is the part of the catalog that this package uses.
type Catalog interface {
	Settings(ctx context.Context) (catalog.Settings, error)
	// Stored returns the total size of all recordings, and the oldest videos that have one, oldest
	// first.
	Stored(ctx context.Context) (bytes int64, oldest []catalog.Video, err error)
	ReplayDates(ctx context.Context) ([]catalog.ReplayDate, error)
	DropRecording(ctx context.Context, video, reason string) error
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	// Recording finds a recording that belongs to a video. Those of uploads and of deleted streams
	// have no session.
	Recording(ctx context.Context, session string) (catalog.Recording, error)
}

// Store holds the files.
type Store interface {
	Remove(session string) error
	RemovePosters(video string) error
	// Orphans lists the recordings for which known returns false.
	Orphans(known func(session string) bool) ([]blob.Orphan, error)
}

// Keeper enforces the limits.
type Keeper struct {
	// Uncommitted, if set before Run, reports whether a broadcast is waiting for quorum.
	Uncommitted func(session string) bool

	catalog  Catalog
	store    Store
	time     Time
	log      *slog.Logger
	unwanted chan string
	wake     chan struct{}
	running  *Running // nil unless Watch was called

	measured time.Time // when the ages were last updated
}

// New returns a Keeper.
func New(c Catalog, s Store, t Time, log *slog.Logger) *Keeper {
	return &Keeper{catalog: c, store: s, time: t, log: log, unwanted: make(chan string, 64), wake: make(chan struct{}, 1)}
}

// Discard queues a recording for deletion without blocking. If the queue is full, Sweep finds the
// recording at the next start.
func (k *Keeper) Discard(session string) {
	select {
	case k.unwanted <- session:
	default:
		k.log.Warn("deletion queue is full; unused recording left on disk", "session", session)
	}
}

// Run enforces the limits until ctx ends, and then deletes the recordings that are still queued.
func (k *Keeper) Run(ctx context.Context) error {
	if err := k.Sweep(ctx); err != nil && ctx.Err() == nil {
		k.log.Error("failed to reconcile recordings on disk with the catalog", "error", err)
	}
	if _, err := k.measure(ctx); err != nil && ctx.Err() == nil {
		k.log.Error("failed to measure the age of replays", "error", err)
	}
	defer func() { k.warnUnsaved(k.time.Ages.Save()) }()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			for {
				select {
				case session := <-k.unwanted:
					if !k.remove(session) {
						return nil // the next start sweeps the rest
					}
				default:
					return nil
				}
			}
		case session := <-k.unwanted:
			k.remove(session)
		case <-tick.C:
			k.Wake()
		case <-k.wake:
			if err := errors.Join(k.Trim(ctx), k.FreeDisk(ctx, k.time.Now())); err != nil && ctx.Err() == nil {
				k.log.Error("failed to delete old recordings; retrying in one minute", "error", err)
			}
		}
	}
}

// Sweep deletes the recordings of broadcasts that ended without a replay or an error, which a
// shutdown can leave behind. It logs recordings that the catalog does not know, and keeps them.
func (k *Keeper) Sweep(ctx context.Context) error {
	var failed error
	strangers, bytes := 0, int64(0)
	found, err := k.store.Orphans(func(session string) bool {
		if _, err := k.catalog.Recording(ctx, session); !errors.Is(err, catalog.ErrNotFound) {
			failed = errors.Join(failed, err)
			return true
		}
		s, err := k.catalog.Session(ctx, session)
		switch {
		case errors.Is(err, catalog.ErrNotFound):
			return k.Uncommitted != nil && k.Uncommitted(session)
		case err != nil:
			failed = err
			return true
		}
		return s.End.IsZero() || s.Replay != "" || s.Error != ""
	})
	if err := errors.Join(err, failed); err != nil {
		return fmt.Errorf("find unused recordings: %w", err)
	}
	for _, o := range found {
		if _, err := k.catalog.Session(ctx, o.Session); err != nil {
			strangers, bytes = strangers+1, bytes+o.Bytes
			continue
		}
		k.remove(o.Session)
	}
	if strangers > 0 {
		k.log.Warn("found recordings that belong to no video; review the recordings directory and delete any you do not need",
			"recordings", strangers, "bytes", bytes)
	}
	return nil
}

func (k *Keeper) remove(session string) bool {
	err := k.store.Remove(session)
	if err != nil {
		k.log.Error("failed to delete recording", "session", session, "error", err)
	}
	return err == nil
}

// Trim deletes the replays that exceed the age limit or the size limit.
func (k *Keeper) Trim(ctx context.Context) error {
	set, err := k.catalog.Settings(ctx)
	if err != nil {
		return fmt.Errorf("read the settings: %w", err)
	}
	most, age := set.Replays.MaxBytes, set.Replays.MaxAge
	var ages map[string]time.Duration
	if age > 0 || time.Since(k.measured) >= idleMeasureInterval {
		if ages, err = k.measure(ctx); err != nil {
			return err
		}
	}
	if most == catalog.Unlimited && age == 0 {
		return nil
	}
	for {
		bytes, oldest, err := k.catalog.Stored(ctx)
		if err != nil {
			return fmt.Errorf("find old recordings: %w", err)
		}
		// Read second: a recording that has just ended must not be counted twice.
		reserved, err := k.reserved(ctx, set.Replays)
		if err != nil {
			return err
		}
		bytes += reserved
		gone := 0
		for i := range oldest {
			v := &oldest[i]
			why := ""
			switch {
			case age > 0 && ages[v.UUID] > age:
				why = fmt.Sprintf("the replay was older than %v", age)
			case most != catalog.Unlimited && bytes > most:
				why = "replays exceeded this instance's storage limit"
			}
			if why == "" {
				continue
			}
			if err := k.drop(ctx, v, why); err != nil {
				return err
			}
			for _, r := range v.Recordings {
				bytes -= r.Bytes
			}
			gone++
		}
		if gone == 0 {
			return nil
		}
	}
}

// drop deletes a video's recordings. It updates the catalog first, so that nothing refers to
// missing files.
func (k *Keeper) drop(ctx context.Context, v *catalog.Video, why string) error {
	err := k.catalog.DropRecording(ctx, v.UUID, why)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("delete video's recordings: %w", err)
	}
	k.log.Info("replay deleted", "video", v.UUID, "why", why)
	for _, r := range v.Recordings {
		k.remove(r.Session)
	}
	if err := k.store.RemovePosters(v.UUID); err != nil {
		k.log.Error("failed to delete video thumbnails", "video", v.UUID, "error", err)
	}
	return nil
}

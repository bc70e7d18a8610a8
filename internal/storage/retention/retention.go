// Package retention owns the bounds that the admin has set to what is kept of recordings: replays that are too old go, and the
// oldest ones where all of them together are too large. Recordings that nobody needs are removed.
//
// It starts no goroutine but Run's caller's. It never removes what it does not know: a folder without an entry in the
// catalog is somebody's to look at, not ours to delete.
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

// every is how often the bounds are looked at. It costs two reads when there is nothing to do.
const every = time.Minute

// Catalog is what retention needs of the catalog.
type Catalog interface {
	Settings(ctx context.Context) (catalog.Settings, error)
	// Stored gives the bytes of all recordings, and some of the videos that have one, the oldest first.
	Stored(ctx context.Context) (bytes int64, oldest []catalog.Video, err error)
	ReplayDates(ctx context.Context) ([]catalog.ReplayDate, error)
	DropRecording(ctx context.Context, video, reason string) error
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	// Recording finds a recording that a video shows: one of a live that is gone, or an upload's, has no session.
	Recording(ctx context.Context, session string) (catalog.Recording, error)
}

// Store is where the bytes are.
type Store interface {
	Remove(session string) error
	RemovePosters(video string) error
	// Orphans lists the recordings that known denies.
	Orphans(known func(session string) bool) ([]blob.Orphan, error)
}

// Keeper holds the bounds.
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

// New makes a keeper.
func New(c Catalog, s Store, t Time, log *slog.Logger) *Keeper {
	return &Keeper{catalog: c, store: s, time: t, log: log, unwanted: make(chan string, 64), wake: make(chan struct{}, 1)}
}

// Discard has a recording removed soon. It does not block; one too many is found again by Sweep at the next start.
func (k *Keeper) Discard(session string) {
	select {
	case k.unwanted <- session:
	default:
		k.log.Warn("deletion queue is full; unused recording left on disk", "session", session)
	}
}

// Run works until ctx ends; what was discarded by then is removed.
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

// Sweep removes the recordings of broadcasts that have ended without a replay, and that nothing went wrong with: what a stop
// came before. Recordings that the catalog does not know are told of, and stay.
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

// Trim removes what is too old or too much.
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

// drop removes a video's recordings: first from the catalog, so that nothing points at what is gone.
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

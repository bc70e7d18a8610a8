// Package retention enforces the admin's limits on recordings, and makes room for running ones. It
// deletes replays that are too old, and the oldest replays when the total size is too large.
//
// The private time between a room's talks is deleted first, after a warning, unless a planned talk may be
// in it. A radio station's music is next. A full disk deletes other replays only if their owner has chosen
// that, and never talks or a station's episodes. The size limit deletes those only after a day's warning.
//
// A station may set how many days it keeps: older music is then deleted, and a check predicts whether
// those days fit.
package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
)

const (
	// checkInterval is the interval at which the limits are checked.
	checkInterval = time.Minute
	// fullDiskInterval is the interval between attempts to free a disk on which recording has paused.
	fullDiskInterval = 5 * time.Second
)

// Catalog is the part of the catalog that this package uses.
type Catalog interface {
	Settings(ctx context.Context) (catalog.Settings, error)
	ReplayDates(ctx context.Context) ([]catalog.ReplayDate, error)
	Video(ctx context.Context, ref string) (catalog.Video, error)
	DropRecording(ctx context.Context, video, reason string) error
}

// Stations tells music from episodes; stations.Store implements it.
type Stations interface {
	Replays(ctx context.Context) (map[string]stations.Replay, error)
	ArchiveDays(ctx context.Context) (map[media.LiveID]int, error)
}

// Store deletes the files of deleted videos; replica.Manager implements it.
type Store interface {
	Remove(session string) error
	RemovePosters(video string) error
}

// Enforcer deletes replays that exceed the age limit or the size limit.
type Enforcer struct {
	catalog  Catalog
	stations Stations
	store    Store
	clock    Clock
	log      *slog.Logger
	wake     chan struct{}
	running  *RunningRecordings // may be nil

	agesMeasuredAt time.Time // when the ages were last updated
	warningsOf     map[cause][]Warning
	warnings       atomic.Pointer[[]Warning] // all of warningsOf, for other goroutines
	runningSizes   atomic.Pointer[measuredStore]
}

// New returns an Enforcer. If running is nil, it considers only finished recordings.
func New(c Catalog, radio Stations, s Store, running *RunningRecordings, clk Clock, log *slog.Logger) *Enforcer {
	return &Enforcer{
		catalog:    c,
		stations:   radio,
		store:      s,
		running:    running,
		clock:      clk,
		log:        log,
		wake:       make(chan struct{}, 1),
		warningsOf: map[cause][]Warning{},
	}
}

// Run enforces the limits until ctx ends.
func (e *Enforcer) Run(ctx context.Context) error {
	_, err := e.updateAges(ctx)
	if err != nil && ctx.Err() == nil {
		e.log.Error("failed to measure the age of replays", "error", err)
	}
	defer e.saveAges()
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	diskTick := time.NewTicker(fullDiskInterval)
	defer diskTick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			e.Wake()
		case <-diskTick.C:
			if e.running != nil && e.running.Store.Disk().Low {
				_ = e.FreeDisk(ctx, e.clock.Now()) // the next full check logs the error
			}
		case <-e.wake:
			limitErr := e.EnforceLimits(ctx)
			diskErr := e.FreeDisk(ctx, e.clock.Now())
			quotaErr := e.FreeQuotas(ctx, e.clock.Now())
			err := errors.Join(limitErr, diskErr, quotaErr, e.measureRunning(ctx))
			if err != nil && ctx.Err() == nil {
				e.log.Error("failed to delete old recordings; retrying in one minute", "error", err)
			}
		}
	}
}

// deleteReplay deletes a video's recordings. It updates the catalog first, so that nothing refers
// to missing files.
func (e *Enforcer) deleteReplay(ctx context.Context, video, reason string) error {
	v, err := e.catalog.Video(ctx, video)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil // a user or another node has just deleted it
	}
	if err != nil {
		return fmt.Errorf("look up replay: %w", err)
	}
	if v.ID >= catalog.FirstProvisionalID && e.running != nil {
		err = e.running.DeleteProvisional(ctx, v.UUID)
	} else {
		err = e.catalog.DropRecording(ctx, v.UUID, reason)
	}
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("delete video's recordings: %w", err)
	}
	e.log.Info("replay deleted", "video", v.UUID, "why", reason)
	for _, r := range v.Recordings {
		if err := e.store.Remove(r.Session); err != nil {
			e.log.Error("failed to delete recording", "session", r.Session, "error", err)
		}
	}
	if err := e.store.RemovePosters(v.UUID); err != nil {
		e.log.Error("failed to delete video thumbnails", "video", v.UUID, "error", err)
	}
	return nil
}

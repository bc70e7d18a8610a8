// Package updatecheck looks for a newer release once a day, if an administrator has agreed, and can
// install it on an idle appliance at night. See docs/design/appliance.md.
package updatecheck

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
	"shoal/internal/catalog/grants"
	"shoal/internal/network/outage"
	"shoal/internal/sys/retry"
)

const (
	pollInterval  = time.Minute
	checkInterval = 24 * time.Hour
	retryInterval = time.Hour // after a failed check
)

// Rollouts is the part of *rollout.Service that a Service uses.
type Rollouts interface {
	Status(context.Context) rollout.Node
	Overview(context.Context) (rollout.Overview, error)
	Download(ctx context.Context, node string) error
	Start(context.Context, rollout.Request) error
}

// Options configures a Service.
type Options struct {
	Host string // the server that Fetch contacts
	// Fetch is Source.Fetch. If it is nil, the node knows of no releases.
	Fetch   func(context.Context) (*Manifest, error)
	Version string // of the program; an appliance goes by its image's version
	// Setting returns nil until an administrator has agreed.
	Setting  func(context.Context) (*Setting, error)
	Review   *grants.Review // may be nil
	Rollouts Rollouts       // nil on a standalone node that is not an appliance

	// Clock returns the time, and whether it can be trusted.
	Clock func() (now time.Time, isConfirmed bool)
	// Streaming reports whether any node has a broadcast or a rehearsal.
	Streaming func() bool
	// IsPlanned reports whether a broadcast is planned in a period. In production it is
	// Plans.HasAny.
	IsPlanned func(ctx context.Context, from, to time.Time) (bool, error)
	// Upgraded reports whether every node knows automatic rollouts.
	Upgraded func() bool
	Log      *slog.Logger

	// PollInterval and IdleTime, if set, replace the time between two polls, and the time for which
	// nothing must have been on the air.
	PollInterval, IdleTime time.Duration
}

// Service checks for updates on one node. It writes nothing to the disk, and is safe for concurrent use.
type Service struct {
	opts         Options
	lastDownload time.Time // only Run uses it

	mu       sync.Mutex
	last     result
	system   update.Status // zero unless this is an appliance whose helper has responded
	lastBusy time.Time     // when a stream was last seen, or the node started
}

// result is the outcome of the last check.
type result struct {
	manifest *Manifest // from the last check that succeeded, or nil
	at       time.Time
	failures outage.Streak
}

func (r result) isOutdated() bool {
	if r.failures.Err != nil {
		return time.Since(r.at) >= retryInterval
	}
	return time.Since(r.at) >= checkInterval
}

// New returns a Service.
func New(o Options) *Service {
	return &Service{opts: o, lastBusy: time.Now()}
}

// IsAvailable reports whether this node knows where releases are published.
func (s *Service) IsAvailable() bool { return s.opts.Fetch != nil }

// Run checks and installs until ctx ends. It starts after a minute, when a board has its network.
func (s *Service) Run(ctx context.Context) {
	for range retry.Every(ctx, cmp.Or(s.opts.PollInterval, pollInterval)) {
		if err := s.poll(ctx); err != nil && ctx.Err() == nil {
			s.opts.Log.Info("automatic update postponed", "error", err)
		}
	}
}

func (s *Service) poll(ctx context.Context) error {
	// noteActivity updates lastBusy if a stream is running. It is called at every poll, so that
	// MayInstall knows how long the node has been idle.
	s.noteActivity()
	if s.consent(ctx) == nil {
		return nil
	}
	s.readSystem(ctx)
	if last, _ := s.snapshot(); last.isOutdated() {
		s.check(ctx)
	}
	return s.install(ctx)
}

// consent returns the setting if this node may act on it, and otherwise nil.
func (s *Service) consent(ctx context.Context) *Setting {
	setting, err := s.opts.Setting(ctx)
	if err != nil {
		return nil
	}
	if setting == nil || !s.IsAvailable() || s.waitsForReview(ctx) {
		return nil
	}
	return setting
}

// waitsForReview reports whether the consent comes from a restored backup and has not been
// confirmed yet. The empty arguments match any grant of this kind.
func (s *Service) waitsForReview(ctx context.Context) bool {
	return s.opts.Review.Waiting(ctx).Has(Grants.Name, "", "")
}

func (s *Service) check(ctx context.Context) {
	manifest, err := s.opts.Fetch(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		// This is no warning: being offline is common, and warnings are written to the SD card.
		s.opts.Log.Info("update check failed", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.at, s.last.failures = time.Now(), s.last.failures.After(err)
	if err == nil {
		s.last.manifest = manifest
	}
}

// readSystem refreshes the appliance's status. It keeps the previous one if none is available.
func (s *Service) readSystem(ctx context.Context) {
	if s.opts.Rollouts == nil {
		return
	}
	node := s.opts.Rollouts.Status(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if node.Status == rollout.Ready {
		s.system = node.System
	}
}

// snapshot returns the last check, and what this node runs.
func (s *Service) snapshot() (result, update.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.system.Version == "" {
		return s.last, update.Status{Version: s.opts.Version}
	}
	return s.last, s.system
}

// hasFailed reports whether a board has rolled a version back, or could not write it.
func hasFailed(system update.Status, version string) bool {
	last := system.Last
	return system.HasRolledBack(version) || last != nil && last.Version == version && last.State == update.Failed
}

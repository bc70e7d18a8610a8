package updatecheck

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
	"shoal/internal/sys/recurrence"
)

const (
	// The night is from nightStartHour until nightEndHour, in the setting's time zone.
	nightStartHour, nightEndHour = 2, 5
	// margin is the least time between an installation and a broadcast. It leaves time for the
	// new version to fail its trial run and be rolled back.
	margin = 2 * time.Hour
	// attemptInterval allows one download and one rollout each night.
	attemptInterval = 12 * time.Hour
)

// noteActivity updates lastBusy, and reports whether something is on the air, or has been too
// recently for an installation.
// It uses the monotonic clock, because a board's wall clock jumps when it finds a time server.
func (s *Service) noteActivity() (isBusy bool) {
	isStreaming := s.opts.Streaming()
	s.mu.Lock()
	defer s.mu.Unlock()
	if isStreaming {
		s.lastBusy = time.Now()
	}
	return isStreaming || time.Since(s.lastBusy) < cmp.Or(s.opts.IdleTime, margin)
}

// MayInstall reports whether this node may now install an update and reboot without being asked.
func (s *Service) MayInstall(ctx context.Context) bool {
	setting := s.consent(ctx)
	now, isClockConfirmed := s.opts.Clock()
	if setting == nil || setting.Mode != modeInstall || !isClockConfirmed || !s.opts.Upgraded() {
		return false
	}
	zone, err := recurrence.Zone(setting.TimeZone)
	if err != nil {
		return false
	}
	if hour := now.In(zone).Hour(); hour < nightStartHour || hour >= nightEndHour {
		return false
	}
	if isBusy := s.noteActivity(); isBusy {
		return false
	}
	isPlanned, err := s.opts.IsPlanned(ctx, now.Add(-margin), now.Add(margin))
	return err == nil && !isPlanned
}

// install takes the next step towards the latest release, if there is one: it downloads the bundle,
// or starts a rollout. The rollout then asks MayInstall before each installation and each reboot.
func (s *Service) install(ctx context.Context) error {
	last, system := s.snapshot()
	if last.manifest == nil {
		return nil
	}
	version := last.manifest.Version
	bundle, hasBundle := last.manifest.Bundles[system.Board]
	if !hasBundle || !update.IsNewer(version, system.Version) || system.Busy() || !s.MayInstall(ctx) {
		return nil
	}
	overview, err := s.opts.Rollouts.Overview(ctx)
	if err != nil {
		return err
	}
	failedOn := func(n rollout.Node) bool { return hasFailed(n.System, version) }
	if slices.ContainsFunc(overview.Nodes, failedOn) || wasTriedTonight(overview.Plan) {
		return nil
	}
	storesBundle := func(n rollout.Node) bool { return n.System.Bundle != nil && n.System.Bundle.SHA256 == bundle.SHA256 }
	if slices.ContainsFunc(overview.Nodes, storesBundle) {
		return s.opts.Rollouts.Start(ctx, rollout.Request{SHA256: bundle.SHA256, Automatic: true})
	}
	isReceiving := func(n rollout.Node) bool { return n.Transfer != nil && n.Transfer.Active }
	if slices.ContainsFunc(overview.Nodes, isReceiving) || time.Since(s.lastDownload) < attemptInterval {
		return nil
	}
	s.lastDownload = time.Now()
	const thisNode = ""
	return s.opts.Rollouts.Download(ctx, thisNode)
}

// wasTriedTonight reports whether the latest rollout is running, or has recently failed or been canceled.
func wasTriedTonight(p *rollout.Plan) bool {
	if p == nil || p.State == rollout.Succeeded {
		return false
	}
	// Abs is needed because the node that started the rollout may have had a clock that was far
	// ahead.
	return p.State == rollout.Running || time.Since(p.Started).Abs() < attemptInterval
}

package retention

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/clock"
)

// idleMeasureInterval is how often ages are updated while there is no limit, so that the ages are
// known if a limit is set later.
const idleMeasureInterval = time.Hour

// Clock holds an Enforcer's sources of time.
type Clock struct {
	// Now returns the cluster's time, which is used for the dates of broadcasts.
	Now func() time.Time
	// Ages holds the age of each replay. A replay's date is not used, because the clock may have
	// been wrong.
	Ages *clock.Ages
	// Warnings holds the age of each Warning, so that a restart does not extend the notice period.
	Warnings *clock.Ages
}

// updateAges measures the ages of all replays, and returns the replays, oldest first.
func (e *Enforcer) updateAges(ctx context.Context) ([]replay, error) {
	all, err := e.catalog.ReplayDates(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replays: %w", err)
	}
	keys := make(map[string]bool, len(all))
	for _, r := range all {
		keys[ageKey(r)] = true
	}
	e.warnUnsaved(e.clock.Ages.Update(keys))
	e.agesMeasuredAt = time.Now()
	return e.withAges(all), nil
}

func (e *Enforcer) withAges(all []catalog.ReplayDate) []replay {
	replays := make([]replay, len(all))
	for i, r := range all {
		replays[i] = replay{video: r.Video, bytes: r.Bytes, age: e.clock.Ages.AgeNow(ageKey(r))}
	}
	return replays
}

// ageKey returns a replay's key in Clock.Ages. The key includes the time from recording to
// publication. Publishing a private replay therefore gives it a new key, which restarts its age.
// Correcting the clock moves both dates equally, so the key and the age stay the same.
func ageKey(r catalog.ReplayDate) string {
	return fmt.Sprintf("%s+%d", r.Video, r.Published.Sub(r.Recorded).Milliseconds())
}

func (e *Enforcer) saveAges() {
	e.warnUnsaved(e.clock.Ages.Save())
	e.warnUnsaved(e.clock.Warnings.Save())
}

// warnUnsaved logs a failure to save the ages. The error is not passed on, because a full disk must
// not keep old replays from being deleted.
func (e *Enforcer) warnUnsaved(err error) {
	if err != nil {
		e.log.Warn("failed to save the age of replays; they may be kept longer", "error", err)
	}
}

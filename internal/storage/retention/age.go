package retention

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/sys/clock"
)

// idleMeasureInterval is how often ages are updated while there is no age limit, so that the ages
// are known if a limit is set later.
const idleMeasureInterval = time.Hour

// Clock holds an Enforcer's sources of time.
type Clock struct {
	// Now returns the cluster's time, which is used for the dates of broadcasts.
	Now func() time.Time
	// Ages holds the age of each replay. A replay's date is not used, because the clock may have
	// been wrong.
	Ages *clock.Ages
}

// replayAges returns the ages of all replays by UUID.
func (e *Enforcer) replayAges(ctx context.Context) (map[string]time.Duration, error) {
	replays, err := e.catalog.ReplayDates(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replays: %w", err)
	}
	keys, dates := make([]string, len(replays)), make(map[string]time.Time, len(replays))
	for i, r := range replays {
		// Publishing a private replay restarts its age. Correcting the clock moves both dates
		// equally, so the key and the age stay the same.
		keys[i] = fmt.Sprintf("%s+%d", r.Video, r.Published.Sub(r.Recorded).Milliseconds())
		dates[keys[i]] = r.Published
	}
	e.warnUnsaved(e.clock.Ages.Update(dates))
	e.agesMeasuredAt = time.Now()
	ages := make(map[string]time.Duration, len(replays))
	for i, r := range replays {
		ages[r.Video] = e.clock.Ages.Age(keys[i])
	}
	return ages, nil
}

// warnUnsaved logs a failure to save the ages. The error is not passed on, because a full disk must
// not keep old replays from being deleted.
func (e *Enforcer) warnUnsaved(err error) {
	if err != nil {
		e.log.Warn("failed to save the age of replays; they may be kept longer", "error", err)
	}
}

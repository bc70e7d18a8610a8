package retention

import (
	"context"
	"fmt"
	"strings"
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

// updateAges measures the ages of all replays, and returns the UUIDs of those older than maxAge. A
// maxAge of 0 means no limit.
func (e *Enforcer) updateAges(ctx context.Context, maxAge time.Duration) (map[string]bool, error) {
	replays, err := e.catalog.ReplayDates(ctx)
	if err != nil {
		return nil, fmt.Errorf("list replays: %w", err)
	}
	dates := make(map[string]time.Time, len(replays))
	for _, r := range replays {
		// Publishing a private replay restarts its age. Correcting the clock moves both dates
		// equally, so the key and the age stay the same.
		key := fmt.Sprintf("%s+%d", r.Video, r.Published.Sub(r.Recorded).Milliseconds())
		dates[key] = r.Published
	}
	e.warnUnsaved(e.clock.Ages.Update(dates))
	e.agesMeasuredAt = time.Now()
	expired := map[string]bool{}
	for key := range dates {
		if maxAge > 0 && e.clock.Ages.Age(key) > maxAge {
			video, _, _ := strings.Cut(key, "+")
			expired[video] = true
		}
	}
	return expired, nil
}

// warnUnsaved logs a failure to save the ages. The error is not passed on, because a full disk must
// not keep old replays from being deleted.
func (e *Enforcer) warnUnsaved(err error) {
	if err != nil {
		e.log.Warn("failed to save the age of replays; they may be kept longer", "error", err)
	}
}

package retention

import (
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

// noticePeriod is how long a warning must have lasted before a limit deletes a station's episodes.
const noticePeriod = 24 * time.Hour

// Warning reports that a limit is about to delete a station's oldest episodes, or is deleting them.
type Warning struct {
	Stream media.LiveID
	// Limits identifies the limits. Changing one starts a new warning, with its own notice period.
	Limits string
}

// Warnings returns the warnings of the last check. It is safe to call while Run is running.
func (e *Enforcer) Warnings() []Warning {
	warnings := e.warnings.Load()
	if warnings == nil {
		return nil
	}
	return *warnings
}

// updateWarnings replaces the warnings with one for each station that has an episode at risk. It
// returns the stations whose notice period is over.
func (e *Enforcer) updateWarnings(atRisk []replay, limits catalog.ReplayLimits) map[media.LiveID]bool {
	neverWarned := e.clock.Warnings.IsNew() && len(e.Warnings()) == 0
	if len(atRisk) == 0 && neverWarned {
		return nil // do not create the file that stores the ages of warnings; most nodes never need it
	}
	limitsID := fmt.Sprintf("%d-%d", limits.MaxBytes, limits.MaxAge.Milliseconds())
	key := func(stream media.LiveID) string { return string(stream) + "+" + limitsID }
	var warnings []Warning
	keys := map[string]bool{}
	for _, r := range atRisk {
		stream := r.station.Stream
		if !keys[key(stream)] {
			keys[key(stream)] = true
			warnings = append(warnings, Warning{Stream: stream, Limits: limitsID})
		}
	}
	e.warnings.Store(&warnings)
	e.warnUnsaved(e.clock.Warnings.Update(keys))

	isNoticeOver := map[media.LiveID]bool{}
	for _, w := range warnings {
		isNoticeOver[w.Stream] = e.clock.Warnings.Age(key(w.Stream)) >= noticePeriod
	}
	return isNoticeOver
}

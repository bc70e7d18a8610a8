package damage

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"shoal/internal/sys/health"
)

var (
	// These are the reasons that Check reports. Only a verified repair is a mere warning.
	repaired         = repairEvent("repaired", true, "/admin/storage#backup")
	repairUnverified = repairEvent("repair_unverified", false, "/admin/storage#backup") // the last change may be lost
	fileLost         = repairEvent("file_lost", false, "/admin/internet?node={subject}#address")
)

// repairEvent describes an event for administrators. page is the admin page that deals with it.
func repairEvent(code string, isWarning bool, page string) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      isWarning,
		IsEvent:      true,
		Audience:     health.Admins,
		Page:         page,
		EmailedSince: health.Release040,
	}
}

// Check reports the latest repair, lost file and unverified repair in a data directory, each with the
// earlier ones in its detail.
func Check(dataDir string) health.Check {
	return health.Check{
		Name:     "repairs",
		Reasons:  []*health.Reason{repaired, repairUnverified, fileLost},
		Interval: 6 * time.Second,
		Observe:  func(context.Context) ([]health.Result, error) { return resultsOf(Repairs(dataDir)), nil },
	}
}

// resultsOf returns one result per reason, for the latest repair with that reason. Earlier repairs
// with the same reason are appended to its detail.
func resultsOf(repairs []Repair) []health.Result {
	var results []health.Result
	for _, r := range slices.Backward(repairs) {
		reason := reasonOf(r)
		i := slices.IndexFunc(results, func(later health.Result) bool { return later.Reason == reason.Code })
		if i >= 0 {
			results[i].Detail += " Before that, " + describe(r)
			continue
		}
		// The result has no subject, because it concerns the whole data directory. The repair's
		// number tells this event apart from earlier ones with the same reason.
		result := reason.Broken("", describe(r))
		result.Event = strconv.Itoa(r.Number)
		results = append(results, result)
	}
	return results
}

func reasonOf(r Repair) *health.Reason {
	switch {
	case r.Source == Recreated:
		return fileLost
	case r.Unverified:
		return repairUnverified
	}
	return repaired
}

func describe(r Repair) string {
	outcome := "restored from the " + string(r.Source)
	if r.Source == Recreated {
		outcome = "lost"
	}
	if r.Kept != "" {
		outcome += "; the damaged data is in " + r.Kept
	}
	return fmt.Sprintf("%s was %s.", r.File, outcome)
}

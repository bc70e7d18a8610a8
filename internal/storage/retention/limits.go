package retention

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
)

// maxBatch is how many replays are deleted before the limits and the replays are read again, in
// case a user has changed them meanwhile.
const maxBatch = 20

// replay is a candidate for deletion.
type replay struct {
	video    string // UUID
	bytes    int64
	age      time.Duration
	station  stations.Replay // zero for an ordinary replay
	keepDays int             // how long its station keeps music; 0 for no limit
}

// leftArchive reports whether the replay is a radio station's music that is older than keepDays. The
// age counts from the replay's end, so all of it is at least that old.
func (r replay) leftArchive() bool {
	// A replay that was cut on the timeline has the age of an original recording, but can end up to
	// Overhang later than that recording.
	age := r.age - r.station.Overhang
	return r.station.Content == stations.Music && r.keepDays > 0 && age > time.Duration(r.keepDays)*day
}

// deletion is a replay that exceeds a limit.
type deletion struct {
	replay
	reason string
}

// EnforceLimits deletes the replays that exceed the age limit or the size limit, and updates the
// warnings about episodes.
func (e *Enforcer) EnforceLimits(ctx context.Context) error {
	for {
		due, err := e.dueDeletions(ctx)
		if err != nil {
			return err
		}
		for _, d := range due[:min(len(due), maxBatch)] {
			if err := e.deleteReplay(ctx, d.video, d.reason); err != nil {
				return err
			}
		}
		if len(due) == 0 {
			return nil
		}
	}
}

// dueDeletions returns the replays to delete now.
func (e *Enforcer) dueDeletions(ctx context.Context) ([]deletion, error) {
	settings, err := e.catalog.Settings(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the settings: %w", err)
	}
	archiveDays, err := e.stations.ArchiveDays(ctx)
	if err != nil {
		return nil, err
	}
	limits := settings.Replays
	if limits.MaxBytes == catalog.Unlimited && limits.MaxAge == 0 && len(archiveDays) == 0 {
		// There is no limit. Clear the warnings, and keep measuring ages in case one is set later.
		e.updateWarnings(nil, limits)
		if time.Since(e.agesMeasuredAt) >= idleMeasureInterval {
			_, err = e.updateAges(ctx)
		}
		return nil, err
	}
	replays, err := e.updateAges(ctx)
	if err != nil {
		return nil, err
	}
	contents, err := e.stations.Replays(ctx)
	if err != nil {
		return nil, err
	}
	for i := range replays {
		replays[i].station = contents[replays[i].video]
		replays[i].keepDays = archiveDays[replays[i].station.Stream]
	}
	// Read the running recordings after the replays, so that a recording that has just ended is not
	// counted twice.
	reserved, err := e.reservedBytes(ctx, limits)
	if err != nil {
		return nil, err
	}
	due, atRisk := applyLimits(replays, limits, reserved)
	warned := e.updateWarnings(atRisk, limits)
	// Spare an episode until its station has been warned for noticePeriod.
	return slices.DeleteFunc(due, func(d deletion) bool {
		return d.station.Content == stations.Episode && !warned[d.station.Stream]
	}), nil
}

// applyLimits returns the replays that exceed the age limit or the size limit. It also returns, as
// atRisk, the radio stations' episodes that exceed a limit or soon will. The replays must be sorted
// oldest first. reserved is the part of the size limit that running recordings need.
func applyLimits(replays []replay, limits catalog.ReplayLimits, reserved int64) (due []deletion, atRisk []replay) {
	tooLarge := func(bytes int64) bool { return limits.MaxBytes != catalog.Unlimited && bytes > limits.MaxBytes }
	slices.SortStableFunc(replays, func(a, b replay) int { return a.deletionRank(limits) - b.deletionRank(limits) })

	var stored int64 // the size of the current replay and those after it
	for _, r := range replays {
		stored += r.bytes
	}
	for _, r := range replays {
		needed := stored + reserved
		if r.station.Content == stations.Episode {
			needed = stored // the running recording may be music, which must not displace an episode
			// Warn if it will be too old within the notice period, or 90% of the size limit is
			// used.
			if exceedsMaxAge(r.age+noticePeriod, limits) || tooLarge(stored+limits.MaxBytes/10) {
				atRisk = append(atRisk, r)
			}
		}
		switch {
		case exceedsMaxAge(r.age, limits):
			due = append(due, deletion{replay: r, reason: fmt.Sprintf("the replay was older than %v", limits.MaxAge)})
		case r.leftArchive():
			due = append(due, deletion{replay: r, reason: fmt.Sprintf("the replay was older than the archive's %d days", r.keepDays)})
		case tooLarge(needed):
			due = append(due, deletion{replay: r, reason: "replays exceeded this instance's storage limit"})
		}
		// The caller spares an episode until its station has been warned. Subtract its size anyway,
		// so that no newer replay is deleted in its place.
		stored -= r.bytes
	}
	return due, atRisk
}

// deletionRank orders replays for deletion. Those that are too old come first, then a station's music,
// and then all others.
func (r replay) deletionRank(limits catalog.ReplayLimits) int {
	switch {
	case exceedsMaxAge(r.age, limits), r.leftArchive():
		return 0
	case r.station.Content == stations.Music:
		return 1
	}
	return 2
}

func exceedsMaxAge(age time.Duration, limits catalog.ReplayLimits) bool {
	return limits.MaxAge > 0 && age > limits.MaxAge
}

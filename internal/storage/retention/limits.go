package retention

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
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
	room     roomReplay      // zero unless it was recorded with a program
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
// warnings about them.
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
		e.warn(limitCause, nil)
		if time.Since(e.agesMeasuredAt) >= idleMeasureInterval {
			_, err = e.updateAges(ctx)
		}
		return nil, err
	}
	replays, err := e.updateAges(ctx)
	if err != nil {
		return nil, err
	}
	due, atRisk, err := e.exceeding(ctx, replays, limits, archiveDays)
	if err != nil {
		return nil, err
	}
	var warnings []Warning
	for _, r := range atRisk {
		w, _ := r.warning(limits)
		warnings = append(warnings, w)
	}
	e.warn(limitCause, warnings)
	return slices.DeleteFunc(due, func(d deletion) bool { return e.spares(d.replay, limits) }), nil
}

// exceeding looks up what the replays contain, and returns the result of applyLimits.
func (e *Enforcer) exceeding(
	ctx context.Context,
	replays []replay,
	limits catalog.ReplayLimits,
	archiveDays map[media.LiveID]int,
) (due []deletion, atRisk []replay, err error) {
	contents, err := e.stations.Replays(ctx)
	if err != nil {
		return nil, nil, err
	}
	ofRooms := map[string]roomReplay{}
	if e.running != nil && limits.MaxBytes != catalog.Unlimited {
		all, err := e.roomReplays(ctx)
		if err != nil {
			return nil, nil, err
		}
		for _, r := range all {
			ofRooms[r.video] = r
		}
	}
	for i := range replays {
		replays[i].station = contents[replays[i].video]
		if replays[i].station.Content == stations.Ordinary {
			replays[i].room = ofRooms[replays[i].video]
		}
		replays[i].keepDays = archiveDays[replays[i].station.Stream]
	}
	// Read the running recordings after the replays, so that a recording that has just ended is not
	// counted twice.
	reserved, err := e.reservedBytes(ctx, limits)
	if err != nil {
		return nil, nil, err
	}
	due, atRisk = applyLimits(replays, limits, reserved)
	return due, atRisk, nil
}

// spares reports whether a replay that exceeds a limit must be kept for now.
func (e *Enforcer) spares(r replay, limits catalog.ReplayLimits) bool {
	if r.room.content != notOfRoom && exceedsMaxAge(r.age, limits) {
		return false // the age limit is not about space, and its date is known in advance
	}
	w, needsWarning := r.warning(limits)
	return r.room.content == possibleTalk || needsWarning && e.warnedFor(w) < w.Kind.notice()
}

// warning returns the warning that must precede the replay's deletion by a limit, if it needs one.
func (r replay) warning(limits catalog.ReplayLimits) (Warning, bool) {
	limitsID := fmt.Sprintf("%d-%d", limits.MaxBytes, limits.MaxAge.Milliseconds())
	switch {
	case r.station.Content == stations.Episode:
		return Warning{Stream: r.station.Stream, Kind: Episodes, Limits: limitsID}, true
	case r.room.content == spareTime:
		return Warning{Stream: r.room.stream, Kind: SpareTime}, true
	case r.room.content != notOfRoom:
		return Warning{Stream: r.room.stream, Kind: Talks, Limits: limitsID}, true
	}
	return Warning{}, false
}

// applyLimits returns the replays that exceed the age limit or the size limit. It also returns, as
// atRisk, the replays that need a warning and exceed a limit or soon will. The replays must be sorted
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
		if w, needsWarning := r.warning(limits); needsWarning {
			if w.Kind != SpareTime {
				needed = stored // the running recording may be music or a break, which must not displace it
			}
			expiresSoon := w.Kind == Episodes && exceedsMaxAge(r.age+noticePeriod, limits)
			if expiresSoon || tooLarge(needed+limits.MaxBytes/10) {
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
		// The caller may spare this replay. Subtract its size anyway, so that no newer replay is
		// deleted in its place.
		stored -= r.bytes
	}
	return due, atRisk
}

// deletionRank orders replays for deletion. Those that are too old come first, then the spare time
// between talks, a station's music, and all others.
func (r replay) deletionRank(limits catalog.ReplayLimits) int {
	switch {
	case exceedsMaxAge(r.age, limits), r.leftArchive():
		return 0
	case r.room.content == spareTime:
		return 1
	case r.station.Content == stations.Music:
		return 2
	}
	return 3
}

func exceedsMaxAge(age time.Duration, limits catalog.ReplayLimits) bool {
	return limits.MaxAge > 0 && age > limits.MaxAge
}

package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/internal/catalog/attendance"
	"shoal/internal/event/talks"
)

// cutTolerance is how far a talk may reach into a counted interval without getting that interval's peak.
// Talks are cut at keyframes and intervals by the clock, so their boundaries rarely match exactly.
const cutTolerance = 5 * time.Second

// audiences returns the audience of each entry of a history. Viewers are counted by session, and an
// entry usually is one session. But a user may have divided a session among several talks afterwards
// (see talks.Aired.IsDivided). Its viewers then go to the entries that were on the air at the time.
func (r Routes) audiences(ctx context.Context, history []talks.Aired, now time.Time) ([]attendance.Total, error) {
	totals := make([]attendance.Total, len(history))
	divided := map[string][]attendance.Interval{} // by room
	for i, s := range history {
		var intervals []attendance.Interval
		var err error
		if s.IsDivided {
			intervals, err = r.Attendance.Intervals(ctx, s.Session, s.SessionStart, cmp.Or(s.SessionEnd, now))
		} else if s.Session != "" {
			totals[i], err = r.Attendance.Total(ctx, s.Session)
		}
		if err != nil {
			return nil, err
		}
		divided[s.Room] = append(divided[s.Room], intervals...)
	}
	addDivided(totals, history, divided, now)
	return totals, nil
}

// addDivided shares out the intervals of the divided sessions, given by room, among the totals of the
// history's entries. Each entry is cut off where the room's next one starts, so that no viewer counts
// twice: if an entry's replay was deleted, it has the times of its whole session again, which include
// the session's other parts.
func addDivided(totals []attendance.Total, history []talks.Aired, divided map[string][]attendance.Interval, now time.Time) {
	nextStart := map[string]time.Time{} // by room
	for i, s := range slices.Backward(history) {
		end := cmp.Or(s.End, now)
		if !end.After(s.Start) {
			continue
		}
		if next, ok := nextStart[s.Room]; ok && next.Before(end) {
			end = next
		}
		nextStart[s.Room] = s.Start
		for _, interval := range divided[s.Room] {
			share := shareOf(interval, s.Start, end)
			totals[i].Peak = max(totals[i].Peak, share.Peak)
			totals[i].Watched += share.Watched
		}
	}
}

// shareOf returns the part of an interval's audience that lies between start and end.
func shareOf(interval attendance.Interval, start, end time.Time) attendance.Total {
	length := interval.End.Sub(interval.Start)
	overlap := min(length, end.Sub(start), end.Sub(interval.Start), interval.End.Sub(start))
	if overlap <= 0 {
		return attendance.Total{}
	}
	share := attendance.Total{Watched: time.Duration(float64(interval.Watched) * overlap.Seconds() / length.Seconds())}
	if overlap >= min(cutTolerance, length, end.Sub(start)) {
		share.Peak = interval.Peak
	}
	return share
}

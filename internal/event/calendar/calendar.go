// Package calendar takes streams live and ends them at recurring times.
//
// A stream with a calendar rehearses outside its times. Every node computes that from the stored
// calendar and its own clock, so a start needs neither a write nor quorum, and a restart has no state
// to recover. See docs/design/calendar.md.
package calendar

import (
	"math"
	"slices"
	"time"

	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/recurrence"
)

// A period is the start and end of one broadcast. A scheduled period comes from a rule in Times. The
// manual period comes from a user who has pressed Go live or extended a broadcast. A skipped period
// is a scheduled one that a user has cancelled or ended early.
//
// The clock is confirmed once a time server, a hardware clock or an administrator has shown that it
// is correct. Until then, scheduled periods do not start. A rule that was restored from a backup
// waits for review: it starts no broadcast until an administrator has approved it.

const (
	// maxUpcoming and horizon limit the starts that are announced.
	maxUpcoming = 10
	horizon     = 400 * 24 * time.Hour
	// manualLength is how long a broadcast lasts if Go live is pressed outside the calendar's times.
	manualLength = time.Hour
	// maxLength is the longest scheduled period: the day on which daylight saving ends.
	maxLength = 25 * time.Hour
)

// StreamCalendar is the part of a calendar that users edit.
type StreamCalendar struct {
	TimeZone string            `json:"timeZone" narrow:"none" rule:"required,line,max=64" doc:"An IANA name such as Europe/Paris."`
	Times    []recurrence.Rule `json:"times" narrow:"grant,fewer" rule:"required,min=1,max=20" doc:"They must not overlap."`
}

// calendar is the stored setting. Its slices are shared, so they are replaced instead of modified.
type calendar struct {
	StreamCalendar
	offline.Overrides
	// EndedBy is the user who last pressed End stream. Only a user's changes can wait for quorum.
	EndedBy int64 `json:"endedBy,omitempty" narrow:"none"`
	// AppliedBreak is the last session that ended during a break and that Service.applyEnds has
	// already treated like End stream, or must ignore.
	AppliedBreak string    `json:"appliedBreak,omitempty" narrow:"none"`
	Changed      time.Time `json:"changed" narrow:"none"`
	AddedBy      int64     `json:"addedBy,omitempty" narrow:"none"` // the user who last saved the times
}

// Declaration declares which values of the calendar are narrower.
var Declaration = streamconfig.Declare[calendar](settingName)

// isRemoved reports whether a user has removed the calendar while the cluster had no quorum. The
// stream's own rehearsal flag could not be stored then, so the calendar is kept without times, which
// holds the stream in rehearsal. Service.finishRemoval later stores the flag and deletes the
// calendar.
func (c *calendar) isRemoved() bool { return len(c.Times) == 0 }

// The values for the skipped argument of periods.
const (
	onlySkipped = true
	notSkipped  = false
)

// periods returns up to limit periods of c.Times that end after from and start no later than to,
// earliest first. It returns only skipped periods if skipped is true, and otherwise only the others.
func (c *calendar) periods(from, to time.Time, limit int, skipped bool) (all []recurrence.Period) {
	zone, err := recurrence.Zone(c.TimeZone)
	if err != nil {
		return nil // falling back to another zone would make the stream public at the wrong time
	}
	for i := range c.Times {
		before := len(all)
		for p := range c.Times[i].Between(from, to, zone) {
			if len(all)-before == limit {
				break
			}
			if c.isSkipped(p) == skipped {
				all = append(all, p)
			}
		}
	}
	slices.SortFunc(all, func(a, b recurrence.Period) int { return a.Start.Compare(b.Start) })
	return all[:min(len(all), limit)]
}

// upcoming returns the current and the next periods that are not skipped.
func (c *calendar) upcoming(now time.Time) []recurrence.Period {
	return c.periods(now, now.Add(horizon), maxUpcoming, notSkipped)
}

// skippedPeriods returns the current and the next periods that are skipped.
func (c *calendar) skippedPeriods(now time.Time) []recurrence.Period {
	last := now
	for _, p := range c.Skipped {
		if p.End.After(last) {
			last = p.End
		}
	}
	return c.periods(now, last, math.MaxInt, onlySkipped)
}

// isSkipped reports whether End stream was pressed during p, or p overlaps a skipped period. An overlap
// is enough, so that editing a period's times does not put it back on the air.
func (c *calendar) isSkipped(p recurrence.Period) bool {
	return p.Contains(c.Ended) || slices.ContainsFunc(c.Skipped, overlaps(p))
}

func overlaps(p recurrence.Period) func(recurrence.Period) bool {
	return func(q recurrence.Period) bool { return p.Start.Before(q.End) && q.Start.Before(p.End) }
}

func startsAt(t time.Time) func(recurrence.Period) bool {
	return func(p recurrence.Period) bool { return p.Start.Equal(t) }
}

// skip takes a period off the air, and forgets the skipped periods that can no longer match.
func (c *calendar) skip(p recurrence.Period, now time.Time) {
	c.Skipped = slices.DeleteFunc(slices.Clone(c.Skipped), func(old recurrence.Period) bool {
		return now.Sub(old.End) > maxLength
	})
	c.Skipped = append(c.Skipped, p)
}

// unskip undoes skip for p. An entry of c.Skipped may overlap other periods besides p. Deleting the
// entry would put those back on the air too, so they are skipped again one by one.
func (c *calendar) unskip(p recurrence.Period, now time.Time) {
	others := slices.DeleteFunc(c.skippedPeriods(now), startsAt(p.Start))
	c.Skipped = slices.DeleteFunc(slices.Clone(c.Skipped), overlaps(p))
	if p.Contains(c.Ended) {
		c.Ended = time.Time{}
	}
	for _, other := range others {
		if !c.isSkipped(other) {
			c.skip(other, now)
		}
	}
}

// view is a calendar at one moment.
type view struct {
	calendar
	stored    string // the JSON in the replicated state
	unsaved   change // an edit that this node could not store yet; calendar includes it
	now       time.Time
	confirmed bool                // now can be trusted
	coming    []recurrence.Period // the current and the next periods that are not skipped
	// manualIsOld is set if calendar.Manual dates from before the node started.
	manualIsOld bool
	endedBreak  string            // the session that has ended during a break, or ""
	waiting     []recurrence.Rule // those of Times that wait for review
	mustSave    bool              // applyEnds has made a change that a later view could not repeat
}

// current returns the period for which the stream is on the air.
func (v *view) current() (recurrence.Period, bool) {
	// A manual period from before the node started counts only if the clock is confirmed and no rule
	// waits for review. A board boots with the time at which it was switched off, which may be within
	// an old period. A restored backup may have been made within one too.
	trustsOldManual := v.confirmed && len(v.waiting) == 0
	trustsManual := !v.manualIsOld || trustsOldManual
	manual := v.manualPeriod()
	if trustsManual && manual.Contains(v.now) {
		return manual, true
	}
	if v.confirmed && len(v.coming) > 0 && v.coming[0].Contains(v.now) && !v.awaitsReview(v.coming[0]) {
		return v.coming[0], true
	}
	return recurrence.Period{}, false
}

// awaitsReview reports whether a scheduled period comes from a rule that waits for review.
func (v *view) awaitsReview(p recurrence.Period) bool {
	if len(v.waiting) == 0 {
		return false
	}
	unreviewed := calendar{StreamCalendar: StreamCalendar{TimeZone: v.TimeZone, Times: v.waiting}}
	return slices.ContainsFunc(unreviewed.periods(p.Start, p.End, 1, notSkipped), overlaps(p))
}

// manualPeriod returns v.Manual, lengthened to the end of the first scheduled period that it overlaps.
// A broadcast that began early would otherwise be ended in the middle of that period.
func (v *view) manualPeriod() recurrence.Period {
	manual := v.Manual
	if !v.confirmed || !slices.ContainsFunc(v.coming, overlaps(manual)) {
		return manual
	}
	first := v.periods(manual.Start, manual.End, 1, notSkipped)
	if len(first) > 0 && first[0].End.After(manual.End) {
		manual.End = first[0].End
	}
	return manual
}

// next returns the first period that has yet to start.
func (v *view) next() (recurrence.Period, bool) {
	for _, p := range v.coming {
		if p.Start.After(v.now) {
			return p, true
		}
	}
	return recurrence.Period{}, false
}

// isDueWithin reports whether a period has started or starts within d.
func (v *view) isDueWithin(d time.Duration) bool {
	return len(v.coming) > 0 && v.coming[0].Start.Sub(v.now) <= d
}

// goLive puts the stream on the air for manualLength. Shortly before a scheduled period, the broadcast
// lasts until that period's end instead. Within a skipped period, it ends with that period if that is
// sooner.
func (v *view) goLive() {
	if _, onAir := v.current(); onAir {
		return
	}
	v.EndPending = false
	// An earlier broadcast that ended during a break is marked as handled, so that Service.applyEnds
	// does not end the new one because of it.
	v.AppliedBreak = v.endedBreak
	v.Manual = recurrence.Period{Start: v.now, End: v.now.Add(manualLength)}
	// A removed calendar no longer appears to the user, so the broadcast gets the longest allowed
	// time.
	if v.isRemoved() {
		v.Manual.End = v.now.Add(maxRemaining)
	}
	if !v.confirmed {
		return // the scheduled periods cannot be compared with a time that may be wrong
	}
	skipped := v.periods(v.now, v.now, 1, onlySkipped)
	if len(skipped) > 0 && skipped[0].End.Before(v.Manual.End) {
		v.Manual.End = skipped[0].End
	} else if v.isDueWithin(manualLength) {
		v.Manual.End = v.coming[0].End
	}
}

// end keeps the stream off the air until its next start. On an unconfirmed clock the current period
// is unknown, so Service.applyEnds calls end again later.
func (v *view) end() {
	v.Manual = recurrence.Period{}
	v.EndPending = !v.confirmed
	if v.EndPending {
		return
	}
	if p, onAir := v.current(); onAir {
		v.skip(p, v.now)
		v.coming = v.coming[1:] // removes p, which is now skipped
	}
	v.Ended = v.now
}

// starts returns the start times to announce.
func (v *view) starts() []time.Time {
	starts := make([]time.Time, len(v.coming))
	for i, p := range v.coming {
		starts[i] = p.Start.UTC()
	}
	return starts
}

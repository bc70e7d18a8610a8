package uplink

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
)

// This file decides which video to send when the "line", the network path to another node, is too
// slow for all of it.
//
// A "flow" is one connection with live media, and a "quality" is one rendition on a flow, such as
// 360p. A flow's "lag" is how late its media is acknowledged, beyond the round trip and any allowed
// slack. If the lag keeps growing, the line's capacity is measured, and the qualities that do not
// fit are "withheld". A withheld quality starts "dropping" its video at the next keyframe, or
// sooner if it is far behind. A quality's "cost" is the rate that withholding it saves. Rates are
// in bytes per second.

// A flow is behind once it is behindLag late. Its line is too slow if the lag then grows by
// lagGrowth to at least slowLag, or stays above slowLag for stuckAfter. A quicker verdict would be
// wrong on a lossy line, where BBR can halve its rate and need three seconds to recover.
const (
	behindLag  = 500 * time.Millisecond
	lagGrowth  = 1500 * time.Millisecond
	slowLag    = 2500 * time.Millisecond
	stuckAfter = 8 * time.Second
	// measureSpan is the time over which the capacity is measured.
	measureSpan = 2 * time.Second
	// A pause of outageGap between acknowledgements restarts the measurement, up to maxOutages
	// times. Further pauses mean that single frames take that long.
	outageGap  = time.Second
	maxOutages = 2
	// usableShare is the part of the capacity that live media may fill. The rest is for catching up.
	usableShare = 0.9
	minCapacity = 16 << 10
)

// line is the path to one machine.
type line struct {
	mu       sync.Mutex // also guards the flows and their qualities
	flows    []*Flow
	rtt      recentMinimum
	capacity float64 // the rate of acknowledged data when the line was last full
	probe    probe
	pacer    pacer
}

// trend tracks a flow that is behind, to find out whether its lag grows.
type trend struct {
	since   time.Time     // when this measurement began; zero while the flow keeps up
	lag     time.Duration // the flow's lag at that time
	ackedAt time.Time     // the latest acknowledgement
	outages int           // how often a pause has restarted the measurement
}

// review withholds video if a flow's latest lag shows that the line is too slow.
func (l *line) review(f *Flow, lag time.Duration, now time.Time) {
	t := &f.trend
	if lag < behindLag || l.isDraining(now) {
		*t = trend{}
		return
	}
	// Every case except the default starts a new measurement, after the switch.
	switch {
	case t.since.IsZero(), lag < t.lag-behindLag: // the flow has just fallen behind, or is recovering
	case now.Sub(t.ackedAt) > outageGap && t.outages < maxOutages:
		// The pause in the acknowledgements was an outage, which would distort the measured rate.
		t.outages++
	case lag >= slowLag && now.After(f.excusedUntil) && l.failsToCatchUp(t, lag, now):
		// The line is too slow, and the flow is not exempt through Flow.Excuse. A line that cannot
		// keep up is full, so its recent rate is its capacity.
		l.limit(l.rate(measureSpan, now), now)
	default:
		t.ackedAt = now
		return
	}
	*t = trend{since: now, lag: lag, ackedAt: now, outages: t.outages}
}

// failsToCatchUp reports whether a flow has been behind for too long, or keeps falling behind.
func (l *line) failsToCatchUp(t *trend, lag time.Duration, now time.Time) bool {
	elapsed := now.Sub(t.since)
	if elapsed >= stuckAfter {
		return true
	}
	isGrowing := elapsed > measureSpan && lag >= t.lag+lagGrowth
	return isGrowing && !l.isSpeedingUp(now)
}

// rate returns the rate at which data was acknowledged in the given time before now.
func (l *line) rate(span time.Duration, now time.Time) (rate float64) {
	for _, f := range l.flows {
		bytes, _ := f.deliveredSince(now.Add(-span))
		rate += bytes / span.Seconds()
	}
	return rate
}

// isSpeedingUp reports whether congestion control is still finding the line's capacity, which shows
// in a recent rate more than 10% above the rate over the longer historySpan.
func (l *line) isSpeedingUp(now time.Time) bool {
	return l.rate(measureSpan, now) > 1.1*l.rate(historySpan, now)
}

// limit withholds the qualities that exceed a newly measured capacity, and schedules a probe to
// find out when they fit again. It does nothing unless that reduces what is being sent.
func (l *line) limit(capacity float64, now time.Time) {
	if chosen := l.choose(capacity, now); totalCost(chosen) < totalCost(l.sending(now)) {
		l.capacity = max(capacity, minCapacity)
		l.sendOnly(chosen, now)
		l.probe.postpone(now)
	}
}

// choose returns the qualities that fit in a capacity beside the audio: first each stream's lowest,
// and then the others from the best down.
func (l *line) choose(capacity float64, now time.Time) (chosen []*quality) {
	var lowest, others []*quality
	for _, q := range l.videos(now) {
		if slices.ContainsFunc(lowest, func(low *quality) bool { return low.flow.Stream == q.flow.Stream }) {
			others = slices.Insert(others, 0, q) // the videos come cheapest first, so this puts the best first
		} else {
			lowest = append(lowest, q)
		}
	}
	room := usableShare*capacity - l.audioRate(now)
	for _, q := range append(lowest, others...) {
		if q.cost() <= room {
			chosen, room = append(chosen, q), room-q.cost()
		}
	}
	// Callers compare totalCost of this list and another. The same order makes equal sets round to
	// the same floating-point sum.
	slices.SortStableFunc(chosen, byCost)
	return chosen
}

func (l *line) sendOnly(chosen []*quality, now time.Time) {
	for _, q := range l.videos(now) {
		q.withheld = !slices.Contains(chosen, q)
	}
}

// videos returns the qualities that have video, cheapest first.
func (l *line) videos(now time.Time) (all []*quality) {
	for _, f := range l.flows {
		for _, q := range f.qualities {
			if q.isActive(now) {
				all = append(all, q)
			}
		}
	}
	slices.SortStableFunc(all, byCost)
	return all
}

// sending returns the videos that are not withheld.
func (l *line) sending(now time.Time) []*quality {
	return slices.DeleteFunc(l.videos(now), isWithheld)
}

func byCost(a, b *quality) int   { return cmp.Compare(a.cost(), b.cost()) }
func isWithheld(q *quality) bool { return q.withheld }

func totalCost(qualities []*quality) (sum float64) {
	for _, q := range qualities {
		sum += q.cost()
	}
	return sum
}

// audioRate returns the rate of the main renditions' audio, which is never withheld. A flow's first
// quality is the one for its Rendition.
func (l *line) audioRate(now time.Time) (sum float64) {
	for _, f := range l.flows {
		if f.Rendition == media.Main && now.Sub(f.mediaAt) < idleTimeout {
			sum += f.qualities[0].audio.rate()
		}
	}
	return sum
}

func (l *line) isLimited(now time.Time) bool { return slices.ContainsFunc(l.videos(now), isWithheld) }

// isDraining reports whether withheld video still occupies the line, because a quality has not
// started dropping yet, or has unacknowledged video. Until that video has left, the effect of
// withholding it cannot be judged.
func (l *line) isDraining(now time.Time) bool {
	return slices.ContainsFunc(l.videos(now), func(q *quality) bool {
		return q.withheld && (!q.dropping || slices.ContainsFunc(q.flow.unacked, func(w write) bool { return w.video == q }))
	})
}

// isUrgent reports whether a flow carries only audio, or only the lowest of several qualities.
func (l *line) isUrgent(f *Flow, now time.Time) bool {
	videos := slices.DeleteFunc(l.videos(now), func(q *quality) bool { return q.dropping || q.flow.Stream != f.Stream })
	// Leave out the stream's lowest quality. The flow is urgent if it carries none of the rest.
	if len(videos) > 1 {
		videos = videos[1:]
	}
	return !slices.ContainsFunc(videos, func(q *quality) bool { return q.flow == f })
}

// recentMinimum is the least value of the last 30 to 60 s, so that it follows a change of route.
type recentMinimum struct {
	current, previous time.Duration
	since             time.Time
}

func (m *recentMinimum) add(d time.Duration, now time.Time) {
	switch {
	case m.since.IsZero():
		*m = recentMinimum{current: d, previous: d, since: now}
	case now.Sub(m.since) > 30*time.Second:
		*m = recentMinimum{current: d, previous: m.current, since: now}
	default:
		m.current = min(m.current, d)
	}
}

func (m *recentMinimum) least() time.Duration { return min(m.current, m.previous) }

package vitals

import (
	"slices"
	"time"
)

const (
	// sampled is the number of frame intervals from which the usual one is computed, about a
	// second's worth.
	sampled = 32
	// fewest is the minimum number of intervals for that.
	fewest = 8
	// longDistance is the keyframe interval above which the cutter starts segments without a
	// keyframe, plus a tolerance for timestamps rounded to milliseconds.
	longDistance = 2500*time.Millisecond + 20*time.Millisecond
	// distanceSpan is the number of seconds for which a keyframe interval stays relevant.
	distanceSpan = 120
)

// pictures measures the intervals between video frames and between keyframes, in media time.
type pictures struct {
	timescale int64
	follows   bool  // the run has a previous frame
	dts       int64 // its decode time

	distances [256]uint32 // ring of frame intervals, in ticks
	count     int         // intervals so far
	fresh     int         // intervals in the open second
	usual     uint32      // 0 if not yet known

	since   int64 // media time since the last keyframe, in ticks
	longest int64 // the maximum of since in the open second
	keyed   bool  // the run has had a keyframe, so the next interval is valid
	begun   bool  // a frame has arrived since the encoder connected
	keys    [6]distance
	last    time.Duration // the last keyframe interval
}

// distance is a keyframe interval and the second in which it ended.
type distance struct {
	length time.Duration
	at     int64
}

// begin starts a run, whose timestamps are unrelated to the previous run's.
func (p *pictures) begin(timescale uint32) {
	p.follows, p.keyed = false, false
	p.timescale = int64(timescale)
}

// add records a frame that arrived in the second at.
func (p *pictures) add(dts int64, independent bool, at int64) {
	if p.follows {
		d := dts - p.dts
		p.distances[p.count%len(p.distances)] = uint32(min(max(d, 0), 1<<32-1))
		p.count++
		p.fresh = min(p.fresh+1, len(p.distances))
		p.since += d
	}
	p.follows, p.dts = true, dts
	if !p.begun && !independent {
		// Package normalize has already waited this long for a keyframe.
		p.since = int64(noKeyFor/time.Second) * p.timescale
	}
	p.begun = true
	if !independent {
		p.longest = max(p.longest, p.since)
		return
	}
	if p.keyed {
		p.last = p.time(p.since)
		copy(p.keys[1:], p.keys[:])
		p.keys[0] = distance{p.last, at}
	}
	p.keyed, p.since = true, 0
}

// close counts the second's missing and irregular frames in s. It reports whether the frame rate
// has changed, in which case the recent counts are wrong.
func (p *pictures) close(s *second) (changed bool) {
	p.longest = p.since
	fresh := p.fresh
	p.fresh = 0
	if p.count < fewest {
		return false
	}
	before := int64(p.usual)
	p.usual = p.median()
	usual := int64(p.usual)
	changed = before > 0 && (usual > before*5/4 || usual < before*3/4) && p.steady()
	for i := range fresh {
		d := p.distance(i)
		if p.regular(d) {
			continue
		}
		add(&s.irregular, 1)
		times := (d + usual/2) / usual
		if off, room := d-times*usual, max(usual/4, p.room()); times >= 2 && off <= room && off >= -room {
			add(&s.missing, int(min(times-1, 1<<16)))
		} else {
			add(&s.odd, 1)
		}
	}
	return changed
}

// distance returns the ith most recent frame interval, starting at 0.
func (p *pictures) distance(i int) int64 {
	return int64(p.distances[(p.count-1-i)%len(p.distances)])
}

func (p *pictures) median() uint32 {
	var sorted [sampled]uint32
	known := min(p.count, sampled)
	for i := range known {
		sorted[i] = uint32(p.distance(i))
	}
	slices.Sort(sorted[:known])
	return max(sorted[known/2], 1)
}

// room returns the tolerance around the usual interval. Rounding to milliseconds causes up to 1 ms
// of jitter, and encoders that timestamp frames on arrival cause more.
func (p *pictures) room() int64 { return max(int64(p.usual)/5, p.timescale/400) }

func (p *pictures) regular(d int64) bool {
	off := d - int64(p.usual)
	return off <= p.room() && off >= -p.room()
}

// steady reports whether nearly all recent intervals match the usual one.
func (p *pictures) steady() bool {
	known, n := min(p.count, sampled/2), 0
	for i := range known {
		if p.regular(p.distance(i)) {
			n++
		}
	}
	return n*8 >= known*7
}

// gap estimates the number of frames lost in a gap of length d between two runs.
func (p *pictures) gap(d time.Duration) int {
	if p.usual == 0 || p.timescale == 0 {
		return 0
	}
	return int(min(max(int64(d.Seconds()*float64(p.timescale))/int64(p.usual)-1, 0), 1<<16))
}

// rate returns the recent average frame rate, or 0 if it is unknown.
func (p *pictures) rate() float64 {
	known := min(p.count, 2*sampled)
	var sum int64
	for i := range known {
		sum += p.distance(i)
	}
	if known < fewest || sum == 0 {
		return 0
	}
	return float64(known) * float64(p.timescale) / float64(sum)
}

// interval returns the last keyframe interval, or the time since the last keyframe if that is
// longer.
func (p *pictures) interval() time.Duration { return max(p.last, p.time(p.since)) }

// long returns the mean of the recent keyframe intervals that were too long, or 0 if there were
// fewer than two.
func (p *pictures) long(now int64) time.Duration {
	var n, sum time.Duration
	for _, k := range p.keys {
		if k.length > longDistance && now-k.at < distanceSpan {
			n, sum = n+1, sum+k.length
		}
	}
	if n < 2 {
		return 0
	}
	return sum / n
}

func (p *pictures) time(ticks int64) time.Duration {
	if p.timescale == 0 {
		return 0
	}
	return time.Duration(ticks/p.timescale)*time.Second + time.Duration(ticks%p.timescale*int64(time.Second)/p.timescale)
}

package mixer

import (
	"context"
	"slices"
	"time"

	"shoal/internal/event/languages"
	"shoal/internal/media"
)

const (
	// A segment waits for maxWait for an interpreter who was sending until then, because a line or a
	// node may only have paused. Otherwise it waits for minWait, in case one has just begun.
	minWait = 3 * time.Second
	maxWait = 45 * time.Second
	// prepareDelay is how long a segment waits before its original is converted, in case it is needed.
	// A flush has no time to convert everything that has waited.
	prepareDelay = time.Second
)

// advance mixes the parent's segments into a track, up to the first one that has to wait.
func (m *Mixer) advance(ctx context.Context, t *track, now instant) {
	for _, r := range m.parent.runs {
		for _, s := range r.segments {
			if t.hasPassed(s.Segment) {
				continue
			}
			if !r.isFinal(s.Segment) || s.Complete && !m.mixSegment(ctx, t, r, s, now) {
				return
			}
			t.mixed = s.Segment
		}
	}
}

// mixSegment mixes one of the parent's complete segments. It returns false if that has to wait.
func (m *Mixer) mixSegment(ctx context.Context, t *track, r *run, s segment, now instant) bool {
	isFlushing, isOverdue := m.flushState(s.Number, now)
	waited := now.uptime - s.arrivedAt
	original := func() (frames, bool, error) {
		if !r.hasAudio(s.Segment) {
			return nil, true, nil
		}
		return r.opus(ctx, m.opts.Sandbox, s.Start-margin, endOf(s.Segment)+margin, now)
	}
	wait := func() bool {
		if isFlushing || waited >= prepareDelay {
			_, _, _ = original() // the results are collected again if they are needed
		}
		return false
	}

	placement, isPlaced := r.placement()
	if !isPlaced {
		placement = &r.clock
	}
	zero := placement.zeroAt(s.Start)
	// An estimate is never too early, so this needs no placement.
	if zero.Add(endOf(s.Segment)).Before(t.since) {
		return true
	}
	if !isPlaced && !isOverdue && waited < maxWait {
		return wait()
	}
	needed := period{from: zero.Add(s.Start - maxLag - margin), until: zero.Add(endOf(s.Segment) + margin)}
	t.interpreter.forgetBefore(needed.from)
	if s.Unrecorded {
		if !s.Init.IsLocal { // this node may not know of the talk, or may play it with a safety delay
			m.withheld.add(period{from: zero.Add(s.Start), until: needed.until.Add(languages.InterpreterLag)})
		}
		m.publish(t.id, t.mix(s.Segment, nil, nil), nil)
		return true
	}
	if !isOverdue && now.uptime < t.interpreter.deadline(s.arrivedAt) && !m.hasArrived(&t.interpreter, needed) {
		return wait()
	}
	interpreter, isReady := m.interpreterFrames(ctx, t, zero, needed, now)
	if !isReady && !isOverdue {
		return wait()
	}
	var filler frames
	var originalErr error
	if t.lacksInterpreter(s.Segment, interpreter) {
		filler, isReady, originalErr = original()
		hasLookahead := r.next != nil || r.end >= endOf(s.Segment)+r.lookahead()
		awaitsLookahead := !hasLookahead && !isFlushing && waited < minWait
		if awaitsLookahead || !isReady && !isOverdue {
			return false
		}
	}
	m.publish(t.id, t.mix(s.Segment, interpreter, filler), originalErr)
	return true
}

// deadline returns the uptime until which a segment that arrived at the given one waits for the source.
func (s *source) deadline(arrivedAt time.Duration) time.Duration {
	newest := s.newest()
	if newest == nil {
		return arrivedAt + minWait
	}
	return max(arrivedAt+minWait, min(arrivedAt, newest.advancedAt)+maxWait)
}

// hasArrived reports whether a period of an interpreter's audio is on this node and placed. It
// requests what is only on other nodes.
func (m *Mixer) hasArrived(s *source, p period) bool {
	newest := s.newest()
	if newest == nil || !newest.clock.isSettled() {
		return false
	}
	for _, r := range s.runs {
		placement, isPlaced := r.placement()
		for _, candidate := range r.segments {
			if isPlaced && candidate.Absent() && placement.timeOf(candidate.Start).Before(p.until) {
				m.request(candidate.Segment)
				return false
			}
		}
	}
	return !newest.clock.timeOf(newest.clock.confirmed - newest.lookahead() + margin).Before(p.until)
}

// forgetBefore drops the audio from before a time.
func (s *source) forgetBefore(t time.Time) {
	for _, r := range s.runs {
		if placement, isPlaced := r.placement(); isPlaced {
			r.forget(func(old *media.Segment) bool { return placement.timeOf(endOf(old)).Before(t) })
		}
	}
}

// interpreterFrames returns the interpreter's packets in a period, with start times that count from
// zero. It leaves out those that must not be recorded. If ffmpeg fails, the interpreter is not
// recorded, which the health check reports.
func (m *Mixer) interpreterFrames(ctx context.Context, t *track, zero time.Time, p period, now instant) (all frames, isReady bool) {
	isReady = true
	for _, r := range t.interpreter.runs {
		placement, isPlaced := r.placement()
		if !isPlaced || len(r.segments) == 0 {
			continue
		}
		// The bounds are wide enough for the media on both sides of a pause.
		from, to := p.from.Sub(placement.zero), p.until.Sub(placement.zeroAt(r.segments[0].Start))
		if to < r.segments[0].Start || from > r.end {
			continue
		}
		packets, isConverted, _ := r.opus(ctx, m.opts.Sandbox, from, to, now)
		isReady = isReady && isConverted
		for i := range packets {
			packets[i].start = placement.timeOf(packets[i].timestamp).Sub(zero)
		}
		all = append(all, packets...)
	}
	return slices.DeleteFunc(all, func(f frame) bool {
		at := zero.Add(f.start)
		return !p.contains(at) || at.Before(t.since) || m.withheld.contains(at)
	}), isReady
}

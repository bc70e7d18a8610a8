package mixer

import (
	"context"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
)

const (
	// idleTimeout is how long ffmpeg keeps running although nobody needs its packets.
	idleTimeout = 5 * time.Second
	retryDelay  = 30 * time.Second
)

// converter runs ffmpeg for as long as a run's audio is needed, unless it is Opus already.
type converter struct {
	conversion *conversion   // may be nil
	neededAt   time.Duration // an uptime
	err        error         // why the latest conversion failed
	failedAt   time.Duration
}

// hasAudio reports whether a segment's audio is on this node and may be used. An interpreter's
// Unrecorded flags are ignored, because they cover its own whole segments, which reach into the talk before.
func (r *run) hasAudio(s *media.Segment) bool {
	isRefused := s.Unrecorded && r.isParent
	return !isRefused && !s.Absent()
}

// opus returns the packets that start between two of the run's media times. isReady is false while
// ffmpeg has yet to produce some. After an error, isReady is true, so that the caller continues without them.
func (r *run) opus(ctx context.Context, box *sandbox.Sandbox, from, to time.Duration, now instant) (all frames, isReady bool, err error) {
	switch audio := r.init.Track(media.Audio); {
	case audio == nil:
		return nil, true, nil
	case isOpus(audio):
		all, isReady = r.copiedFrames(from, to), true
	default:
		all, isReady, err = r.convertedFrames(ctx, box, from, to, now)
	}
	for i := range all {
		all[i].run, all[i].timestamp = r, all[i].start
	}
	return all, isReady, err
}

func (r *run) copiedFrames(from, to time.Duration) (all frames) {
	for _, s := range r.segments {
		if s.Start > to+margin || endOf(s.Segment) < from-margin || !r.hasAudio(s.Segment) {
			continue
		}
		for _, p := range s.Parts {
			for _, c := range p.Chunks {
				all = appendFrames(all, c, from, to)
			}
		}
	}
	return all
}

func (r *run) convertedFrames(ctx context.Context, box *sandbox.Sandbox, from, to time.Duration, now instant) (frames, bool, error) {
	r.neededAt = now.uptime
	first := r.stretchAt(from + margin)
	if first == nil {
		return nil, true, nil
	}
	// A conversion cannot cross missing audio, so another one starts after it.
	if r.conversion != nil && r.conversion.segment < first.Number {
		r.stopConversion()
	}
	if r.conversion == nil && r.err != nil && now.uptime-r.failedAt < retryDelay {
		return nil, true, r.err
	}
	if r.conversion == nil {
		r.conversion, r.err = startConversion(ctx, box, first, now)
	}
	if r.err == nil {
		r.conversion.feed(r)
		var isReady bool
		isReady, r.err = r.conversion.hasReached(to, now)
		if r.err == nil {
			return r.conversion.framesBetween(from, to), isReady, nil
		}
	}
	r.stopConversion()
	r.failedAt = now.uptime
	return nil, true, r.err
}

// stretchAt returns the first segment of the gapless audio at a media time. Without any, it returns
// that of the nearest earlier audio, or else later audio, or nil.
func (r *run) stretchAt(t time.Duration) (first *media.Segment) {
	var next uint64
	for _, s := range r.segments {
		if !r.hasAudio(s.Segment) {
			continue
		}
		if first == nil || s.Number != next && s.Start <= t {
			first = s.Segment
		}
		next = s.Number + 1
	}
	return first
}

func (r *run) maintainConversion(now instant) {
	if r.conversion == nil {
		return
	}
	if len(r.segments) == 0 || now.uptime-r.neededAt > idleTimeout {
		r.stopConversion()
		return
	}
	r.conversion.feed(r)
	r.conversion.forgetBefore(r.segments[0].Start - margin)
}

func (r *run) stopConversion() {
	if r.conversion != nil {
		r.conversion.stop()
		r.conversion = nil
	}
}

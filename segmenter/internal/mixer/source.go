package mixer

import (
	"context"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
)

const (
	// maxArrivals is the number of parts from which a run's timing is measured. That is about 10 s.
	maxArrivals = 50
	// maxRuns is the number of a stream's latest runs that are remembered.
	maxRuns = 8
)

// source measures when a stream's media arrives on this node.
type source struct {
	runs       []*run // oldest first
	stream     *live.Stream
	window     *live.Window // as of the latest observe
	advancedAt time.Time    // when new media last arrived
}

// run is the media that shares one Init, and so has one clock.
type run struct {
	init   *media.Init
	window *live.Window  // the latest one that has its segments
	edge   time.Duration // the media time at which its latest part ends
	// zeros holds estimates of the wall-clock time at which media time 0 would have arrived. Each is
	// a recent part's arrival time minus the media time of its end.
	zeros []time.Time

	// conversion is set for an interpreter's run that is not Opus.
	conversion          *conversion
	conversionStartedAt time.Time
}

func isSameRun(a, b *media.Init) bool {
	return a.Live == b.Live && a.Epoch == b.Epoch && a.Index == b.Index
}

func (r *run) isTimed() bool { return len(r.zeros) > 0 }

// zero returns when media time 0 would have arrived. Networks and polls only add delay, so the
// earliest estimate is the best. Forgetting old ones follows the drift of the source's clock.
func (r *run) zero() time.Time { return slices.MinFunc(r.zeros, time.Time.Compare) }

// observe notes what has arrived since the last call. The stream may be nil, or another one than before.
func (s *source) observe(stream *live.Stream, now time.Time) {
	if stream != s.stream {
		s.stream, s.window = stream, nil
	}
	if stream == nil {
		return
	}
	previous, w := s.window, stream.Window(media.Main)
	if w == nil || w == previous {
		return
	}
	s.window = w
	last := w.Last()
	if previous != nil {
		// A new run may have begun. The previous run's last part is then only in the new window, so
		// give it that window, provided that its last segment is still there.
		if r := s.runOf(previous.Last().Init); r != nil && w.Segment(previous.Last().Number) != nil {
			r.window = w
		}
	}
	r := s.runOf(last.Init)
	if r == nil {
		r = &run{init: last.Init}
		if len(s.runs) == maxRuns {
			s.runs[0].stop()
			s.runs = s.runs[1:]
		}
		s.runs = append(s.runs, r)
	}
	edge := last.Start + last.Duration
	// The first window of a stream may be arbitrarily old, so it shows no arrival.
	if previous != nil && edge > r.edge {
		excess := max(0, len(r.zeros)+1-maxArrivals)
		r.zeros = append(r.zeros[excess:], now.Add(-edge))
		s.advancedAt = now
	}
	r.window, r.edge = w, edge
}

// convert runs ffmpeg for as long as an interpreter sends a codec other than Opus. If ffmpeg fails,
// that interpreter is not recorded, which the health check reports.
func (s *source) convert(ctx context.Context, box *sandbox.Sandbox, now time.Time) {
	for i, r := range s.runs {
		audio := r.init.Track(media.Audio)
		if audio == nil || isOpus(audio) || !r.isTimed() {
			continue
		}
		// The run is over if no media has arrived for stallTimeout.
		lastArrival := r.zero().Add(r.edge)
		isOver := now.Sub(lastArrival) > stallTimeout
		if isOver {
			r.stop()
			continue
		}
		// Start ffmpeg only for the newest run, and at most once per stallTimeout.
		isStopped := r.conversion == nil || r.conversion.hasExited()
		if isStopped && i == len(s.runs)-1 && now.Sub(r.conversionStartedAt) > stallTimeout {
			r.conversionStartedAt = now
			r.conversion, _ = startConversion(ctx, box, r.window.Last())
		}
		if r.conversion != nil {
			r.conversion.feed(r.window)
		}
	}
}

func (r *run) stop() {
	if r.conversion != nil {
		r.conversion.stop()
	}
}

func (s *source) stop() {
	for _, r := range s.runs {
		r.stop()
	}
}

// opusEnd returns the media time up to which the run is available as Opus.
func (r *run) opusEnd() time.Duration {
	if r.conversion != nil {
		return r.conversion.convertedEnd()
	}
	return r.edge
}

// framesBetween returns the Opus packets that start between two of the run's media times.
func (r *run) framesBetween(from, to time.Duration) frames {
	if r.conversion != nil {
		return r.conversion.framesBetween(from, to)
	}
	return opusFrames(r.window, r.init, from, to)
}

func (s *source) runOf(init *media.Init) *run {
	for _, r := range s.runs {
		if isSameRun(r.init, init) {
			return r
		}
	}
	return nil
}

// isAwaited reports whether mixing should wait for more of this source's media. end is the wall-clock
// time up to which the media is needed.
func (s *source) isAwaited(end, now time.Time) bool {
	if n := len(s.runs); n > 0 && s.runs[n-1].isTimed() {
		newest := s.runs[n-1]
		availableUntil := newest.zero().Add(newest.opusEnd())
		if availableUntil.After(end.Add(2 * maxDrift)) {
			return false // the media is here, with a margin for drift
		}
	}
	wait := minWait
	if now.Sub(s.advancedAt) < maxWait {
		wait = maxWait // an interpreter has been sending lately
	}
	return now.Sub(end) < wait
}

// framesBetween returns the Opus packets that were due to arrive between zero+from and zero+to.
// Their start times also count from zero.
func (s *source) framesBetween(zero time.Time, from, to time.Duration) (all frames) {
	for _, r := range s.runs {
		if !r.isTimed() {
			continue
		}
		shift := r.zero().Sub(zero)
		for _, f := range r.framesBetween(from-shift, to-shift) {
			f.start += shift
			// Where two runs overlap, the later one wins, because the earlier one ends with padding.
			for len(all) > 0 && all[len(all)-1].start >= f.start {
				all = all[:len(all)-1]
			}
			all = append(all, f)
		}
	}
	return all
}

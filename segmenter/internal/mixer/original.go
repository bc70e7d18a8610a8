package mixer

import (
	"context"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
)

// original supplies the untranslated audio of the stream (the mixer's parent) as Opus. It runs
// ffmpeg only while that audio needs converting.
type original struct {
	sandbox    *sandbox.Sandbox
	conversion *conversion // may be nil
	err        error       // why the latest conversion failed
	failedAt   time.Time
}

// framesOf returns the packets around a segment. isReady is false while ffmpeg has yet to produce
// them. After an error, isReady is true and there are no packets, so that the caller continues with
// silence.
func (o *original) framesOf(ctx context.Context, w *live.Window, s *media.Segment, now time.Time) (_ frames, isReady bool, _ error) {
	from, to := s.Start-margin, s.Start+s.Duration+margin
	audio := s.Init.Track(media.Audio)
	if audio == nil || isOpus(audio) {
		o.stop()
		return opusFrames(withoutUnrecorded(w), s.Init, from, to), true, nil
	}
	// A conversion cannot continue across a discontinuity in the stream.
	if o.conversion != nil && !isSameRun(o.conversion.init, s.Init) {
		o.stop()
	}
	if o.conversion == nil && o.err != nil && now.Sub(o.failedAt) < retryDelay {
		return nil, true, o.err // it is too early for another attempt
	}
	if o.conversion == nil {
		o.conversion, o.err = startConversion(ctx, o.sandbox, s)
	}
	if o.err == nil {
		o.feed(w)
		isReady, o.err = o.conversion.hasReached(to, now)
		if o.err == nil {
			return o.conversion.framesBetween(from, to), isReady, nil
		}
	}
	// The conversion could not be started, or has failed.
	o.stop()
	o.failedAt = now
	return nil, true, o.err
}

// hasLookahead reports whether enough media follows a segment for ffmpeg to release that segment's
// last packets. Without it, the original would have a short gap at the end of the segment.
func hasLookahead(w *live.Window, s *media.Segment) bool {
	next := w.Segment(s.Number + 1)
	return next != nil && (next.Complete || next.Duration >= margin+maxHeldBack)
}

// feed passes new audio to a running conversion.
func (o *original) feed(w *live.Window) {
	if o.conversion != nil {
		o.conversion.feed(withoutUnrecorded(w))
	}
}

// withoutUnrecorded returns a window of the segments that may be recorded. It may be empty.
func withoutUnrecorded(w *live.Window) *live.Window {
	segments := slices.DeleteFunc(slices.Clone(w.Retained()), func(s *media.Segment) bool { return s.Unrecorded })
	return &live.Window{Segments: segments}
}

func (o *original) stop() {
	if o.conversion != nil {
		o.conversion.stop()
		o.conversion = nil
	}
}

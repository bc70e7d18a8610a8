// Package deadair detects streams that have no source, or whose source sends only silence.
//
// Audio is not decoded continuously. A working stream costs one short sample every 30 seconds, and
// more audio is decoded only if that sample is silent. MP3 that is clearly loud is not decoded
// at all.
package deadair

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
)

const (
	checkInterval     = time.Second
	maxSampleInterval = 30 * time.Second
	notifyTimeout     = 5 * time.Second
	notifyRetryDelay  = 30 * time.Second
)

// Reason is the kind of dead air. It is a metric label.
type Reason string

// The reasons.
const (
	NoSource Reason = "no_source"
	Silence  Reason = "silence"
)

// Stream is the current state of a monitored stream.
type Stream struct {
	ID        media.LiveID
	Threshold time.Duration // how long dead air must last to be reported
	HasSource bool
	Window    *live.Window // of a rendition with audio; may be nil
}

// Options holds the dependencies of a Monitor.
type Options struct {
	// Streams lists the streams that this node monitors.
	Streams func(context.Context) ([]Stream, error)
	// Measure returns the audio level of the given segments, including the length of the silence at
	// their end. The segments share one init segment.
	Measure func(ctx context.Context, id media.RenditionID, segments []*media.Segment) (Level, error)
	// ExpectsSilence reports whether a stream's program has a break, or is between two talks.
	ExpectsSilence func(context.Context, media.LiveID) bool
	// Notify informs a stream's owner. It is retried if it fails.
	Notify func(context.Context, media.LiveID, Reason) error
	// OnSilence is called after each sample that finds a reportable silence. It may be nil.
	OnSilence func(ctx context.Context, id media.LiveID, length time.Duration)
	Log       *slog.Logger
	Metrics   prometheus.Registerer
}

// Level is the result of a measurement.
type Level struct {
	Audible         bool          // some of the audio is above the threshold
	TrailingSilence time.Duration // length of the silence at the end
}

// Monitor reports dead air.
type Monitor struct {
	Options
	active *prometheus.GaugeVec
	total  *prometheus.CounterVec
	states map[media.LiveID]*streamState

	reasons atomic.Pointer[map[media.LiveID]Reason]
}

// streamState is what a Monitor remembers about a stream between checks.
type streamState struct {
	absentSince time.Time     // zero while there is a source
	silentSince time.Time     // zero unless the last sample was silent
	silentFor   time.Duration // from silentSince to the last sample
	nextSample  time.Time
	reason      Reason    // the dead air that is being reported, or ""
	nextNotify  time.Time // zero once the owner has been notified
	failed      bool      // the last measurement failed
}

// New returns a Monitor.
func New(o Options) *Monitor {
	f := obs.Must(o.Metrics)
	m := &Monitor{
		Options: o, states: map[media.LiveID]*streamState{},
		active: f.GaugeVec("shoal_deadair_streams", "Streams that have dead air now, by reason: no_source or silence.", "reason"),
		total:  f.CounterVec("shoal_deadair_incidents_total", "Times that dead air was detected, by reason.", "reason"),
	}
	for _, r := range []Reason{NoSource, Silence} {
		// Create the series now, so that they are exported as 0 before the first incident.
		m.active.WithLabelValues(string(r))
		m.total.WithLabelValues(string(r))
	}
	return m
}

// Run monitors until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	for range retry.Every(ctx, checkInterval) {
		if streams, err := m.Streams(ctx); err == nil { // after an error, keep the previous result
			m.check(ctx, streams)
		}
	}
	return nil
}

// Active returns the streams that have dead air now. The caller must not modify the map.
func (m *Monitor) Active() map[media.LiveID]Reason {
	if reasons := m.reasons.Load(); reasons != nil {
		return *reasons
	}
	return nil
}

func (m *Monitor) check(ctx context.Context, streams []Stream) {
	states, counts := map[media.LiveID]*streamState{}, map[Reason]float64{}
	reasons := map[media.LiveID]Reason{}
	for _, s := range streams {
		st := m.states[s.ID]
		if st == nil {
			st = &streamState{}
		}
		states[s.ID] = st
		m.report(ctx, s.ID, st, m.diagnose(ctx, s, st))
		counts[st.reason]++
		if st.reason != "" {
			reasons[s.ID] = st.reason
		}
	}
	m.reasons.Store(&reasons)
	m.states = states
	for _, r := range []Reason{NoSource, Silence} {
		m.active.WithLabelValues(string(r)).Set(counts[r])
	}
}

// diagnose returns the reason for dead air, or "".
func (m *Monitor) diagnose(ctx context.Context, s Stream, st *streamState) Reason {
	now := time.Now()
	if !s.HasSource {
		if st.absentSince.IsZero() {
			st.absentSince = now
		}
		if now.Sub(st.absentSince) >= s.Threshold {
			return NoSource
		}
		return st.reason // until the threshold is reached, keep any earlier finding
	}
	st.absentSince = time.Time{}
	// The program is not read between two samples of a stream that has sound. During a break,
	// nextSample stays zero, so that no sample reaches back into it.
	mayBeSilent := !st.silentSince.IsZero() || !now.Before(st.nextSample)
	if mayBeSilent && m.ExpectsSilence(ctx, s.ID) {
		st.silentSince, st.silentFor, st.nextSample = time.Time{}, 0, time.Time{}
		return ""
	}
	m.sampleIfDue(ctx, s, st, now)
	// Only what has been measured counts: the audio may have returned since the last sample.
	if st.silentFor >= s.Threshold {
		return Silence
	}
	return ""
}

// sampleIfDue measures a stream's audio if its next sample is due, and calls OnSilence if it finds a
// reportable silence.
func (m *Monitor) sampleIfDue(ctx context.Context, s Stream, st *streamState, now time.Time) {
	interval := min(s.Threshold, maxSampleInterval)
	// The first sample is taken after one interval, when there is enough audio to measure.
	if st.nextSample.IsZero() {
		st.nextSample = now.Add(interval)
	}
	if now.Before(st.nextSample) {
		return
	}
	previous := *st
	st.nextSample = now.Add(interval)
	err := m.sample(ctx, s, st, now)
	if err != nil && !st.failed && ctx.Err() == nil {
		m.Log.Warn("cannot check stream for silence", "live", s.ID, "error", err)
		*st = previous // a busy machine can starve the decoder, so the sample is repeated once
	}
	st.failed = err != nil
	if st.silentFor >= s.Threshold && m.OnSilence != nil {
		m.OnSilence(ctx, s.ID, st.silentFor)
	}
}

// sample measures the newest segment. If that segment is silent, it measures all audio since the
// previous sample.
func (m *Monitor) sample(ctx context.Context, s Stream, st *streamState, now time.Time) error {
	silenceStart := st.silentSince
	st.silentSince, st.silentFor = time.Time{}, 0
	interval := min(s.Threshold, maxSampleInterval)
	// Loud MP3 is recognized without decoding. If there was any within the interval, the stream is
	// not silent, and the next sample is due one interval after that loud audio.
	if sinceLoud, ok := sinceLoudMP3(newestSegments(s.Window, interval)); ok && sinceLoud < interval {
		st.nextSample = now.Add(interval - sinceLoud)
		return nil
	}
	sincePrevious := interval + checkInterval
	if st.failed {
		sincePrevious += measureTimeout + checkInterval
	}
	var level Level
	// Measure the last second first, and the whole interval only if that second is entirely silent.
	for _, span := range []time.Duration{time.Second, sincePrevious} {
		segments := newestSegments(s.Window, span)
		if len(segments) == 0 {
			return nil
		}
		var err error
		if level, err = m.Measure(ctx, s.Window.Rendition, segments); err != nil {
			return err
		}
		if level.TrailingSilence == 0 {
			return nil
		}
		if level.Audible {
			break
		}
	}
	// The silence began within this sample, unless all of it is silent and so was the previous one.
	if level.Audible || silenceStart.IsZero() {
		silenceStart = now.Add(-level.TrailingSilence)
	}
	st.silentSince, st.silentFor = silenceStart, now.Sub(silenceStart)
	if remaining := s.Threshold - st.silentFor; remaining > 0 {
		st.nextSample = now.Add(min(remaining, maxSampleInterval))
	}
	return nil
}

// newestSegments returns the last complete segments that cover the given duration. It stops early
// at a change of init segment.
func newestSegments(w *live.Window, span time.Duration) (segments []*media.Segment) {
	if w == nil {
		return nil
	}
	for _, s := range slices.Backward(w.Retained()) {
		if !s.Complete || s.Size == 0 {
			continue
		}
		if span <= 0 || s.Absent() || len(segments) > 0 && s.Init != segments[0].Init {
			break
		}
		segments, span = append(segments, s), span-s.Duration
	}
	slices.Reverse(segments)
	return segments
}

// report logs a change in a stream's dead air and notifies the owner, retrying after a failure.
func (m *Monitor) report(ctx context.Context, id media.LiveID, st *streamState, reason Reason) {
	now := time.Now()
	switch {
	case reason == st.reason:
	case reason == "":
		m.Log.Info("dead air ended", "live", id)
		st.nextNotify = time.Time{}
	default:
		m.Log.Warn("dead air", "live", id, "reason", reason)
		m.total.WithLabelValues(string(reason)).Inc()
		st.nextNotify = now
	}
	st.reason = reason
	if st.nextNotify.IsZero() || now.Before(st.nextNotify) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	st.nextNotify = time.Time{}
	if err := m.Notify(ctx, id, reason); err != nil {
		m.Log.Warn("failed to send dead air notification; retrying", "live", id, "error", err)
		st.nextNotify = now.Add(notifyRetryDelay)
	}
}

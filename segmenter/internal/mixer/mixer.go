// Package mixer turns interpreters' audio into renditions of their "parent", the stream that they
// translate, for its recording.
//
// An interpreter's stream has its own clock, and may come from another node. Live players keep it as
// far from its live edge as the video is from its own, so what reaches a node together is heard
// together. A Mixer therefore aligns the streams by when their media arrives, and compares no clocks
// of different machines.
//
// For each of the parent's segments, it builds a segment of gapless Opus with the same number and
// times. An interpreter's packets are copied. Where there are none, it inserts the original audio, or
// else silence. ffmpeg converts what is not Opus. A break has no segments, and an unrecorded segment
// gets no media. After an unrecorded talk, the interpreters stay left out for interpreterLag. The
// Unrecorded flags of an interpreter's stream are ignored, because they cover its own whole segments,
// which reach into the talk before.
//
// A "run" is the media that shares one media.Init, and so has one clock. Its "zero" is the wall-clock
// time at which its media time 0 would have arrived here. The difference between two zeros converts
// one run's media times to another's.
//
// Two nodes would build different bytes, so only the parent's ingest node mixes.
package mixer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/sandbox"
)

const (
	// pollInterval does not divide a part's duration, so that some poll closely follows a part's arrival.
	pollInterval = 70 * time.Millisecond
	// planInterval is the interval at which the languages are looked up.
	planInterval = 500 * time.Millisecond

	// A segment waits for an interpreter's audio for maxWait, which covers the pauses that package
	// normalize fills. Without an interpreter, it waits for minWait, in case one has just begun.
	minWait = 700 * time.Millisecond
	maxWait = 3500 * time.Millisecond
	// At the end of a recording, the last segments are mixed from whatever is there after flushWait.
	// The recorder waits for them for at most flushTimeout.
	flushWait    = time.Second
	flushTimeout = 2 * time.Second
)

// Language is a language that is to be recorded.
type Language struct {
	Code, Name string
	Stream     *live.Stream // the audio that guests hear; nil while this node has none
}

// Options holds a Mixer's dependencies.
type Options struct {
	Parent *live.Stream
	// Languages returns what is to be recorded now. After an error, the previous result applies.
	Languages func(context.Context) ([]Language, error)
	// IsLocal reports whether this node ingests the parent.
	IsLocal func() bool
	// InUnrecordedTalk reports whether the parent is in a talk that must not be recorded. Such a talk
	// can continue during a break, when the parent has no media to show it.
	InUnrecordedTalk func() bool
	Sandbox          *sandbox.Sandbox
}

// Status describes the recording of a language.
type Status struct {
	// WrittenAt is when the latest segment reached the disk, and InterpretedAt when one with an
	// interpreter did.
	WrittenAt, InterpretedAt time.Time
	// OriginalErr is why the latest segment without an interpreter has silence instead of the original.
	OriginalErr error
	// WithheldUntil is when interpreters are recorded again after the latest unrecorded talk.
	WithheldUntil time.Time
}

// Mixer mixes the languages of one stream. It implements recorder.Languages, and is safe for
// concurrent use. When a long broadcast rolls over into a new recording, both recorders share the
// Mixer, so that the audio stays gapless.
type Mixer struct {
	opts Options

	// Owned by Run.
	parent    *source                      // measures when the parent's media arrives
	tracks    map[media.RenditionID]*track // one for each language
	original  *original                    // supplies the parent's own audio as Opus
	plannedAt time.Time
	isLocal   bool
	next      uint64 // the first of the parent's segments that has not been mixed
	withheld  withheldPeriod

	mu         sync.Mutex
	windows    map[media.RenditionID]*live.Window
	statuses   map[media.RenditionID]Status
	flushEnd   uint64    // the segments before this number are needed by flushBy
	flushBy    time.Time // when their wait for an interpreter or for ffmpeg ends
	sharedNext uint64    // a copy of next, for Flush on other goroutines
	isMixing   bool
}

// New returns a Mixer, which does nothing until Run.
func New(o Options) *Mixer {
	return &Mixer{
		opts:     o,
		parent:   &source{},
		tracks:   map[media.RenditionID]*track{},
		original: &original{sandbox: o.Sandbox},
		windows:  map[media.RenditionID]*live.Window{},
		statuses: map[media.RenditionID]Status{},
	}
}

// Run mixes until ctx ends.
func (m *Mixer) Run(ctx context.Context) {
	defer m.original.stop()
	defer m.setTracks(nil)
	// An unrecorded talk may have ended just before the Mixer began.
	if at := m.opts.Parent.LastUnrecorded(); !at.IsZero() {
		m.withheld.extend(at)
	}
	for {
		interval := planInterval
		if m.poll(ctx, time.Now()) {
			interval = pollInterval
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

// poll mixes the segments that are ready, and reports whether there is any language to mix.
func (m *Mixer) poll(ctx context.Context, now time.Time) (isMixing bool) {
	if now.Sub(m.plannedAt) >= planInterval {
		m.plan(ctx, now)
	}
	if m.opts.InUnrecordedTalk() {
		m.withheld.extend(now)
	}
	w := m.opts.Parent.Window(media.Main)
	if w != nil && len(m.tracks) > 0 {
		m.mixWindow(ctx, w, now)
	} else {
		m.original.stop()
	}
	// A node that has stopped ingesting the parent still mixes the segments that are left.
	isMixing = len(m.tracks) > 0 && (m.isLocal || m.hasSegmentsLeft(w))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sharedNext, m.isMixing = m.next, isMixing
	return isMixing
}

// hasSegmentsLeft reports whether the parent's window, which may be nil, has unmixed segments.
func (m *Mixer) hasSegmentsLeft(w *live.Window) bool { return w != nil && m.next <= w.Last().Number }

// plan looks up the languages, and adds and removes tracks to match. A language's recording gets no
// audio from before it was added, and none that was still unmixed when it was removed.
func (m *Mixer) plan(ctx context.Context, now time.Time) {
	m.plannedAt, m.isLocal = now, m.opts.IsLocal()
	if !m.isLocal {
		return // the tracks stay, because the broadcast's last segments may be pending
	}
	languages, err := m.opts.Languages(ctx)
	if err != nil {
		return
	}
	tracks := map[media.RenditionID]*track{}
	for _, l := range languages {
		id := recording.LanguageID(l.Code)
		t := m.tracks[id]
		if t == nil {
			t = &track{id: id, since: now}
		}
		t.language = l
		tracks[id] = t
	}
	if len(m.tracks) == 0 {
		m.parent = &source{} // its measurements are outdated
	}
	m.setTracks(tracks)
}

func (m *Mixer) setTracks(tracks map[media.RenditionID]*track) {
	for id, t := range m.tracks {
		if tracks[id] != t {
			t.interpreter.stop()
		}
	}
	m.tracks = tracks
}

func (m *Mixer) mixWindow(ctx context.Context, w *live.Window, now time.Time) {
	if m.isLocal {
		m.parent.observe(m.opts.Parent, now)
	}
	for _, t := range m.tracks {
		t.interpreter.observe(t.language.Stream, now)
		t.interpreter.convert(ctx, m.opts.Sandbox, now)
	}
	m.original.feed(w)
	for _, s := range w.Retained() {
		if s.Number < m.next {
			continue
		}
		if !s.Complete || !m.mixSegment(ctx, w, s, now) {
			return
		}
		m.next = s.Number + 1
	}
}

// mixSegment mixes one of the parent's complete segments. It returns false if that has to wait.
func (m *Mixer) mixSegment(ctx context.Context, w *live.Window, s *media.Segment, now time.Time) bool {
	run := m.parent.runOf(s.Init)
	if run == nil || !run.isTimed() {
		return true // the segment is from another node, or from before the first language was added
	}
	zero := run.zero()
	end := zero.Add(s.Start + s.Duration) // when the segment's end arrived
	m.mu.Lock()
	isFlushing := s.Number < m.flushEnd
	isOverdue := isFlushing && now.After(m.flushBy)
	m.mu.Unlock()
	var awaitsInterpreter, needsOriginal bool
	for _, t := range m.tracks {
		awaitsInterpreter = awaitsInterpreter || t.interpreter.isAwaited(end, now)
		// A flush has no time to wait for an interpreter first and for ffmpeg afterwards.
		if awaitsInterpreter && !isFlushing {
			return false
		}
		needsOriginal = needsOriginal || t.lacksInterpreter(s, t.interpreterFrames(s, zero, m.withheld))
	}
	needsOriginal = needsOriginal && !s.Unrecorded
	mayWait := !isFlushing && now.Sub(end) < maxWait
	if needsOriginal && mayWait && !hasLookahead(w, s) {
		return false
	}
	var original frames
	var originalErr error
	hasOriginal := true
	if needsOriginal {
		original, hasOriginal, originalErr = m.original.framesOf(ctx, w, s, now)
	} else {
		m.original.stop()
	}
	isComplete := hasOriginal && !awaitsInterpreter
	if !isComplete && !isOverdue {
		return false
	}
	for _, t := range m.tracks {
		// A language gets no segments from before it was added.
		if end.After(t.since) {
			mixed := t.mix(s, t.interpreterFrames(s, zero, m.withheld), original)
			m.publish(t.id, mixed, w.Retained()[0].Number, originalErr)
		}
	}
	return true
}

// publish adds a segment to a language's window, and drops those before the parent's oldest one.
func (m *Mixer) publish(id media.RenditionID, s *media.Segment, oldest uint64, originalErr error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var segments []*media.Segment
	// A window's segments must be consecutive, so it starts anew after a skipped one.
	if w := m.windows[id]; w != nil && w.Last().Number+1 == s.Number {
		segments = slices.DeleteFunc(slices.Clone(w.Segments), func(old *media.Segment) bool { return old.Number < oldest })
	}
	m.windows[id] = &live.Window{Rendition: id, Segments: append(segments, s)}
	status := m.statuses[id]
	status.WithheldUntil = m.withheld.until
	status.OriginalErr = nil
	if !s.Init.Interpretation.Interpreted {
		status.OriginalErr = originalErr
	}
	m.statuses[id] = status
}

// Windows implements recorder.Languages.
func (m *Mixer) Windows() []*live.Window {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.windows))
}

// Flush waits until the segments before number end are mixed, for at most flushTimeout. It
// implements recorder.Languages.
func (m *Mixer) Flush(end uint64) {
	m.mu.Lock()
	if end > m.flushEnd {
		m.flushEnd, m.flushBy = end, time.Now().Add(flushWait)
	}
	m.mu.Unlock()
	isPending := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.isMixing && m.sharedNext < end
	}
	deadline := time.Now().Add(flushTimeout)
	for isPending() && time.Now().Before(deadline) {
		time.Sleep(pollInterval / 2)
	}
}

// Written implements recorder.Languages.
func (m *Mixer) Written(id media.RenditionID, s *media.Segment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	status := m.statuses[id]
	status.WrittenAt = time.Now()
	if s.Init.Interpretation.Interpreted {
		status.InterpretedAt = status.WrittenAt
	}
	m.statuses[id] = status
}

// Status describes the recording of the language with the given tag.
func (m *Mixer) Status(code string) Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.statuses[recording.LanguageID(code)]
}

// Package mixer turns interpreters' audio into renditions of their "parent", the stream that they
// translate, for its recording.
//
// For each of the parent's segments, a Mixer builds a segment of gapless Opus with the same number and
// times. An interpreter's packets are copied. Where there are none, it inserts the original audio, or
// else silence. ffmpeg converts what is not Opus. A break has no segments, and an unrecorded segment
// gets no media.
//
// A "run" is the media that shares one media.Init. Each run has its own timestamps, and may come from
// another node. A clock anchors the run to this node's time while it arrives at a steady pace. From then
// on, its packets are placed by their timestamps, however late they arrive. The clocks of different
// machines are never compared.
//
// Two nodes build different bytes, so only the node that has ingested a segment records its languages.
// A standby mixes too, but keeps the result in memory in case that node is lost; see Mixer.Spares.
package mixer

import (
	"context"
	"maps"
	"math"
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
	// maxPollInterval is the longest time between two polls that is not a pause of this node.
	maxPollInterval = time.Second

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
	// Withheld returns the latest period in which the interpreters must not be recorded, or zero times.
	Withheld func() (from, until time.Time)
	// IngestNode returns the ID of the parent's ingest node.
	IngestNode func() string
	IsOnline   func(node string) bool
	// Fetch loads the absent parts of an interpreter's segment into its stream, if it can.
	Fetch   func(context.Context, *media.Segment)
	Sandbox *sandbox.Sandbox
}

// Status describes the recording of a language.
type Status struct {
	// WrittenAt is when the latest segment reached the disk, and InterpretedAt when one with an
	// interpreter did.
	WrittenAt, InterpretedAt time.Time
	// OriginalErr is why the latest segment without an interpreter has silence instead of the original.
	OriginalErr error
}

// Mixer mixes the languages of one stream. It implements recorder.Languages, and is safe for
// concurrent use. When a long broadcast rolls over into a new recording, both recorders share the
// Mixer, so that the audio stays gapless.
type Mixer struct {
	opts     Options
	requests chan *media.Segment // for Options.Fetch

	// Owned by Run.
	parent    source
	tracks    map[media.RenditionID]*track // one for each language
	plannedAt time.Time
	withheld  periods

	mu       sync.Mutex
	windows  map[media.RenditionID]*live.Window
	spares   []spareEpoch // oldest first
	statuses map[media.RenditionID]Status
	flushEnd uint64    // the segments before this number are needed by flushBy
	flushBy  time.Time // when their wait for an interpreter or for ffmpeg ends
	next     uint64    // the first segment that some track has yet to pass
	isIngest bool      // some of the parent's recent media was ingested here
}

// New returns a Mixer, which does nothing until Run.
func New(o Options) *Mixer {
	return &Mixer{
		opts:     o,
		requests: make(chan *media.Segment),
		windows:  map[media.RenditionID]*live.Window{},
		statuses: map[media.RenditionID]Status{},
	}
}

// Run mixes until ctx ends.
func (m *Mixer) Run(ctx context.Context) {
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() { m.fetch(ctx) })
	defer m.setTracks(nil)
	now := instant{wall: time.Now()}
	for {
		m.poll(ctx, now)
		interval := planInterval
		if len(m.tracks) > 0 {
			interval = pollInterval
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
		now = instant{wall: time.Now(), uptime: now.uptime + min(time.Since(now.wall), maxPollInterval)}
	}
}

func (m *Mixer) fetch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-m.requests:
			m.opts.Fetch(ctx, s)
		}
	}
}

// request starts to fetch a segment, unless a fetch is running. The next poll then repeats it.
func (m *Mixer) request(s *media.Segment) {
	select {
	case m.requests <- s:
	default:
	}
}

// poll mixes the segments that are ready.
func (m *Mixer) poll(ctx context.Context, now instant) {
	if now.wall.Sub(m.plannedAt) >= planInterval {
		m.plan(ctx, now.wall)
	}
	if len(m.tracks) > 0 {
		m.observe(now.uptime)
	}
	// This follows observe, so that it covers all the audio that has arrived.
	if from, until := m.opts.Withheld(); !until.IsZero() {
		m.withheld.add(period{from: from, until: until})
	}
	next := uint64(math.MaxUint64)
	for _, t := range m.tracks {
		m.advance(ctx, t, now)
		t.interpreter.maintain(now)
		if t.mixed == nil {
			next = 0
		} else {
			next = min(next, t.mixed.Number+1)
		}
	}
	m.forgetMixed()
	m.parent.maintain(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next = next
	m.isIngest = slices.ContainsFunc(m.parent.runs, func(r *run) bool { return r.init.IsLocal })
}

// observe stores the new media of all streams.
func (m *Mixer) observe(uptime time.Duration) {
	observe := func(s *source, stream *live.Stream) {
		if stream != nil {
			// The time is read after the window, because a pause in between must not make media early.
			w := stream.Window(media.Main)
			s.observe(w, instant{wall: time.Now(), uptime: uptime})
		}
	}
	observe(&m.parent, m.opts.Parent)
	for _, t := range m.tracks {
		observe(&t.interpreter, t.language.Stream)
	}
}

// forgetMixed drops the parent's segments that no track needs any more. The one before a track's
// next segment stays, because a packet can reach across their boundary.
func (m *Mixer) forgetMixed() {
	for _, r := range m.parent.runs {
		r.forget(func(s *media.Segment) bool {
			for _, t := range m.tracks {
				if !t.hasPassed(s) || t.mixed == s && r.hasAudio(s) {
					return false
				}
			}
			return true
		})
	}
}

// plan looks up the languages, and adds and removes tracks to match. A language's recording gets no
// audio from before it was added, and none that was still unmixed when it was removed.
func (m *Mixer) plan(ctx context.Context, now time.Time) {
	m.plannedAt = now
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
	m.setTracks(tracks)
}

func (m *Mixer) setTracks(tracks map[media.RenditionID]*track) {
	for id, t := range m.tracks {
		if tracks[id] != t {
			t.interpreter.stop()
		}
	}
	if len(tracks) == 0 || len(m.tracks) == 0 {
		m.parent.stop()
		m.parent = source{isParent: true}
	}
	m.tracks = tracks
}

// publish passes a track's segment to the recorders, or keeps it as a spare.
func (m *Mixer) publish(id media.RenditionID, s *media.Segment, originalErr error) {
	if !s.Init.IsLocal {
		m.addSpare(id, s)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var segments []*media.Segment
	// A window's segments must be consecutive, so it starts anew after a skipped one.
	if w := m.windows[id]; w != nil && w.Last().Number+1 == s.Number {
		segments = w.Segments
	}
	m.windows[id] = &live.Window{Rendition: id, Segments: appendBounded(segments, s, maxSegments)}
	status := m.statuses[id]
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

// Flush implements recorder.Languages. A standby's recorder has nothing to wait for.
func (m *Mixer) Flush(end uint64) {
	m.mu.Lock()
	isIngest := m.isIngest
	m.mu.Unlock()
	if isIngest {
		m.flush(end)
	}
}

// flush waits until the segments before number end are mixed, for at most flushTimeout.
func (m *Mixer) flush(end uint64) {
	m.mu.Lock()
	if end > m.flushEnd {
		m.flushEnd, m.flushBy = end, time.Now().Add(flushWait)
	}
	m.mu.Unlock()
	isPending := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.next < end
	}
	deadline := time.Now().Add(flushTimeout)
	for isPending() && time.Now().Before(deadline) {
		time.Sleep(pollInterval / 2)
	}
}

// flushState reports whether a flush is waiting for a segment, and whether its time is up.
func (m *Mixer) flushState(number uint64, now instant) (isFlushing, isOverdue bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	isFlushing = number < m.flushEnd
	return isFlushing, isFlushing && now.wall.After(m.flushBy)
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

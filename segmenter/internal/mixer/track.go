package mixer

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// framesPerChunk keeps a chunk's header small enough to be read at once.
const framesPerChunk = 50

var (
	opusTrack = media.Track{ID: 1, Codec: stereo, Timescale: opusRate, Channels: 2}
	// initSegment is the same for every run, so a track never changes its codec.
	initSegment, _ = cmaf.Init([]media.Track{opusTrack}) // Opus can always be described
	silence        = frame{ticks: stereo.FrameTicks(opusRate), data: stereo.Silence()}
)

// track builds the segments of one language. Each track advances by itself, so that waiting for one
// interpreter does not delay the others.
type track struct {
	id          media.RenditionID
	language    Language
	since       time.Time // audio that arrived earlier was not to be recorded
	interpreter source
	mixed       *media.Segment // the parent's latest segment that the track has passed, or nil

	init *media.Init // the language's own Init, as used by the previous segment
	position
}

// position is where a track continues.
type position struct {
	parent *media.Init // identifies the parent's run
	number uint64      // number of the next segment
	dts    int64       // decode time of the next packet, in ticks of opusRate

	interpreterCursor, originalCursor cursor
}

// positionAt returns where one of the parent's segments starts in the track. The track continues
// without a gap if the segment follows the previous one. Otherwise it starts anew at the segment's
// time.
func (t *track) positionAt(s *media.Segment) position {
	hasNoJump := (media.TicksToDuration(t.dts, opusRate) - s.Start).Abs() <= margin
	if t.parent != nil && isSameRun(t.parent, s.Init) && t.number == s.Number && hasNoJump {
		return t.position
	}
	return position{
		parent:            s.Init,
		dts:               max(0, s.Start.Microseconds()*opusRate/1e6),
		interpreterCursor: cursor{last: t.interpreterCursor.last},
	}
}

// fill chooses the packets up to the end of a segment, and counts those of the interpreter. For
// each moment, it prefers the interpreter, then the original audio, and then silence.
func (p *position) fill(s *media.Segment, interpreter, original frames) (samples []cmaf.Sample, interpreted int) {
	p.number = s.Number + 1
	interpreter, original = p.interpreterCursor.unplayed(interpreter), p.originalCursor.unplayed(original)
	for {
		at := media.TicksToDuration(p.dts, opusRate)
		// Stop if more than half of the next packet would lie beyond the segment.
		if at+frameDuration/2 > s.Start+s.Duration {
			return samples, interpreted
		}
		f := p.interpreterCursor.take(&interpreter, at)
		if f != nil {
			interpreted++
			p.originalCursor.isPlaying = false
		} else {
			f = p.originalCursor.take(&original, at)
		}
		if f == nil {
			f = &silence
		}
		samples = append(samples, cmaf.Sample{Duration: f.ticks, Sync: true, Payload: f.data})
		p.dts += f.ticks
	}
}

// hasPassed reports whether the track is done with one of the parent's segments.
func (t *track) hasPassed(s *media.Segment) bool {
	if t.mixed == nil {
		return false
	}
	return cmp.Or(s.Init.Epoch.Compare(t.mixed.Init.Epoch), cmp.Compare(s.Number, t.mixed.Number)) <= 0
}

// lacksInterpreter reports whether any part of a segment needs the original audio.
func (t *track) lacksInterpreter(s *media.Segment, interpreter frames) bool {
	p := t.positionAt(s)
	// This is a trial on a copy of the position, so the track does not advance.
	samples, interpreted := p.fill(s, interpreter, nil)
	return interpreted < len(samples)
}

// mix returns the language's version of one of the parent's segments.
func (t *track) mix(s *media.Segment, interpreter, original frames) *media.Segment {
	mixed := &media.Segment{
		Number:        s.Number,
		Discontinuity: s.Discontinuity,
		Date:          s.Date,
		Start:         s.Start,
		Duration:      s.Duration,
		Complete:      true,
		Independent:   true,
		Unrecorded:    s.Unrecorded,
	}
	if s.Unrecorded {
		const isInterpreted = false // the segment gets no audio
		mixed.Init = t.initFor(s.Init, isInterpreted)
		return mixed
	}
	t.position = t.positionAt(s)
	dts := t.dts
	samples, interpreted := t.fill(s, interpreter, original)
	mixed.Init = t.initFor(s.Init, interpreted > 0)
	part := &media.Part{Segment: s.Number, Duration: s.Duration, Independent: true}
	for group := range slices.Chunk(samples, framesPerChunk) {
		c := &media.Chunk{Track: opusTrack.ID, DTS: dts, Timescale: opusRate, Independent: true, Segment: s.Number}
		for _, sample := range group {
			c.Duration += sample.Duration
		}
		c.Data = cmaf.Chunk(nil, uint32(s.Number), c.Track, dts, group)
		part.Chunks = append(part.Chunks, c)
		part.Size += len(c.Data)
		dts += c.Duration
	}
	mixed.Parts, mixed.Size = []*media.Part{part}, part.Size
	return mixed
}

// initFor returns the language's Init for a run of the parent. A recorder starts new files for each
// new Init, so the previous one is kept while it applies.
func (t *track) initFor(parent *media.Init, isInterpreted bool) *media.Init {
	interpretation := media.Interpretation{Name: t.language.Name, Interpreted: isInterpreted}
	if t.init != nil && isSameRun(t.init, parent) && t.init.Interpretation == interpretation {
		return t.init
	}
	init := *parent
	init.Tracks = []media.Track{opusTrack}
	init.Alternates = []media.Rendition{{ID: t.id, Tracks: []uint32{opusTrack.ID}}}
	init.Data = map[media.RenditionID][]byte{t.id: initSegment}
	init.Interpretation = interpretation
	t.init = &init
	return t.init
}

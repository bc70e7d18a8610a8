package recording

import (
	"bytes"
	"fmt"
	"slices"

	"shoal/internal/media"
	"shoal/internal/media/repack"
)

// This file keeps audio in sync with video where a download joins recorded files. A "piece" is one
// run of consecutive segments within the download. A "hole" is a period without audio between two
// pieces. A "gap" is a segment without any media.

// maxLongSilence is the most packets that fill one hole in a language. They last 35 hours.
const maxLongSilence = 1 << 20

// silence is the silent audio that a download inserts before a piece's own audio. It is spread
// evenly over the piece's first segments. Times are in the timescale of the piece's audio.
type silence struct {
	frame      []byte
	frameTicks int64
	start      int64 // decode time of the first frame
	frames     int64
	segments   int64 // number of segments that share the frames
}

// framesIn returns the number of silent frames in the segments counted in t.
func (s *silence) framesIn(t tally) int64 {
	if s.frames == 0 {
		return 0
	}
	// rescale computes the proportion: frames * counted segments / s.segments.
	return rescale(s.frames, uint32(s.segments), uint32(min(t.mediaSegments, s.segments)))
}

// sizeIn returns the bytes that the silence adds to the segments counted in t.
func (s *silence) sizeIn(t tally) int64 {
	return s.framesIn(t) * int64(trunEntrySize+len(s.frame))
}

// joinAudio makes each piece's audio start exactly where the previous audio ends. Players and
// editors play audio frames back to back, so every hole would move the rest against the video.
//
// A hole is filled with whole frames of silence, and the piece's audio is moved by the remainder.
// That is at most half a frame, and the next join corrects it. Video is not moved.
func (r *Recording) joinAudio(m *MP4) error {
	first := slices.IndexFunc(m.pieces, func(p downloadPiece) bool { return p.audio() != nil })
	if first < 0 || !m.hasJoins() {
		return nil
	}
	// A piece without audio gets a silent track, with the codec of the latest piece that has audio.
	// Before the first such piece, that one's codec is used.
	codecPiece := &m.pieces[first]
	var joiner audioJoiner
	for i := range m.pieces {
		p := &m.pieces[i]
		var span audioSpan
		if p.audio() != nil {
			codecPiece = p
			var err error
			if span, err = r.audioSpanOf(p); err != nil {
				return err
			}
		} else {
			borrowed := *codecPiece.audio()
			borrowed.id = 0 // no chunk has this ID
			p.mappings = append(p.mappings, borrowed)
		}
		if err := joiner.add(p, span, codecPiece.init); err != nil {
			return fmt.Errorf("%s: %w", p.run.Name, err)
		}
	}
	return nil
}

// hasJoins reports whether any piece of the download does not directly continue the previous one.
func (m *MP4) hasJoins() bool {
	for i := 1; i < len(m.pieces); i++ {
		if !m.pieces[i].continues(&m.pieces[i-1]) {
			return true
		}
	}
	return false
}

// audioJoiner places the audio of a download's pieces, in order.
type audioJoiner struct {
	previous *downloadPiece
	hadAudio bool                   // the previous piece has audio of its own
	end      int64                  // of the audio so far, in the download's audio timescale
	codecs   map[uint32]media.Codec // by sample_description_index

	// fillsLongHoles is set for a language (an interpreter's audio), which may be missing for hours.
	// Its codec is Opus, whose silent packets can be made longer.
	fillsLongHoles bool
}

// add places the next piece's audio, by setting its time offset and the silence that precedes it.
// span is the period that the piece's audio covers, and the init segment describes its codec. Two
// timescales are in use: span is in the recorded one (audio.timescale), and j.end, shift and
// audio.offset are in downloadTimescale.
func (j *audioJoiner) add(p *downloadPiece, span audioSpan, init []byte) error {
	audio := p.audio()
	downloadTimescale := audio.track.timescale
	shift := ticksCeil(p.shift, downloadTimescale)
	// span.segments counts the segments up to the first one with audio. They share the silence.
	hasAudio := span.segments > 0
	if !hasAudio {
		// Treat the piece's audio as empty and placed at its end, so that silence fills the whole
		// piece.
		end := ticksCeil(p.end-p.shift, audio.timescale)
		span = audioSpan{start: end, end: end, segments: min(p.last.total().mediaSegments, int64(p.segmentCount))}
	}
	switch {
	case span.segments == 0: // the piece has only gaps
		return nil
	case hasAudio && j.previous == nil: // the start of the download
	case hasAudio && j.hadAudio && p.continues(j.previous):
		// There is no hole, so the audio moves by the same offset as the previous audio.
		audio.offset = j.previous.audio().offset
	default:
		codec, err := j.codecOf(audio.description, init)
		if err != nil {
			return err
		}
		// Subtracting shift turns a time in the download into a time on the piece's recorded clock.
		previousEnd := rescale(j.end-shift, downloadTimescale, audio.timescale)
		hole := span.start - previousEnd
		s := j.planSilence(codec, audio.timescale, hole, span)
		if j.canInsert(&s) {
			p.silence = s
			// Move the silence and the audio together, so that the silence starts exactly at j.end.
			audio.offset = j.end - shift - rescale(s.start, audio.timescale, downloadTimescale)
		}
	}
	j.previous, j.hadAudio = p, hasAudio
	j.end = rescale(span.end, audio.timescale, downloadTimescale) + shift + audio.offset
	return nil
}

// planSilence returns the whole frames of silence that best fill a hole before span. The hole's
// length and span are in the given timescale, which is the recorded one.
func (j *audioJoiner) planSilence(codec media.Codec, timescale uint32, hole int64, span audioSpan) silence {
	s := silence{frame: codec.Silence(), frameTicks: max(codec.FrameTicks(timescale), 1), segments: span.segments}
	if j.fillsLongHoles && hole/s.frameTicks >= maxSamples {
		s = lengthenOpus(s)
	}
	s.frames = max(hole+s.frameTicks/2, 0) / s.frameTicks // rounded to the nearest frame
	s.start = span.start - s.frames*s.frameTicks
	return s
}

// canInsert reports whether a hole can be filled with s. It cannot if the codec has no silent
// frame, or if the hole lasts many minutes per segment, which would take too much memory.
func (j *audioJoiner) canInsert(s *silence) bool {
	if s.frame == nil {
		return false
	}
	return s.frames <= s.segments*maxSamples || j.fillsLongHoles && s.frames <= maxLongSilence
}

// codecOf returns the audio codec of an init segment that has the given sample description.
func (j *audioJoiner) codecOf(description uint32, init []byte) (media.Codec, error) {
	if c := j.codecs[description]; c != nil {
		return c, nil
	}
	tracks, err := repack.Tracks(init)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	i := slices.IndexFunc(tracks, func(t media.Track) bool { return t.Kind() == media.Audio })
	if i < 0 {
		return nil, fmt.Errorf("no audio codec: %w", ErrDamaged)
	}
	if j.codecs == nil {
		j.codecs = map[uint32]media.Codec{}
	}
	j.codecs[description] = tracks[i].Codec
	return tracks[i].Codec, nil
}

// audio returns the mapping of the piece's audio track, or nil if it has none or is muted.
func (p *downloadPiece) audio() *trackMapping {
	for i := range p.mappings {
		if p.mappings[i].track.handler == audioHandler {
			return &p.mappings[i]
		}
	}
	return nil
}

// addSilence adds a segment's share of the piece's silence. It precedes the segment's chunks.
func (a *assembly) addSilence(p *downloadPiece, e *entry) {
	s := &p.silence
	from, to := s.framesIn(e.priorCounts), s.framesIn(e.total())
	if from == to {
		return
	}
	i := slices.IndexFunc(a.tracks, func(t assembledTrack) bool { return t.mapping.track.handler == audioHandler })
	t := &a.tracks[i]
	for n := from; n < to; n++ {
		dts := s.start + n*s.frameTicks
		t.samples = append(t.samples, timedSample{
			fragmentSample: fragmentSample{size: uint32(len(s.frame)), flags: independentSample},
			dts:            dts,
			end:            dts + s.frameTicks,
		})
	}
	data := bytes.Repeat(s.frame, int(to-from))
	t.chunks = append(t.chunks, placedChunk{generated: data, size: int64(len(data))})
}

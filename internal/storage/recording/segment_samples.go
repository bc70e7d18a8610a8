package recording

import (
	"encoding/binary"
	"fmt"
	"math"
)

// segmentSamples lists the samples of one segment, without their data. It can be reused for the
// next segment, and keeps its buffers.
type segmentSamples struct {
	tracks []trackSamples
}

// trackSamples holds one track's samples in decode order. Of their flags, only nonSync is set.
type trackSamples struct {
	id      uint32
	samples []timedSample
}

func (s *segmentSamples) reset() {
	for i := range s.tracks {
		s.tracks[i].samples = s.tracks[i].samples[:0]
	}
}

// track returns the track with the given ID, which it adds if necessary.
func (s *segmentSamples) track(id uint32) *trackSamples {
	for i := range s.tracks {
		if s.tracks[i].id == id {
			return &s.tracks[i]
		}
	}
	s.tracks = append(s.tracks, trackSamples{id: id})
	return &s.tracks[len(s.tracks)-1]
}

// addChunk adds the samples that a chunk's header lists.
func (s *segmentSamples) addChunk(f *fragment) {
	t := s.track(f.track)
	dts := f.dts
	for i := range f.samples {
		sample := f.sample(i)
		sample.flags &= nonSync
		end := dts + int64(sample.duration)
		t.samples = append(t.samples, timedSample{fragmentSample: sample, dts: dts, end: end})
		dts = end
	}
}

// scan reads the samples of the segment with index entry e from the media file.
func (s *segmentSamples) scan(media *scanner, e *entry) error {
	s.reset()
	var count int64
	for at := e.Offset; at < e.end(); {
		c, err := media.readChunkHeader(at, e.end())
		if err != nil {
			return err
		}
		count += int64(c.samples)
		if count > e.counts.samples || len(s.tracks) > maxTracks {
			return fmt.Errorf("more samples or tracks than the index lists: %w", ErrDamaged)
		}
		s.addChunk(&c.fragment)
		at += c.size
	}
	return nil
}

// In the encoding of a segment, each track has its ID and its number of samples. Each sample then
// has one number with its size and the following flags. All numbers are varints.
const (
	encodedSync = 1 << iota
	// encodedTiming means that three numbers follow: the time since the previous sample's end, the
	// change in duration, and the composition offset. Without the flag, all three are 0.
	encodedTiming
	encodedFlagBits = iota
)

// append appends the segment's encoding, which takes about 2 bytes for a frame of audio and up to
// 7 for a frame of video.
func (s *segmentSamples) append(b []byte) []byte {
	for _, t := range s.tracks {
		b = binary.AppendUvarint(b, uint64(t.id))
		b = binary.AppendUvarint(b, uint64(len(t.samples)))
		var previous timedSample
		for _, sample := range t.samples {
			b = appendSample(b, &sample, &previous)
			previous = sample
		}
	}
	return b
}

func appendSample(b []byte, s, previous *timedSample) []byte {
	head := uint64(s.size) << encodedFlagBits
	if s.flags&nonSync == 0 {
		head |= encodedSync
	}
	if s.dts == previous.end && s.duration == previous.duration && s.offset == 0 {
		return binary.AppendUvarint(b, head)
	}
	b = binary.AppendUvarint(b, head|encodedTiming)
	b = binary.AppendVarint(b, s.dts-previous.end)
	b = binary.AppendVarint(b, int64(s.duration)-int64(previous.duration))
	return binary.AppendVarint(b, int64(s.offset))
}

// parse is the inverse of append. It reports whether b is valid.
func (s *segmentSamples) parse(b []byte) bool {
	s.reset()
	in := varintReader{rest: b}
	for len(in.rest) > 0 {
		id := in.unsigned()
		count := in.unsigned()
		if id > math.MaxUint32 || count > maxSamples || len(s.tracks) > maxTracks {
			return false
		}
		t := s.track(uint32(id))
		var sample timedSample
		for range count {
			in.advanceSample(&sample)
			if in.failed {
				return false
			}
			t.samples = append(t.samples, sample)
		}
	}
	return !in.failed
}

// varintReader reads varints. After a failure, nothing remains to be read.
type varintReader struct {
	rest   []byte
	failed bool
}

func (r *varintReader) unsigned() uint64 {
	value, length := binary.Uvarint(r.rest)
	r.skip(length)
	return value
}

func (r *varintReader) signed() int64 {
	value, length := binary.Varint(r.rest)
	r.skip(length)
	return value
}

func (r *varintReader) skip(length int) {
	if length <= 0 {
		r.rest, r.failed = nil, true
		return
	}
	r.rest = r.rest[length:]
}

// advanceSample replaces s with the sample that follows it.
func (r *varintReader) advanceSample(s *timedSample) {
	head := r.unsigned()
	s.size = uint32(head >> encodedFlagBits)
	s.flags = nonSync
	if head&encodedSync != 0 {
		s.flags = 0
	}
	s.dts, s.offset = s.end, 0
	if head&encodedTiming != 0 {
		s.dts += r.signed()
		s.duration += uint32(r.signed())
		s.offset = int32(r.signed())
	}
	s.end = s.dts + int64(s.duration)
}

// loadSamples fills the assembly with a segment's samples and silence, but not with its chunks. It
// returns the counts of the recorded samples, or ErrDamaged if the samples are implausible.
func (a *assembly) loadSamples(piece *downloadPiece, e *entry, recorded *segmentSamples) (tally, error) {
	a.begin(piece)
	a.addSilence(piece, e)
	found := tally{chunks: e.counts.chunks, mediaSegments: 1}
	for i := range a.tracks {
		t := &a.tracks[i]
		isVideo := t.mapping.track.handler == videoHandler
		samples := recorded.track(t.mapping.id).samples
		if isVideo && int64(len(samples)) > e.counts.chunks {
			return found, fmt.Errorf("a chunk has several video frames: %w", ErrDamaged)
		}
		for _, s := range samples {
			if !e.allowsTime(s.dts, &t.mapping) {
				return found, fmt.Errorf("a sample starts after its segment: %w", ErrDamaged)
			}
			found.samples++
			found.payloadBytes += int64(s.size)
			if isVideo && s.flags&nonSync == 0 {
				found.keyframes++
				s.size += uint32(len(piece.paramSets))
			}
			t.samples = append(t.samples, s)
		}
	}
	return found, nil
}

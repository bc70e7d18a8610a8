package recording

import (
	"encoding/binary"
	"fmt"
	"math"
)

// assembly merges the chunks of one segment into a single MP4 fragment for the download. A chunk is
// a recorded moof and mdat pair with samples of one track. The fragment has a moof box with one trun
// box per track, and an mdat box with the samples grouped by track.
//
// Chunks are merged for two reasons. When seeking, players such as ffmpeg read only one moof per
// sidx reference, and the download has one reference per segment. Also, ffmpeg mishandles several
// trun boxes in one track.
//
// An assembly can be reused for the next segment, and keeps its buffers.
type assembly struct {
	tracks []assembledTrack
	chunks []placedChunk // in mdat order
	head   []byte        // the moof and the mdat header, or all of a salvaged segment
	size   int64         // size of the whole fragment in bytes
}

// assembledTrack is one track of an assembly.
type assembledTrack struct {
	mapping trackMapping
	samples []timedSample
	chunks  []placedChunk
}

// timedSample is a sample with its recorded times.
type timedSample struct {
	fragmentSample
	dts, end     int64
	hasParamSets bool // parameter sets precede its data
}

// placedChunk is a chunk's location in the file and in an assembly.
type placedChunk struct {
	srcOffset    int64 // offset of its samples in the file
	dstOffset    int64 // offset in the assembly, including any parameter sets
	size         int64 // total size of the chunk's samples in bytes
	hasParamSets bool  // parameter sets precede the samples

	generated []byte // the samples, if they are not in the file
}

// Sizes in bytes of the boxes that an assembly writes.
const (
	mfhdBytes     = boxHeaderSize + 8
	tfhdBytes     = boxHeaderSize + 12 // with a sample_description_index
	tfdtBytes     = boxHeaderSize + 12
	trunBytes     = boxHeaderSize + 12
	trafBytes     = boxHeaderSize + tfhdBytes + tfdtBytes + trunBytes
	trunEntrySize = 16
)

// assemblySize returns the total size in bytes of the fragments for the segments counted in t. The
// other arguments are the number of tracks, and the size of the parameter sets that are inserted
// before each keyframe.
func assemblySize(t tally, trackCount, paramSetBytes int) int64 {
	overheadPerFragment := int64(boxHeaderSize + mfhdBytes + trackCount*trafBytes + boxHeaderSize)
	return t.mediaSegments*overheadPerFragment + t.samples*trunEntrySize + t.payloadBytes + t.keyframes*int64(paramSetBytes)
}

// read builds the assembly of the segment with index entry e from its chunks' headers. piece is the
// segment's run, with its place in the download. Any silence that joinAudio has planned comes before
// the recorded audio. read returns ErrDamaged if the chunks do not match the entry's counts.
func (a *assembly) read(s *scanner, piece *downloadPiece, e *entry) error {
	a.begin(piece)
	a.addSilence(piece, e)
	var found tally
	for at := e.Offset; at < e.end(); {
		c, err := s.readChunkHeader(at, e.end())
		if err != nil {
			return err
		}
		found = found.plus(tally{payloadBytes: c.payloadBytes, samples: int64(c.samples), chunks: 1})
		if found.chunks > e.counts.chunks || found.samples > e.counts.samples {
			return fmt.Errorf("more chunks than the index lists: %w", ErrDamaged)
		}
		isKeyframe, err := a.addChunk(&c, at+c.moofSize+boxHeaderSize, len(piece.paramSets) > 0)
		if err != nil {
			return err
		}
		if isKeyframe {
			found.keyframes++
		}
		at += c.size
	}
	found.mediaSegments = 1
	if found != e.counts {
		return fmt.Errorf("chunks do not match the index: %w", ErrDamaged)
	}
	// An MP3 file or a progressive MP4 has only the samples here, and needs no moof box.
	if piece.bare {
		a.placeBare(piece)
		return nil
	}
	// The size is that of the run up to and including this segment, minus that of the earlier segments.
	a.size = piece.sizeOf(e.total()) - piece.sizeOf(e.priorCounts)
	return a.buildHeader(piece, e)
}

// begin resets the assembly for a new segment.
func (a *assembly) begin(p *downloadPiece) {
	if len(a.tracks) != len(p.mappings) {
		a.tracks = make([]assembledTrack, len(p.mappings))
	}
	for i := range a.tracks {
		t := &a.tracks[i]
		t.mapping, t.samples, t.chunks = p.mappings[i], t.samples[:0], t.chunks[:0]
	}
}

// addChunk adds a chunk whose samples are at the given offset in the media file. It reports whether
// the chunk starts with a video keyframe. If insertParamSets is true, parameter sets are inserted
// before such a keyframe.
func (a *assembly) addChunk(c *scannedChunk, srcOffset int64, insertParamSets bool) (isKeyframe bool, err error) {
	for i := range a.tracks {
		t := &a.tracks[i]
		if t.mapping.id != c.track {
			continue
		}
		dts := c.dts
		for n := range c.samples {
			s := timedSample{fragmentSample: c.sample(n), dts: dts}
			dts += int64(s.duration)
			s.end = dts
			t.samples = append(t.samples, s)
		}
		isKeyframe = c.independent && t.mapping.track.handler == videoHandler
		chunk := placedChunk{srcOffset: srcOffset, size: c.payloadBytes, hasParamSets: isKeyframe && insertParamSets}
		if chunk.hasParamSets {
			t.samples[len(t.samples)-c.samples].hasParamSets = true
		}
		t.chunks = append(t.chunks, chunk)
		return isKeyframe, nil
	}
	return false, fmt.Errorf("chunk refers to track %d, which is not in the init segment: %w", c.track, ErrDamaged)
}

// buildHeader generates a.head and computes the chunks' offsets.
func (a *assembly) buildHeader(piece *downloadPiece, e *entry) error {
	moofSize := int64(boxHeaderSize + mfhdBytes)
	for i := range a.tracks {
		moofSize += trafBytes + int64(len(a.tracks[i].samples))*trunEntrySize
	}
	dataOffset := moofSize + boxHeaderSize
	b := appendBoxHeader(a.head[:0], moofSize, "moof")
	b = appendBoxHeader(b, mfhdBytes, "mfhd")
	// The mfhd box has a version and flags of 0, followed by the fragment's sequence number.
	b = appendUint32s(b, 0, uint32((piece.firstSequence+e.priorCounts.mediaSegments)&math.MaxUint32))
	a.chunks = a.chunks[:0]
	var err error
	for i := range a.tracks {
		t := &a.tracks[i]
		if b, err = t.appendTraf(b, piece, dataOffset); err != nil {
			return err
		}
		dataOffset = a.placeChunks(t, piece, dataOffset)
	}
	if dataOffset != a.size {
		return fmt.Errorf("assembled %d bytes, expected %d: %w", dataOffset, a.size, ErrDamaged)
	}
	a.head = appendBoxHeader(b, a.size-moofSize, "mdat")
	return nil
}

// placeBare is like buildHeader, for a download that has only the samples.
func (a *assembly) placeBare(piece *downloadPiece) {
	a.head, a.chunks, a.size = a.head[:0], a.chunks[:0], 0
	for i := range a.tracks {
		a.size = a.placeChunks(&a.tracks[i], piece, a.size)
	}
}

// placeChunks places a track's chunks from the given offset, and returns the offset after them.
func (a *assembly) placeChunks(t *assembledTrack, piece *downloadPiece, offset int64) int64 {
	for _, c := range t.chunks {
		c.dstOffset = offset
		offset += c.size
		if c.hasParamSets {
			offset += int64(len(piece.paramSets))
		}
		a.chunks = append(a.chunks, c)
	}
	return offset
}

// appendTraf appends the track's traf box, for samples that start at the given offset in the
// assembly. An empty or muted track gets a free box of the same size, so that the total size stays
// predictable.
func (t *assembledTrack) appendTraf(b []byte, piece *downloadPiece, dataOffset int64) ([]byte, error) {
	entriesSize := int64(len(t.samples)) * trunEntrySize
	// A free box is padding that players skip.
	if len(t.samples) == 0 || t.mapping.track == mutedTrack {
		b = appendBoxHeader(b, trafBytes+entriesSize, "free")
		return append(b, make([]byte, trafBytes+entriesSize-boxHeaderSize)...), nil
	}
	outputTrack := t.mapping.track
	// piece.shift moves the whole run to its time in the download. mapping.offset also moves the
	// audio, so that it starts where the previous audio ends.
	shift := ticksCeil(piece.shift, outputTrack.timescale) + t.mapping.offset
	toOutputTime := func(dts int64) int64 { return rescale(dts, t.mapping.timescale, outputTrack.timescale) + shift }
	outputDTS := toOutputTime(t.samples[0].dts)
	if outputDTS < 0 {
		return nil, fmt.Errorf("negative decode time: %w", ErrDamaged)
	}
	const version1 = 1 << 24 // a box's version is the byte before its flags
	b = appendBoxHeader(b, trafBytes+entriesSize, "traf")
	b = appendBoxHeader(b, tfhdBytes, "tfhd")
	b = appendUint32s(b, tfhdBaseIsMoof|tfhdDescription, outputTrack.id, t.mapping.description)
	b = appendBoxHeader(b, tfdtBytes, "tfdt")
	b = appendUint32s(b, version1)
	b = binary.BigEndian.AppendUint64(b, uint64(outputDTS))
	b = appendBoxHeader(b, trunBytes+entriesSize, "trun")
	b = appendUint32s(b, version1|trunDataOffset|trunDuration|trunSize|trunFlags|trunOffset, uint32(len(t.samples)), uint32(dataOffset))
	for i := range t.samples {
		s := &t.samples[i]
		// Each sample lasts until the next starts, which absorbs gaps between chunks and rounding.
		end := toOutputTime(s.end)
		if i+1 < len(t.samples) {
			end = toOutputTime(t.samples[i+1].dts)
		}
		duration := min(max(end-outputDTS, 0), math.MaxUint32)
		outputDTS += duration
		size := s.size
		if s.hasParamSets {
			size += uint32(len(piece.paramSets))
		}
		compositionOffset := rescale(int64(s.offset), t.mapping.timescale, outputTrack.timescale)
		clampedOffset := int32(min(max(compositionOffset, math.MinInt32), math.MaxInt32))
		b = appendUint32s(b, uint32(duration), size, s.flags, uint32(clampedOffset))
	}
	return b, nil
}

// appendBoxHeader appends a box header.
func appendBoxHeader(b []byte, size int64, name string) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(size)), name...)
}

// appendUint32s appends big-endian 32-bit fields.
func appendUint32s(b []byte, fields ...uint32) []byte {
	for _, v := range fields {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}

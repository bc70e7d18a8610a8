package recording

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"time"
)

// This file keeps a progressive MP4 usable if a segment has damaged chunk headers. The segment keeps
// its size, so the rest of the file does not move. The sample tables list the segment's cached
// samples, or else those that can still be read. Bytes that cannot be read become zeros.

// readableChunk is an intact chunk of a damaged segment.
type readableChunk struct {
	fragment
	payload []byte
}

// readableChunks returns the chunks of a segment whose headers are intact.
func readableChunks(file io.ReaderAt, piece *downloadPiece, e *entry) ([]readableChunk, error) {
	data, err := readRange(file, e.Offset, e.Size)
	if err != nil {
		return nil, err
	}
	var chunks []readableChunk
	for at := int64(0); at < e.Size; {
		scan := scanner{file: bytes.NewReader(data)} // each chunk keeps its scanner's buffer
		c, err := scan.readChunkHeader(at, e.Size)
		if err != nil {
			at = nextMoof(data, at)
			continue
		}
		i := slices.IndexFunc(piece.mappings, func(m trackMapping) bool { return m.id == c.track })
		if i >= 0 && e.allowsTime(c.dts, &piece.mappings[i]) {
			chunks = append(chunks, readableChunk{fragment: c.fragment, payload: data[at+c.moofSize+boxHeaderSize : at+c.size]})
		}
		at += c.size
	}
	return chunks, nil
}

// nextMoof returns the first position after the given one where a moof box may start, or len(data).
func nextMoof(data []byte, after int64) int64 {
	const nameOffset = 4 // a box's name follows its size
	from := min(after+1+nameOffset, int64(len(data)))
	i := bytes.Index(data[from:], []byte("moof"))
	if i < 0 {
		return int64(len(data))
	}
	return from + int64(i) - nameOffset
}

// allowsTime reports whether a sample of the segment can have the given decode time. One that is far
// too late would delay all later samples of a progressive MP4.
func (e *entry) allowsTime(dts int64, m *trackMapping) bool {
	return m.track == mutedTrack || dts <= ticksCeil(e.maxEnd+time.Second, m.timescale)
}

// salvage returns the encoding of the samples that can be read from the current segment, which is
// damaged. The result may be empty but is not nil, because nil means that a segment was not salvaged.
func (s *sampleSource) salvage() ([]byte, error) {
	chunks, err := readableChunks(s.files.file, s.files.piece, &s.entry)
	if err != nil && !errors.Is(err, ErrDamaged) { // a truncated file has no samples here
		return nil, err
	}
	var readable segmentSamples
	for i := range chunks {
		readable.addChunk(&chunks[i].fragment)
	}
	found, err := s.segment.loadSamples(s.files.piece, &s.entry, &readable)
	// The download's layout was computed from the index, so samples that exceed its counts do not
	// fit. The segment then lists none at all.
	room := s.entry.counts
	fits := found.payloadBytes <= room.payloadBytes && found.samples <= room.samples && found.keyframes <= room.keyframes
	if err == nil && fits {
		return readable.append([]byte{}), nil
	}
	return []byte{}, nil
}

// assemble loads the segment with index entry e into r.assembly.
func (r *Reader) assemble(e *entry) error {
	p := r.mp4.progressive
	if p == nil {
		return r.assembly.read(&r.scan, r.piece, e)
	}
	// This is the segment's number in the download, counted from 0 and without gaps. firstSequence
	// counts the same segments from 1.
	number := r.piece.firstSequence - 1 + e.priorCounts.mediaSegments
	// If the sample tables were built from the damaged segment, the bytes must match them. Such a
	// segment is therefore salvaged again, even if it has been repaired since.
	if !p.tables.isSalvaged(number) {
		err := r.assembly.read(&r.scan, r.piece, e)
		if !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	data, err := r.salvageSegment(number, e)
	if err != nil {
		return err
	}
	a := &r.assembly
	// Put the whole segment in head, which the Reader sends from memory.
	a.head, a.chunks, a.size = data, a.chunks[:0], int64(len(data))
	return nil
}

// salvageSegment returns a damaged segment's bytes, with each readable sample where the tables list it.
func (r *Reader) salvageSegment(number int64, e *entry) ([]byte, error) {
	chunks, err := readableChunks(r.file, r.piece, e)
	if err != nil {
		return nil, err
	}
	if err := r.Prepare(context.Background()); err != nil {
		return nil, err
	}
	source := r.mp4.openSamples()
	defer source.close()
	if err := source.seek(number); err != nil {
		return nil, err
	}
	if _, err := source.load(r.mp4.progressive.tables.records[number]); err != nil {
		return nil, err
	}
	data := make([]byte, r.piece.sizeOf(e.total())-r.piece.sizeOf(e.priorCounts))
	rest := data
	for _, track := range source.segment.tracks {
		// After load, a track's only chunk is any silence that the download inserts. Its frames are the
		// first of track.samples, so the loop below steps over these bytes.
		for _, silence := range track.chunks {
			copy(rest, silence.generated)
		}
		payloads := payloadsByTime(chunks, track.mapping.id)
		for _, s := range track.samples {
			if int64(s.size) > int64(len(rest)) {
				return nil, errLayout
			}
			fillSample(rest[:s.size], payloads[s.dts], r.piece.paramSets)
			rest = rest[s.size:]
		}
	}
	return data, nil
}

// payloadsByTime returns the data of a track's samples, by decode time.
func payloadsByTime(chunks []readableChunk, track uint32) map[int64][]byte {
	payloads := map[int64][]byte{}
	for _, c := range chunks {
		if c.track != track {
			continue
		}
		dts, rest := c.dts, c.payload
		for i := range c.samples {
			s := c.sample(i)
			payloads[dts], rest = rest[:s.size], rest[s.size:]
			dts += int64(s.duration)
		}
	}
	return payloads
}

// fillSample copies a sample to its place, after the parameter sets if the place has room for them.
// It does nothing if the sample has another size.
func fillSample(place, payload, paramSets []byte) {
	switch len(place) {
	case len(payload):
		copy(place, payload)
	case len(paramSets) + len(payload):
		copy(place, paramSets)
		copy(place[len(paramSets):], payload)
	}
}

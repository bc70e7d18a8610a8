package recording

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sort"

	"shoal/internal/media"
)

// A progressive MP4 is an ordinary, unfragmented file: ftyp, a moov box that lists every sample,
// padding, and an mdat box with the samples. It has the same samples and times as the fragmented
// MP4 from which it is planned.
//
// The size of the moov box depends on how well the sample tables compress, which the indexes do not
// show. The file therefore reserves the largest possible size, and pads the rest. As a result, its
// size and the position of each sample are known without reading any media.

// progressive holds what a progressive MP4 has in addition to the fields of MP4.
type progressive struct {
	headerSize int64 // everything before the first sample
	segments   int64 // not counting gaps
	userData   []byte
	tables     *sampleTables
	languages  []languageTrack
}

// isPrepared reports whether the sample tables of all tracks are complete.
func (p *progressive) isPrepared() bool {
	isMissing := func(l languageTrack) bool { return !l.mp4.progressive.isPrepared() }
	return p.tables.isComplete.Load() && !slices.ContainsFunc(p.languages, isMissing)
}

// File type boxes: the major brand, its version and the compatible brands.
var (
	videoFileType = buildBox("ftyp", []byte("isom\x00\x00\x02\x00isomiso2iso4mp41mp42"))
	audioFileType = buildBox("ftyp", []byte("M4A \x00\x00\x02\x00M4A isomiso2mp41mp42"))
)

// ProgressiveMP4 is like MP4, but the file is not fragmented, and starts with its whole index.
func (r *Recording) ProgressiveMP4(id media.RenditionID) (*MP4, error) {
	fragmented, err := r.MP4(id)
	if err != nil {
		return nil, err
	}
	return r.progressiveOf(id, fragmented)
}

// progressiveOf plans the progressive MP4 with the same samples as a fragmented one.
func (r *Recording) progressiveOf(id media.RenditionID, fragmented *MP4) (*MP4, error) {
	pieces, mediaSize := fragmented.barePieces()
	lastPiece := &pieces[len(pieces)-1]
	segmentsBeforeLastPiece := lastPiece.firstSequence - 1 // firstSequence counts from 1
	p := &progressive{
		headerSize: fragmented.maxProgressiveHeader(),
		segments:   segmentsBeforeLastPiece + lastPiece.last.total().mediaSegments,
		tables:     r.sampleTablesOf(id, fragmented),
	}
	if p.segments == 0 {
		return nil, fmt.Errorf("download %s: %w", id, ErrEmpty)
	}
	m := *fragmented
	m.head = audioFileType
	if m.movie.hasVideo() {
		m.head = videoFileType
	}
	m.sidx, m.pieces, m.progressive, m.size = nil, pieces, p, p.headerSize+mediaSize
	return &m, nil
}

// ProgressiveSize returns the size of the progressive MP4 that corresponds to the fragmented MP4 m.
func (m *MP4) ProgressiveSize() int64 {
	_, mediaSize := m.barePieces()
	return m.maxProgressiveHeader() + mediaSize
}

// barePieces returns a copy of the pieces, laid out without boxes, and their total size.
func (m *MP4) barePieces() (pieces []downloadPiece, size int64) {
	pieces = slices.Clone(m.pieces)
	for i := range pieces {
		p := &pieces[i]
		p.bare = true
		p.offset, p.size = size, p.sizeOf(p.last.total())
		size += p.size
	}
	return pieces, size
}

// maxProgressiveHeader returns an upper limit for the header of the progressive MP4 that corresponds
// to the fragmented MP4 m.
func (m *MP4) maxProgressiveHeader() int64 {
	const (
		// perTrack covers an edit list, 64-bit durations and the headers of tables and other boxes.
		perTrack    = 384
		perChunk    = chunkLayoutSize + 8   // stsc and co64
		perSample   = repeatedEntrySize + 4 // stts and stsz
		perKeyframe = 4                     // stss
	)
	// In these tables, a chunk is one track's samples of one segment. total.chunks instead counts the
	// recorded chunks (moof and mdat pairs), which are much smaller.
	var total tally
	for i := range m.pieces {
		p := &m.pieces[i]
		total = total.plus(p.last.total())
		total.samples += p.silence.framesIn(p.last.total())
	}
	size := int64(len(m.head)) + total.samples*perSample + total.keyframes*perKeyframe
	size += int64(len(m.movie.tracks)) * (perTrack + total.mediaSegments*perChunk)
	if m.movie.hasVideo() {
		size += total.chunks * repeatedEntrySize // ctts; each video frame is a recorded chunk
	}
	return size
}

// Available returns the number of bytes that can be read before Prepare must have succeeded.
func (r *Reader) Available() int64 {
	p := r.mp4.progressive
	if p == nil || r.pos >= p.headerSize || p.isPrepared() {
		return math.MaxInt64
	}
	return max(0, int64(len(r.mp4.head))-r.pos)
}

// Prepare collects the index of a progressive MP4, which Read otherwise does when it needs it. That
// reads all of the media if the recording has no sample cache. If ctx ends first, Prepare returns
// its error, and the next call continues the work.
func (r *Reader) Prepare(ctx context.Context) error {
	if r.mp4.progressive == nil {
		return nil
	}
	for _, l := range r.mp4.progressive.languages {
		if err := l.mp4.progressive.tables.build(ctx, l.mp4); err != nil {
			return err
		}
	}
	return r.mp4.progressive.tables.build(ctx, r.mp4)
}

// headerReader reads a progressive MP4's header. Each part of the header is bytes in memory, zeros,
// or a block of a sample table. Such blocks are too large to keep, and are encoded when they are read.
type headerReader struct {
	parts   headerParts
	offsets []int64 // of each part

	source  *sampleSource // for the MP4 of the latest block; nil before the first
	encoder trackEncoder
	encoded *headerPart // the part whose block is in encoder, or nil
}

// readHeader reads at r.pos, which must be within a progressive MP4's header.
func (r *Reader) readHeader(p []byte) (int, error) {
	if r.header == nil {
		if err := r.Prepare(context.Background()); err != nil {
			return 0, err
		}
		parts, err := r.mp4.progressiveHeader()
		if err != nil {
			return 0, err
		}
		r.header = &headerReader{parts: parts, offsets: parts.offsets()}
	}
	return r.header.readAt(p, r.pos)
}

func (h *headerReader) close() {
	if h.source != nil {
		h.source.close()
	}
}

// readAt reads at least one byte.
func (h *headerReader) readAt(p []byte, offset int64) (int, error) {
	i := sort.Search(len(h.offsets), func(i int) bool { return h.offsets[i] > offset }) - 1
	part := &h.parts[i]
	offset -= h.offsets[i]
	switch {
	case part.data != nil:
		return copy(p, part.data[offset:]), nil
	case part.track == nil: // padding
		zeros := p[:min(int64(len(p)), part.size-offset)]
		clear(zeros)
		return len(zeros), nil
	}
	if h.encoded != part {
		h.encoded = nil // in case the encoding fails
		// A language's blocks come from its own MP4, and so need another source.
		if h.source == nil || h.source.files.mp4 != part.mp4 {
			h.close()
			h.source = part.mp4.openSamples()
		}
		if err := part.mp4.progressive.tables.encodeBlock(&h.encoder, h.source, part.track, part.block); err != nil {
			return 0, err
		}
		h.encoded = part
	}
	return copy(p, h.encoder.tables[part.table][offset:]), nil
}

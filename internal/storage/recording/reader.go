package recording

import (
	"errors"
	"fmt"
	"io"
	"sort"
)

// readBufferSize is the size of the read buffer for media files.
const readBufferSize = 128 << 10

// Reader is an io.ReadSeekCloser over an MP4, for http.ServeContent. It keeps two files open and
// uses about 200 KB of memory, whatever the length of the recording. The header of a progressive
// MP4 takes three more files and about 1 MB for 12 hours. A Reader is not safe for concurrent use,
// but an MP4 can have any number of Readers.
type Reader struct {
	mp4 *MP4
	pos int64

	header *headerReader // nil until a progressive MP4's header is read

	language *Reader // nil until a language's samples are read

	// The current piece, which is one recorded file (run) of the download.
	piece *downloadPiece
	index *index
	file  Media
	scan  scanner

	// The current segment.
	segmentIndex  int   // position in the piece, or -1 if no segment is loaded
	segmentOffset int64 // its offset from the start of the media
	assembly      assembly
	chunkIndex    int // index of the most recently read chunk in assembly.chunks

	buffer       []byte // buffered bytes of the media file
	bufferOffset int64  // offset of buffer in the media file
}

// Open returns a Reader at the start of the MP4. Files are opened on demand, and the caller must
// call Close.
func (m *MP4) Open() *Reader { return &Reader{mp4: m, segmentIndex: -1} }

// Close closes the open files.
func (r *Reader) Close() error {
	r.closePiece()
	r.closeHeader()
	r.closeLanguage()
	r.buffer = nil
	return nil
}

func (r *Reader) closeHeader() {
	if r.header != nil {
		r.header.close()
		r.header = nil
	}
}

func (r *Reader) closePiece() {
	if r.piece == nil {
		return
	}
	r.index.close()
	_ = r.file.Close()
	r.piece, r.index, r.file, r.segmentIndex = nil, nil, nil, -1
}

var errSeek = errors.New("seek before the start")

// Seek implements io.Seeker. It does no I/O.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.pos
	case io.SeekEnd:
		offset += r.mp4.size
	}
	if offset < 0 || whence < io.SeekStart || whence > io.SeekEnd {
		return 0, errSeek
	}
	r.pos = offset
	return offset, nil
}

// Read implements io.Reader. The error wraps ErrDamaged if a file does not match its index.
func (r *Reader) Read(p []byte) (n int, err error) {
	if r.mp4.isDeleted != nil && r.mp4.isDeleted() {
		return 0, errLanguageDeleted
	}
	for n < len(p) && r.pos < r.mp4.size {
		k, err := r.readSome(p[n:])
		if err != nil {
			// Return the good bytes first. The next call gets the same error.
			if n > 0 {
				return n, nil
			}
			return 0, fmt.Errorf("read download: %w", err)
		}
		n, r.pos = n+k, r.pos+int64(k)
	}
	if n == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// readSome reads at least one byte at r.pos, which must be before the end.
func (r *Reader) readSome(p []byte) (int, error) {
	if r.pos < int64(len(r.mp4.head)) {
		return copy(p, r.mp4.head[r.pos:]), nil
	}
	if r.pos < r.mp4.mediaOffset() {
		if r.mp4.progressive != nil {
			return r.readHeader(p)
		}
		// The sidx boxes follow the head, and all have the same size.
		at, size := r.pos-int64(len(r.mp4.head)), r.mp4.sidx[0].size()
		return r.readSidx(p, &r.mp4.sidx[at/size], at%size)
	}
	r.closeHeader()
	at := r.pos - r.mp4.mediaOffset()
	if l := r.mp4.languageAt(at); l != nil {
		return r.readLanguage(p, l, at-l.offset)
	}
	if err := r.seekSegment(at); err != nil {
		return 0, err
	}
	return r.readSegment(p, at-r.segmentOffset)
}

// readSegment reads at an offset in the current segment.
func (r *Reader) readSegment(p []byte, offset int64) (int, error) {
	// The segment consists of its generated head, and then the samples of each chunk. A chunk is
	// either generated silence, or a range of the media file that parameter sets may precede.
	a := &r.assembly
	if offset < int64(len(a.head)) {
		return copy(p, a.head[offset:]), nil
	}
	c := r.seekChunk(offset)
	offset -= c.dstOffset
	if c.generated != nil {
		return copy(p, c.generated[offset:]), nil
	}
	if c.hasParamSets {
		if offset < int64(len(r.piece.paramSets)) {
			return copy(p, r.piece.paramSets[offset:]), nil
		}
		offset -= int64(len(r.piece.paramSets))
	}
	if err := r.fill(c, offset); err != nil {
		return 0, err
	}
	b := r.buffer[c.srcOffset+offset-r.bufferOffset:]
	return copy(p, b[:min(int64(len(b)), c.size-offset)]), nil
}

// seekChunk sets r.chunkIndex to the chunk that contains an offset in the current segment, and
// returns that chunk.
func (r *Reader) seekChunk(offset int64) *placedChunk {
	chunks := r.assembly.chunks
	contains := func(k int) bool {
		return offset >= chunks[k].dstOffset && (k+1 == len(chunks) || offset < chunks[k+1].dstOffset)
	}
	// A sequential read is in the current chunk or the next one. Search only after a seek.
	if r.chunkIndex+1 < len(chunks) && contains(r.chunkIndex+1) {
		r.chunkIndex++
	} else if !contains(r.chunkIndex) {
		r.chunkIndex = sort.Search(len(chunks), func(k int) bool { return chunks[k].dstOffset > offset }) - 1
	}
	return &chunks[r.chunkIndex]
}

// readSidx reads at an offset in a sidx box.
func (r *Reader) readSidx(p []byte, s *sidx, offset int64) (int, error) {
	if offset < sidxHeaderSize {
		return copy(p, s.header(r.mp4.pieces[0].begin)[offset:]), nil
	}
	offset -= sidxHeaderSize
	reference := int(offset / sidxReferenceSize)
	// The piece has the references [first, last). s.append counts them from the piece's first one.
	piece, first, last := s.locate(r.mp4.pieces, reference)
	if err := r.openPiece(piece); err != nil {
		return 0, err
	}
	const limit = 512 // references generated per call
	referenceCount := 1 + int(min(int64(len(p)), limit*sidxReferenceSize)/sidxReferenceSize)
	b, err := s.append(nil, piece, r.index, reference-first, min(reference+referenceCount, last)-first)
	if err != nil {
		return 0, err
	}
	return copy(p, b[offset%sidxReferenceSize:]), nil
}

// openPiece makes p the current piece and opens its files.
func (r *Reader) openPiece(p *downloadPiece) error {
	if r.piece == p {
		return nil
	}
	r.closePiece()
	x, err := openIndex(r.mp4.dir, &p.run)
	if err != nil {
		return err
	}
	f, err := openMedia(r.mp4.dir, r.mp4.remote, p.run.Name)
	if err != nil {
		x.close()
		return fmt.Errorf("open recorded file: %w", err)
	}
	r.piece, r.index, r.file, r.scan.file = p, x, f, f
	r.segmentIndex, r.buffer, r.bufferOffset = -1, r.buffer[:0], 0
	return nil
}

// seekSegment loads the segment that contains the given offset, which is counted from the start of
// the media.
func (r *Reader) seekSegment(offset int64) error {
	if r.segmentIndex >= 0 && offset >= r.segmentOffset && offset < r.segmentOffset+r.assembly.size {
		return nil
	}
	pieces := r.mp4.pieces
	pieceIndex := sort.Search(len(pieces), func(i int) bool { return pieces[i].offset > offset }) - 1
	piece := &pieces[pieceIndex]
	if err := r.openPiece(piece); err != nil {
		return err
	}
	// A sequential read continues with the next segment. After a seek, search the index for the
	// last segment that starts at or before the offset.
	i := r.segmentIndex + 1
	if r.segmentIndex < 0 || offset != r.segmentOffset+r.assembly.size { // not a sequential read
		n, err := r.index.search(piece.segmentCount, func(e *entry) bool { return piece.offsetOf(e) > offset })
		if err != nil {
			return err
		}
		i = max(n-1, 0)
	}
	r.segmentIndex = -1 // no segment is loaded until the loop succeeds
	for ; i < piece.segmentCount; i++ {
		e, err := r.index.readEntry(i)
		if err != nil {
			return err
		}
		if e.Size == 0 {
			continue // a gap has no bytes in the download
		}
		if err := r.assemble(&e); err != nil {
			return fmt.Errorf("%s.mp4, segment %d: %w", piece.run.Name, e.Number, err)
		}
		r.segmentOffset = piece.offsetOf(&e)
		if offset < r.segmentOffset || offset >= r.segmentOffset+r.assembly.size {
			break // the index is inconsistent
		}
		r.segmentIndex, r.chunkIndex = i, 0
		return nil
	}
	return fmt.Errorf("index of %s: no segment contains offset %d: %w", piece.run.Name, offset, ErrDamaged)
}

// fill ensures that the buffer contains the byte at the given offset within chunk c. It reads ahead
// through the following chunks while they are close together in the file.
func (r *Reader) fill(c *placedChunk, offset int64) error {
	if skip := c.srcOffset + offset - r.bufferOffset; skip >= 0 && skip < int64(len(r.buffer)) {
		return nil
	}
	// Reading past the small audio chunks between two video chunks is cheap. Reading past the video
	// between two audio chunks is expensive, so read-ahead stops at a gap of this many bytes.
	const maxGap = 4 << 10
	readSize := c.size - offset
	end := c.srcOffset + c.size
	for _, next := range r.assembly.chunks[r.chunkIndex+1:] {
		if next.srcOffset < end || next.srcOffset-end > maxGap || readSize >= readBufferSize {
			break
		}
		readSize += next.srcOffset + next.size - end
		end = next.srcOffset + next.size
	}
	if r.buffer == nil {
		r.buffer = make([]byte, 0, readBufferSize)
	}
	r.buffer, r.bufferOffset = r.buffer[:min(readSize, readBufferSize)], c.srcOffset+offset
	if _, err := r.file.ReadAt(r.buffer, r.bufferOffset); err != nil {
		r.buffer = r.buffer[:0]
		return fmt.Errorf("read %s: %w", r.piece.run.Name+mediaExt, eofAsDamaged(err))
	}
	return nil
}

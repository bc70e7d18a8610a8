package recording

import (
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"sort"
)

// sampleSource reads the samples of a download's segments, from the sample cache or else from the
// media. It numbers the segments from 0, and skips the gaps (index entries without media). The numbers
// thus do not depend on how a replica splits the segments into runs (files). A piece is a run within
// the download. A sampleSource is not safe for concurrent use.
type sampleSource struct {
	files Reader   // has the current piece and its open files
	cache *os.File // nil if there is none
	// borrowed is the path of that file if it is another recording's cache, as in a Concat.
	borrowed sampleCache

	number   int64 // of the current segment, or -1
	position int   // of the current segment in its piece
	entry    entry

	recorded segmentSamples // the current segment's samples, as recorded
	segment  assembly       // the result of load: those samples and any inserted silence, by download track
	buffer   []byte
}

// openSamples returns a source for a progressive MP4. The caller must close it.
func (m *MP4) openSamples() *sampleSource {
	cache, _ := os.Open(string(m.progressive.tables.cache)) // without it, the media is read
	return &sampleSource{files: Reader{mp4: m}, cache: cache, number: -1}
}

func (s *sampleSource) close() {
	s.files.closePiece()
	s.closeCache()
}

func (s *sampleSource) closeCache() {
	if s.cache != nil {
		_ = s.cache.Close() // closing a read-only file cannot lose data
	}
}

// seek makes the segment with the given number the current one.
func (s *sampleSource) seek(number int64) error {
	pieces := s.files.mp4.pieces
	// A piece's firstSequence counts the same segments, but from 1.
	piece := &pieces[sort.Search(len(pieces), func(i int) bool { return pieces[i].firstSequence-1 > number })-1]
	earlier := number - (piece.firstSequence - 1) // segments before it in the piece
	isNext := piece == s.files.piece && s.number >= 0 && number == s.number+1
	s.number = -1 // no segment is current until the loop below succeeds
	if err := s.files.openPiece(piece); err != nil {
		return err
	}
	// The next segment needs no search. The loop below skips the gaps, which have no number.
	position := s.position + 1
	if !isNext {
		var err error
		position, err = s.files.index.search(piece.segmentCount, func(e *entry) bool { return e.total().mediaSegments > earlier })
		if err != nil {
			return err
		}
	}
	for ; position < piece.segmentCount; position++ {
		e, err := s.files.index.readEntry(position)
		if err != nil {
			return err
		}
		if e.Size > 0 {
			s.number, s.position, s.entry = number, position, e
			return nil
		}
	}
	return fmt.Errorf("index of %s: fewer segments than its totals: %w", piece.run.Name, ErrDamaged)
}

// load fills s.segment with the current segment's samples. It reports whether they came from the
// cache's record at the given location.
func (s *sampleSource) load(at recordLocation) (wasCached bool, err error) {
	piece := s.files.piece
	if at.salvaged != nil { // the segment is damaged, and these are its readable samples
		s.recorded = segmentSamples{}
		s.recorded.parse(at.salvaged) // cannot fail, because salvage has encoded it
		_, err := s.segment.loadSamples(piece, &s.entry, &s.recorded)
		return false, err
	}
	if s.readRecord(at) && s.loadComplete() == nil {
		return true, nil
	}
	s.recorded = segmentSamples{} // drop any tracks that a bad record has added
	err = s.recorded.scan(&s.files.scan, &s.entry)
	if err == nil {
		err = s.loadComplete()
	}
	if err != nil {
		return false, fmt.Errorf("%s.mp4, segment %d: %w", piece.run.Name, s.entry.Number, err)
	}
	return false, nil
}

// loadComplete fills s.segment from s.recorded. It returns ErrDamaged if the samples do not match the
// index entry, from which the download's size was computed.
func (s *sampleSource) loadComplete() error {
	found, err := s.segment.loadSamples(s.files.piece, &s.entry, &s.recorded)
	if err != nil {
		return err
	}
	if found != s.entry.counts {
		return fmt.Errorf("samples do not match the index: %w", ErrDamaged)
	}
	return nil
}

// readRecord reads a record into s.recorded, and reports whether it is the current segment's.
func (s *sampleSource) readRecord(at recordLocation) bool {
	if at.borrowed != noSampleCache && at.borrowed != s.borrowed {
		s.closeCache()
		s.borrowed = at.borrowed
		s.cache, _ = os.Open(string(at.borrowed)) // without it, the media is read
	}
	if s.cache == nil || at.size == 0 {
		return false
	}
	s.buffer = slices.Grow(s.buffer[:0], at.size)[:at.size]
	if _, err := s.cache.ReadAt(s.buffer, at.offset); err != nil {
		return false
	}
	if !isSampleRecord(s.buffer) || sampleKey(s.buffer[sampleKeyOffset:]) != sampleKey(s.entry.SHA256[:]) {
		return false
	}
	return s.recorded.parse(s.buffer[sampleRecordHeader : at.size-crc32.Size])
}

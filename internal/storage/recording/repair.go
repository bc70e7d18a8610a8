package recording

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// RepairReport describes what Repair did.
type RepairReport struct {
	Segments int      // complete or partial segments that were added to an index
	BytesCut int64    // bytes of partly written chunks and entries that were removed
	Removed  []string // runs that were deleted because they were empty
	Damaged  []string // corrupt or unknown files, which were left unchanged
}

// Clean reports whether there was nothing to repair.
func (r *RepairReport) Clean() bool {
	return r.Segments == 0 && r.BytesCut == 0 && len(r.Removed) == 0 && len(r.Damaged) == 0
}

// verifiedSegments is the number of segments that Repair verifies at the end of each run. After a
// power failure, the index on disk may list media that was never synced. Fewer segments than this
// are recorded between two syncs.
const verifiedSegments = 12

// Repair recovers the recording in dir after a crash. It truncates partly written data and indexes
// complete chunks, so a run's last segment may be shorter than the original. No writer may be
// active.
//
// Repair uses bounded memory and reads only the end of each run. It reports files that it does not
// understand and leaves them alone, so it never deletes usable media. A missing directory is not an
// error.
func Repair(dir string) (RepairReport, error) {
	var report RepairReport
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return report, nil
	}
	if err != nil {
		return report, fmt.Errorf("repair recording: %w", err)
	}
	for _, f := range files {
		if isCacheFile(f.Name()) {
			continue
		}
		stem, isIndex := strings.CutSuffix(f.Name(), indexExt)
		name, ok := ParseName(stem)
		if !isIndex || !ok {
			// The file is not a run's index. Report it, unless it is a media file that has an
			// index.
			mediaStem, isMedia := strings.CutSuffix(f.Name(), mediaExt)
			if !isMedia || !hasIndex(files, mediaStem) {
				report.Damaged = append(report.Damaged, f.Name())
			}
			continue
		}
		switch err := repairRun(dir, name, &report); {
		case errors.Is(err, ErrDamaged):
			report.Damaged = append(report.Damaged, f.Name())
		case err != nil:
			return report, fmt.Errorf("repair run %v: %w", name, err)
		}
	}
	return report, atomicfile.Sync(dir)
}

// hasIndex reports whether files contains the index of the run named stem.
func hasIndex(files []fs.DirEntry, stem string) bool {
	for _, f := range files {
		if f.Name() == stem+indexExt {
			return true
		}
	}
	return false
}

// repairRun repairs one run, or removes it if it has no complete chunks.
func repairRun(dir string, name Name, report *RepairReport) error {
	path := filepath.Join(dir, name.String())
	index, err := os.OpenFile(path+indexExt, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path+mediaExt, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		report.Removed = append(report.Removed, name.String())
		return errors.Join(index.Close(), os.Remove(index.Name()))
	}
	if err != nil {
		return errors.Join(err, index.Close())
	}
	w := &Writer{index: index, media: file, hash: sha256.New(), dirty: true}
	err = w.repair(name, report)
	// A damaged run without any chunks has nothing worth keeping, so it is removed below as empty.
	if errors.Is(err, ErrDamaged) && hasNoChunks(file) {
		err = nil
	}
	if err == nil && w.entryCount == 0 {
		report.Removed = append(report.Removed, name.String())
		return w.discard()
	}
	if err == nil {
		err = w.Sync()
	}
	return errors.Join(err, file.Close(), index.Close())
}

// hasNoChunks reports whether a media file has no chunks. A crash leaves such a file if it happens
// before the index header has reached the disk.
func hasNoChunks(f *os.File) bool {
	b := make([]byte, 64<<10)
	n, err := f.ReadAt(b, 0)
	// The file must end within 64 KiB, which covers an init segment, and lack the box that starts a
	// chunk.
	return errors.Is(err, io.EOF) && !bytes.Contains(b[:n], []byte("moof"))
}

// repair recovers the run in the Writer's open files. Afterwards, w.entryCount is 0 if the run has
// no complete chunks.
func (w *Writer) repair(name Name, report *RepairReport) error {
	var err error
	if w.run, err = readHeader(w.index, name); err != nil {
		return err
	}
	indexInfo, err := w.index.Stat()
	if err != nil {
		return err
	}
	mediaInfo, err := w.media.Stat()
	if err != nil {
		return err
	}
	mediaSize := mediaInfo.Size()
	s := &scanner{file: w.media}
	if err := w.findValidPrefix(s, countEntries(indexInfo), mediaSize); err != nil {
		return err
	}
	w.mediaEnd = w.run.InitSize
	if w.last != nil {
		w.mediaEnd = w.last.end()
	}
	if mediaSize >= w.run.InitSize {
		countBefore := w.entryCount
		if err := w.recover(s, mediaSize); err != nil {
			return err
		}
		report.Segments += w.entryCount - countBefore
	}
	report.BytesCut += max(0, mediaSize-w.mediaEnd)
	if excess := indexInfo.Size() - headerSize - int64(w.entryCount)*entrySize; excess > 0 {
		report.BytesCut += excess
	}
	if w.entryCount == 0 {
		return nil // the caller removes its files
	}
	return w.Rollback() // truncates both files to the indexed segments
}

// findValidPrefix sets w.entryCount and w.last to the valid prefix of the index. It verifies the
// last entries against the media, oldest first, and stops at the first mismatch. The caller then
// rebuilds the later entries from the media.
func (w *Writer) findValidPrefix(s *scanner, count int, mediaSize int64) error {
	idx := &index{run: w.run, file: w.index, entryCount: count}
	count, err := countWithoutTornEnd(idx, count, mediaSize)
	if err != nil {
		return err
	}
	w.entryCount, w.last = max(0, count-verifiedSegments), nil
	if w.entryCount > 0 {
		e, err := idx.readEntry(w.entryCount - 1)
		if err != nil {
			return err // a crash cannot cause damage this far from the end
		}
		w.last = &e
	}
	for ; w.entryCount < count; w.entryCount++ {
		e, err := w.verifyNextEntry(s, idx)
		if errors.Is(err, ErrDamaged) {
			return nil // the valid prefix ends here, and the caller rebuilds the rest
		}
		if err != nil {
			return err
		}
		w.last = &e
	}
	return nil
}

// countWithoutTornEnd lowers a count of index entries by the trailing ones that are corrupt or
// whose media is not all in the file.
func countWithoutTornEnd(idx *index, count int, mediaSize int64) (int, error) {
	for ; count > 0; count-- {
		e, err := idx.readEntry(count - 1)
		if err == nil && e.end() <= mediaSize {
			break
		}
		if err != nil && !errors.Is(err, ErrDamaged) {
			return 0, err
		}
	}
	return count, nil
}

// verifyNextEntry returns the entry after w.last. The error wraps ErrDamaged if the entry is
// corrupt, does not start where w.last ends, or does not match its chunks.
func (w *Writer) verifyNextEntry(s *scanner, idx *index) (entry, error) {
	e, err := idx.readEntry(w.entryCount)
	if err != nil {
		return entry{}, err
	}
	if w.last != nil && e.Offset != w.last.end() {
		return entry{}, ErrDamaged
	}
	err = w.checkChunks(s, &e)
	return e, err
}

// Segment durations for recovered media, whose original boundaries are unknown. They approximate
// the rules of segmenter/cutter.
const (
	// keyframeCutAfter is the duration after which a keyframe starts a new segment.
	keyframeCutAfter = 1900 * time.Millisecond
	// forcedCutAfter is the duration after which any frame starts a new segment.
	forcedCutAfter = 2400 * time.Millisecond
)

// recover groups the complete chunks after the last entry into segments and indexes them. A chunk is
// a moof and mdat pair with samples of one track.
func (w *Writer) recover(s *scanner, mediaSize int64) error {
	var current recoveredSegment
	finish := func() error {
		if current.partial.counts.chunks == 0 {
			return nil
		}
		e := current.entry(&w.run, w.NextNumber(), w.entryCount == 0)
		current = recoveredSegment{}
		if err := w.hashEntry(&e); err != nil {
			return err
		}
		return w.writeEntry(&e)
	}
	for {
		c, err := w.readChunk(s, w.mediaEnd, mediaSize)
		if errors.Is(err, ErrDamaged) {
			return finish() // the file ends here, or the next chunk is incomplete
		}
		if err != nil {
			return err
		}
		if current.partial.counts.chunks > 0 && current.endsBefore(&c) {
			if err := finish(); err != nil {
				return err
			}
		}
		current.addChunk(&c, w.mediaEnd)
		w.mediaEnd += c.size
	}
}

// hashEntry computes an entry's SHA-256 from the media file.
func (w *Writer) hashEntry(e *entry) error {
	w.hash.Reset()
	if _, err := io.Copy(w.hash, io.NewSectionReader(w.media, e.Offset, e.Size)); err != nil {
		return fmt.Errorf("read segment %d: %w", e.Number, err)
	}
	w.hash.Sum(e.SHA256[:0])
	return nil
}

// recoveredSegment is a segment being rebuilt from chunks.
type recoveredSegment struct {
	partial         entry         // only the offset, size, counts, minDTS and maxEnd are set
	hasVideo        bool          // has a video chunk
	start, duration time.Duration // of the video, or of the audio if there is no video
	independent     bool          // starts with a keyframe
}

// endsBefore reports whether the segment must end before chunk c.
func (s *recoveredSegment) endsBefore(c *trackChunk) bool {
	if s.partial.counts.chunks >= maxChunks || s.partial.counts.samples+int64(c.samples) > maxSamples {
		return true
	}
	if s.hasVideo && !c.isVideo {
		return false // only video ends a segment that has video
	}
	length := c.start - s.start
	return length >= keyframeCutAfter && c.independent || length >= forcedCutAfter
}

// addChunk appends a chunk that is stored at the given offset in the media file.
func (s *recoveredSegment) addChunk(c *trackChunk, offset int64) {
	if s.partial.counts.chunks == 0 {
		s.partial.Offset, s.partial.minDTS, s.partial.maxEnd = offset, c.start, c.start+c.length
		s.start, s.independent = c.start, c.independent
	}
	// The segment's first video chunk overrides the start and keyframe flag taken from earlier
	// audio.
	if c.isVideo && !s.hasVideo {
		s.hasVideo = true
		s.start, s.duration, s.independent = c.start, 0, c.independent
	}
	// A segment's duration is measured on its video, or on its audio if there is no video.
	if c.isVideo == s.hasVideo {
		s.duration += c.length
	}
	s.partial.minDTS, s.partial.maxEnd = min(s.partial.minDTS, c.start), max(s.partial.maxEnd, c.start+c.length+c.overhang)
	s.partial.counts = s.partial.counts.plus(c.tally())
	s.partial.Chunks++
	s.partial.Size += c.size
}

// entry returns the segment's index entry. isFirst is true for the first segment of the
// run.
func (s *recoveredSegment) entry(run *Run, number uint64, isFirst bool) entry {
	e := s.partial
	length := s.duration
	// If the video stopped but the audio continued, use the audio's duration.
	if fullLength := e.maxEnd - s.start; fullLength > length+time.Second {
		length = fullLength
	}
	e.Number, e.Start, e.Duration, e.Date = number, s.start, min(length, time.Hour), run.date(s.start)
	e.Independent, e.Discontinuity = s.independent, isFirst && run.Discontinuity
	return e
}

// trackChunk is a scanned chunk that belongs to one of the run's tracks.
type trackChunk struct {
	scannedChunk
	start, length time.Duration
	isVideo       bool
	overhang      time.Duration // see Run.overhang
}

// readChunk reads the header of a chunk and looks up its track.
func (w *Writer) readChunk(s *scanner, at, limit int64) (trackChunk, error) {
	c, err := s.readChunkHeader(at, limit)
	if err != nil {
		return trackChunk{}, err
	}
	for i := range w.run.Tracks {
		if t := &w.run.Tracks[i]; t.ID == c.track {
			return trackChunk{
				scannedChunk: c,
				start:        media.TicksToDuration(c.dts, t.Timescale),
				length:       media.TicksToDuration(c.duration, t.Timescale),
				isVideo:      t.Kind == media.Video.String(),
				overhang:     w.run.overhang(&c.fragment),
			}, nil
		}
	}
	return trackChunk{}, fmt.Errorf("chunk of unknown track %d: %w", c.track, ErrDamaged)
}

func (c *trackChunk) tally() tally {
	t := tally{payloadBytes: c.payloadBytes, samples: int64(c.samples), chunks: 1}
	if c.isVideo && c.independent {
		t.keyframes = 1
	}
	return t
}

// checkChunks verifies that an entry's chunks parse and match its tally.
func (w *Writer) checkChunks(s *scanner, e *entry) error {
	found := tally{mediaSegments: e.counts.mediaSegments}
	for at := e.Offset; at < e.end(); {
		c, err := w.readChunk(s, at, e.end())
		if err != nil {
			return err
		}
		found = found.plus(c.tally())
		at += c.size
	}
	if found != e.counts {
		return fmt.Errorf("segment %d has %+v, expected %+v: %w", e.Number, found, e.counts, ErrDamaged)
	}
	return nil
}

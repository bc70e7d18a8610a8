package recording

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// ErrOrder means that a segment does not follow the previous one.
var ErrOrder = errors.New("segment out of order")

// Writer writes one run: a media file of consecutive segments, and its index. The "open segment" is
// the segment that is currently receiving parts. A Writer is not safe for concurrent use. After Flush
// or EndSegment fails, the caller can retry it or call Rollback.
type Writer struct {
	run   Run
	media *os.File
	index *os.File

	mediaEnd   int64  // file offset at which the written media ends
	entryCount int    // number of entries written
	last       *entry // the last entry written, or nil
	dirty      bool   // written to since the last Sync
	buffer     []byte // for encoding entries

	openEntry     entry     // the open segment; only Size, counts, minDTS and maxEnd are set
	hash          hash.Hash // SHA-256 state of the open segment
	segmentErr    error     // why the open segment cannot be recorded
	batch         [][]byte  // chunks that have not been written yet
	bufferedBytes int64     // total size of batch

	merged  runningHash // hashes each group of segments between keyframes
	samples sampleCacheWriter
}

// Create starts a run in dir, which it creates if necessary, and writes the init segment. If there
// are already runs with the same init segment, the new run gets a higher piece number. The
// directory entries and the header are on disk when Create returns.
func Create(dir string, run Run, init []byte) (*Writer, error) {
	return createRun(dir, run, init, sampleCacheOf(dir, run.Rendition))
}

func createRun(dir string, run Run, init []byte, cache sampleCache) (*Writer, error) {
	run.InitSize = int64(len(init))
	run.deriveFields()
	if err := run.check(); err != nil {
		return nil, fmt.Errorf("begin run %s: %w", run.Name, err)
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create recording directory: %w", err)
	}
	w := &Writer{
		run:     run,
		hash:    sha256.New(),
		merged:  runningHash{dir: dir},
		samples: sampleCacheWriter{cache: cache},
	}
	if err := w.create(dir); err != nil {
		return nil, err
	}
	err := w.begin(init)
	if err == nil {
		err = atomicfile.Sync(dir)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("begin run %s: %w", w.run.Name, err), w.discard())
	}
	return w, nil
}

// create creates the run's files. The piece number is higher than that of any existing run with the
// same init segment, so that the name of a run deleted by TrimOldest is never reused.
func (w *Writer) create(dir string) error {
	names, err := listRuns(dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		name := w.run.name()
		hasSameInit := n.Rendition == name.Rendition && n.Epoch == name.Epoch && n.Index == name.Index
		if hasSameInit && n.Piece >= name.Piece {
			w.run.Piece = n.Piece + 1
		}
	}
	w.run.deriveFields()
	path := filepath.Join(dir, w.run.Name)
	index, err := os.OpenFile(path+indexExt, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return fmt.Errorf("begin run: %w", err)
	}
	// Create the index first, so that media never exists without an index, and never overwrite
	// media.
	file, err := os.OpenFile(path+mediaExt, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return errors.Join(fmt.Errorf("begin run: %w", err), index.Close(), os.Remove(index.Name()))
	}
	w.index, w.media = index, file
	return nil
}

// begin writes and syncs the header and the init segment, without which the media would be
// unusable.
func (w *Writer) begin(init []byte) error {
	header, err := appendHeader(nil, &w.run)
	if err != nil {
		return err
	}
	if _, err := w.index.WriteAt(header, 0); err != nil {
		return err
	}
	if _, err := w.media.WriteAt(init, 0); err != nil {
		return err
	}
	w.mediaEnd = w.run.InitSize
	return errors.Join(syncData(w.index), syncData(w.media))
}

// Run describes the run being written.
func (w *Writer) Run() Run { return w.run }

// Len returns the number of recorded segments.
func (w *Writer) Len() int { return w.entryCount }

// NextNumber returns the media sequence number of the open or next segment.
func (w *Writer) NextNumber() uint64 { return w.run.First + uint64(w.entryCount) }

// Bytes returns the total size written to both files.
func (w *Writer) Bytes() int64 { return w.mediaEnd + headerSize + int64(w.entryCount)*entrySize }

// Buffered returns the number of bytes that are buffered but not yet written.
func (w *Writer) Buffered() int64 { return w.bufferedBytes }

// Duration returns the duration of the recorded segments.
func (w *Writer) Duration() time.Duration {
	if w.last == nil {
		return 0
	}
	return w.last.maxEnd - w.last.minDTS
}

// AddPart adds the next part to the open segment. It does no I/O, and keeps references to the
// chunks' bytes until Flush or EndSegment.
func (w *Writer) AddPart(p *media.Part) {
	for _, c := range p.Chunks {
		if err := w.countChunk(c); err != nil && w.segmentErr == nil {
			w.segmentErr = fmt.Errorf("chunk %d: %w", c.Seq, err)
		}
		w.openEntry.Size += int64(len(c.Data))
		_, _ = w.hash.Write(c.Data) // never fails
		w.batch = append(w.batch, c.Data)
		w.bufferedBytes += int64(len(c.Data))
	}
}

// countChunk validates a chunk and adds it to the open segment's totals.
func (w *Writer) countChunk(c *media.Chunk) error {
	moof := cutBox(c.Data, "moof")
	f, err := parseFragment(moof)
	if err != nil {
		return err
	}
	if f.payloadBytes != int64(len(c.Data)-len(moof)-boxHeaderSize) || f.track != c.Track {
		return errLayout
	}
	start := c.Start()
	end := start + c.Length() + w.run.overhang(&f)
	if w.openEntry.counts.chunks == 0 {
		w.openEntry.minDTS, w.openEntry.maxEnd = start, end
	}
	w.openEntry.minDTS, w.openEntry.maxEnd = min(w.openEntry.minDTS, start), max(w.openEntry.maxEnd, end)
	t := tally{payloadBytes: f.payloadBytes, samples: int64(f.samples), chunks: 1}
	if v := w.run.track(media.Video); f.independent && v != nil && c.Track == v.ID {
		t.keyframes = 1
	}
	w.openEntry.counts = w.openEntry.counts.plus(t)
	if w.openEntry.counts.chunks > maxChunks || w.openEntry.counts.samples > maxSamples {
		return errTooManyFrames
	}
	w.samples.open.addChunk(&f)
	return nil
}

var errTooManyFrames = errors.New("too many frames in one segment: the encoder's timestamps are barely advancing")

// Flush writes the buffered chunks.
func (w *Writer) Flush() error {
	if w.bufferedBytes == 0 {
		return nil
	}
	w.dirty = true
	for rest, offset := w.batch, w.mediaEnd; len(rest) > 0; {
		n, err := writeVector(w.media, rest[:min(len(rest), maxVector)], offset)
		if err != nil {
			return fmt.Errorf("record: %w", err)
		}
		if n == 0 {
			return fmt.Errorf("record: %w", errEmptyWrite)
		}
		offset += int64(n)
		// Drop the slices that were written completely.
		for ; len(rest) > 0 && n >= len(rest[0]); rest = rest[1:] {
			n -= len(rest[0])
		}
		if n > 0 { // a short write within a slice, usually from a full disk
			m, err := w.media.WriteAt(rest[0][n:], offset)
			if err != nil {
				return fmt.Errorf("record: %w", err)
			}
			offset, rest = offset+int64(m), rest[1:]
		}
	}
	w.mediaEnd += w.bufferedBytes
	w.dropBuffered()
	return nil
}

var errEmptyWrite = errors.New("nothing was written")

// dropBuffered drops the buffered chunks.
func (w *Writer) dropBuffered() {
	clear(w.batch) // do not keep the chunks alive
	w.batch, w.bufferedBytes = w.batch[:0], 0
}

// EndSegment completes the open segment: it flushes the media and then writes the index entry. It
// returns ErrOrder if s.Number is not NextNumber, or if some parts of s were not added. It also
// fails if the segment has too many chunks, or if a chunk is not in the format of segmenter/cmaf.
func (w *Writer) EndSegment(s *media.Segment) error {
	if s.Number != w.NextNumber() || int64(s.Size) != w.openEntry.Size {
		return fmt.Errorf("record segment %d (%d bytes): expected segment %d (%d bytes): %w",
			s.Number, s.Size, w.NextNumber(), w.openEntry.Size, ErrOrder)
	}
	if w.segmentErr != nil {
		return fmt.Errorf("record segment %d: %w", s.Number, w.segmentErr)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	e := w.openEntry
	e.Segment = Segment{
		Number:        s.Number,
		Offset:        w.mediaEnd - e.Size,
		Size:          e.Size,
		Start:         s.Start,
		Duration:      s.Duration,
		Date:          s.Date,
		Discontinuity: s.Discontinuity || w.entryCount == 0 && w.run.Discontinuity,
		Independent:   s.Independent,
		Chunks:        int(e.counts.chunks),
	}
	if e.Size > 0 {
		w.hash.Sum(e.SHA256[:0])
	}
	if e.Size > 0 && !w.run.RewindOnly {
		w.samples.endSegment(&e)
	}
	segmentHash := w.hash // writeEntry replaces w.hash
	if err := w.writeEntry(&e); err != nil {
		return err
	}
	w.merged.add(RunSegment{&w.run, e.Segment}, segmentHash, w.media)
	return nil
}

// writeEntry writes the entry for a segment whose media has been written.
func (w *Writer) writeEntry(e *entry) error {
	e.accumulate(w.last)
	w.buffer = e.append(w.buffer[:0], w.entryCount)
	w.dirty = true
	if _, err := w.index.WriteAt(w.buffer, headerSize+int64(w.entryCount)*entrySize); err != nil {
		return fmt.Errorf("record segment %d: %w", e.Number, err)
	}
	w.last = e
	w.resetSegment()
	w.entryCount++
	return nil
}

// resetSegment resets the open segment.
func (w *Writer) resetSegment() {
	w.openEntry, w.segmentErr = entry{}, nil
	w.hash = sha256.New()
	w.samples.open.reset()
}

// Rollback discards the open segment and truncates the files to the recorded segments.
func (w *Writer) Rollback() error {
	w.dropBuffered()
	w.resetSegment()
	w.mediaEnd = w.run.InitSize
	if w.last != nil {
		w.mediaEnd = w.last.end()
	}
	w.dirty = true
	if err := errors.Join(w.media.Truncate(w.mediaEnd), w.index.Truncate(headerSize+int64(w.entryCount)*entrySize)); err != nil {
		return fmt.Errorf("truncate recording: %w", err)
	}
	return nil
}

// Sync flushes both files to disk, the media first, so that the index does not refer to missing
// media.
func (w *Writer) Sync() error {
	if !w.dirty {
		return nil
	}
	if err := errors.Join(syncData(w.media), syncData(w.index)); err != nil {
		return fmt.Errorf("sync recording: %w", err)
	}
	w.dirty = false
	return nil
}

// Close discards the open segment, and syncs and closes the files. It deletes them if the run is
// empty.
func (w *Writer) Close() error {
	w.merged.flush()
	w.samples.flush()
	err := w.Rollback()
	if w.entryCount == 0 {
		return errors.Join(err, w.discard())
	}
	return errors.Join(err, w.Sync(), w.media.Close(), w.index.Close())
}

// discard closes and removes the files.
func (w *Writer) discard() error {
	return errors.Join(
		w.media.Close(), w.index.Close(),
		os.Remove(w.media.Name()), os.Remove(w.index.Name()),
	)
}

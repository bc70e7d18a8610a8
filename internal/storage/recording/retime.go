package recording

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"shoal/internal/media"
)

// This file makes a replay whose start is trimmed begin at time 0, because programs that save an HLS
// playlist keep its timestamps. The files on disk do not change. Instead, a fixed shift is subtracted
// from the decode time (DTS) in each chunk's tfdt box while the media is read.

// Retimed returns a view of the section r in which the media starts at decode time 0. It returns r
// itself if the section cannot have lost its start, because it sets neither From nor Format, or if
// the media already starts at 0. Only the media is rewritten; the view's indexes keep the recorded
// times. Runs with rewritten media get new names, because caches identify a run's bytes by its
// name.
func (r *Recording) Retimed() (*Recording, error) {
	if r.section.From == (Position{}) && r.section.Format == (Format{}) {
		return r, nil
	}
	main := r.Runs(media.Main)
	if len(main) == 0 {
		return r, nil
	}
	start, err := r.minDTS(main[0])
	if err != nil {
		return nil, fmt.Errorf("retime recording: %w", err)
	}
	if start < time.Millisecond { // the shift is in whole milliseconds, so it would be 0
		return r, nil
	}
	view := &Recording{dir: r.dir, parent: r.parent, section: r.section, shift: start.Truncate(time.Millisecond)}
	// The clock may restart in a later epoch, that is, when a node claims the stream again. The
	// shift would make that epoch's times negative, so it and all later epochs keep their times.
	for _, run := range main {
		if run.Epoch != main[0].Epoch && run.Start < view.shift {
			view.unshiftedFrom = run.Epoch
			break
		}
	}
	files := retimedFiles{view: view, section: r, sources: map[string]Run{}}
	for _, run := range r.runs {
		source := run
		if view.Shift(&run) > 0 {
			run = r.renameShifted(run, view.shift)
		}
		view.runs = append(view.runs, run)
		files.sources[run.Name] = source
	}
	// Despite its name, the field remote can replace any media files, also local ones.
	view.remote = files
	return view, nil
}

// renameShifted returns a run under the name that it has when its times are shifted.
func (r *Recording) renameShifted(run Run, shift time.Duration) Run {
	// The new name has no index file. A runCut makes openIndex use the recorded run's file, so an
	// untrimmed run gets a runCut that covers all of its segments.
	if run.cut == nil {
		run.cut = &runCut{source: run, count: r.Len(run)}
	}
	// Piece is part of the name. Derive it from the shift, so that each shift has its own name. The
	// top bit keeps it distinct from the piece numbers of recorded runs.
	run.Piece = 1<<31 | crc32.Checksum(fmt.Appendf(nil, "%s %d", run.Name, shift), castagnoli)
	run.Name = run.name().String()
	return run
}

// minDTS returns the lowest decode time of a run.
func (r *Recording) minDTS(run Run) (time.Duration, error) {
	// If the run's start is trimmed, the index lacks the value, so it is read from the media.
	if run.cut != nil && run.cut.skipped > 0 {
		return run.cut.minDTS(r.dir, r.remote, run.Name)
	}
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return 0, err
	}
	defer x.close()
	first, err := x.readEntry(0)
	return first.minDTS, err
}

// Shift returns the duration that a view from Retimed subtracts from a run's decode times, in whole
// milliseconds. If the recorded clock restarted in some epoch, the shift is 0 for that epoch and
// all later epochs.
func (r *Recording) Shift(run *Run) time.Duration {
	if r.unshiftedFrom != (media.Epoch{}) && run.Epoch.Compare(r.unshiftedFrom) >= 0 {
		return 0
	}
	return r.shift
}

// retimedFiles opens the media of a view from Retimed.
type retimedFiles struct {
	view, section *Recording
	sources       map[string]Run // the section's runs, by their names in the view
}

// Open implements RemoteMedia. It wraps the section's file in a retimedFile if the run is shifted.
func (s retimedFiles) Open(name string) (Media, error) {
	run := s.sources[name]
	f, err := s.section.Media(run)
	if err != nil {
		return f, err
	}
	if s.view.Shift(&run) == 0 {
		return f, nil
	}
	x, err := openIndex(s.section.dir, &run)
	if err != nil {
		_ = f.Close() // closing a read-only file cannot lose data
		return nil, err
	}
	return &retimedFile{Media: f, index: x, scan: scanner{file: f}, shift: s.view.Shift(&run)}, nil
}

// retimedFile rewrites the decode time of each chunk as it is read. It is not safe for concurrent
// use.
type retimedFile struct {
	Media
	index *index
	scan  scanner
	shift time.Duration

	segmentStart, segmentEnd int64 // byte range of the current segment
	patches                  []tfdtPatch
}

// tfdtPatch is the shifted decode time of one chunk, and the file offset of the bytes that it
// replaces.
type tfdtPatch struct {
	offset int64
	value  [8]byte
}

func (f *retimedFile) Close() error {
	f.index.close()
	return f.Media.Close()
}

// ReadAt reads the recorded bytes, and then overwrites the decode times among them.
func (f *retimedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, readErr := f.Media.ReadAt(p, offset)
	end := offset + int64(n)
	// Visit each segment that the read touches. The init segment has no decode times.
	for at := max(offset, f.index.run.InitSize); at < end; at = f.segmentEnd {
		if at < f.segmentStart || at >= f.segmentEnd {
			if err := f.loadSegment(at); err != nil {
				return 0, fmt.Errorf("retime %s: %w", f.index.run.Name, err)
			}
		}
		for _, t := range f.patches {
			// The read may begin or end within a patch, so copy only the bytes that overlap.
			if t.offset < end && t.offset+int64(len(t.value)) > offset {
				copy(p[max(0, t.offset-offset):n], t.value[max(0, offset-t.offset):])
			}
		}
	}
	return n, readErr
}

// loadSegment finds the segment that contains the given file offset, and computes the patches for
// its chunks.
func (f *retimedFile) loadSegment(at int64) error {
	i, err := f.index.search(f.index.entryCount, func(e *entry) bool { return e.end() > at })
	if err != nil {
		return err
	}
	e, err := f.index.readEntry(i)
	if err != nil {
		return eofAsDamaged(err)
	}
	// Clear the range first, so that incomplete patches are not used after an error.
	f.segmentStart, f.segmentEnd, f.patches = 0, 0, f.patches[:0]
	for at := e.Offset; at < e.end(); {
		c, err := f.scan.readChunkHeader(at, e.end())
		if err != nil {
			return err
		}
		for _, track := range f.index.run.Tracks {
			if track.ID == c.track {
				t := tfdtPatch{offset: at + int64(c.dtsOffset)}
				shiftTicks := rescale(f.shift.Milliseconds(), 1000, track.Timescale)
				shiftedDTS := max(0, c.dts-shiftTicks) // the field is unsigned
				binary.BigEndian.PutUint64(t.value[:], uint64(shiftedDTS))
				f.patches = append(f.patches, t)
			}
		}
		at += c.size
	}
	f.segmentStart, f.segmentEnd = e.Offset, e.end()
	return nil
}

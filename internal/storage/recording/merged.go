package recording

import (
	"fmt"
	"io"
	"iter"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

const (
	// maxMergedBytes is the size at which a merged segment stops growing. Browsers buffer about
	// 100 MB of video, and must hold two segments.
	maxMergedBytes = 32 << 20

	// indexBatch is how many index entries are read at once.
	indexBatch = 512
)

// RunSegment is a segment and the run that contains it.
type RunSegment struct {
	Run *Run
	Segment
}

// Follows reports whether s continues the media of previous without a break: it has the next
// number, the same epoch and init segment (Run.Index), and no discontinuity that leaves time
// missing.
func (s *RunSegment) Follows(previous *RunSegment) bool {
	leavesTimeMissing := s.Discontinuity && !previous.endsAt(s.Start)
	if leavesTimeMissing || s.Number != previous.Number+1 {
		return false
	}
	return s.Run.Epoch == previous.Run.Epoch && s.Run.Index == previous.Run.Index
}

// endsAt reports whether s ends at the given decode time. A run that began after missing segments
// keeps its Discontinuity flag even when those have been copied from another node. Only the times
// then show that nothing is missing.
func (s *Segment) endsAt(t time.Duration) bool {
	return (s.Start + s.Duration - t).Abs() < time.Millisecond
}

// Merged is one or more consecutive segments that players load as a single file. It normally
// extends from one keyframe to the next.
type Merged []RunSegment

// Size returns the length in bytes.
func (m Merged) Size() (n int64) {
	for i := range m {
		n += m[i].Size
	}
	return n
}

// Duration returns the playing time.
func (m Merged) Duration() (d time.Duration) {
	for i := range m {
		d += m[i].Duration
	}
	return d
}

// accepts reports whether s can be appended to m. That requires that m has room, and that s
// directly follows m and does not start with a keyframe.
func (m Merged) accepts(s *RunSegment) bool {
	return m.hasRoom() && !s.Independent && s.Size > 0 && s.Follows(&m[len(m)-1])
}

// hasRoom reports whether m starts with a keyframe and has room for another segment.
func (m Merged) hasRoom() bool {
	return len(m) > 0 && len(m) < m3u8.MaxMergedSegments && m[0].Independent && m[0].Size > 0 && m.Size() < maxMergedBytes
}

// Merged iterates over a rendition's segments, grouped from one keyframe to the next. The groups do
// not depend on how the segments are spread over runs. Each value is valid only until the next
// iteration. An unreadable index yields an error, and the iteration continues with the next run.
func (r *Recording) Merged(id media.RenditionID) iter.Seq2[Merged, error] {
	return func(yield func(Merged, error) bool) {
		var m Merged
		for s, err := range r.runSegments(id) {
			if err != nil {
				if !yield(nil, err) {
					return
				}
				continue
			}
			if len(m) > 0 && !m.accepts(&s) {
				if !yield(m, nil) {
					return
				}
				m = m[:0]
			}
			m = append(m, s)
		}
		if len(m) > 0 {
			yield(m, nil)
		}
	}
}

// runSegments iterates over the segments of all of a rendition's runs. An unreadable index yields
// an error, and the iteration continues with the next run.
func (r *Recording) runSegments(id media.RenditionID) iter.Seq2[RunSegment, error] {
	return func(yield func(RunSegment, error) bool) {
		for _, run := range r.Runs(id) {
			if !r.yieldRun(&run, yield) {
				return
			}
		}
	}
}

// yieldRun yields a run's segments up to the first error. It returns false if yield does.
func (r *Recording) yieldRun(run *Run, yield func(RunSegment, error) bool) bool {
	count := r.Len(*run)
	for from := 0; from < count; from += indexBatch {
		segments, err := r.Segments(*run, from, from+indexBatch)
		if err != nil {
			return yield(RunSegment{}, err)
		}
		for _, segment := range segments {
			if !yield(RunSegment{Run: run, Segment: segment}, nil) {
				return false
			}
		}
	}
	return true
}

// FindMerged returns the segments that a merged segment's file name refers to. It returns false
// unless all of those segments were recorded without a break.
func (r *Recording) FindMerged(name m3u8.Name) (Merged, bool) {
	var m Merged
	for i, n := range name.Split() {
		run, segment, ok := r.Find(n.Rendition, n.Epoch, n.Number)
		m = append(m, RunSegment{&run, segment})
		if !ok || i > 0 && !m[i].Follows(&m[i-1]) {
			return nil, false
		}
	}
	return m, true
}

// Init returns a run's init segment.
func (r *Recording) Init(run Run) ([]byte, error) {
	f, err := r.Media(run)
	if err != nil {
		return nil, fmt.Errorf("read init segment of %s: %w", run.Name, err)
	}
	defer f.Close()
	return readRange(f, 0, run.InitSize)
}

// OpenMerged returns the bytes of m, which may span runs. The caller must close the result.
func (r *Recording) OpenMerged(m Merged) Media { return &mergedReader{rec: r, segments: m} }

// mergedReader reads the bytes of a Merged from the runs' media files. It keeps the most recently
// read file open, and is not safe for concurrent use.
type mergedReader struct {
	rec      *Recording
	segments Merged
	run      string // name of the open file's run; empty if no file is open
	file     Media
}

func (r *mergedReader) ReadAt(p []byte, at int64) (n int, err error) {
	for _, s := range r.segments {
		if at >= s.Size {
			at -= s.Size
			continue
		}
		if r.run != s.Run.Name {
			_ = r.Close() // closing a read-only file cannot lose data
			if r.file, err = r.rec.Media(*s.Run); err != nil {
				return n, err
			}
			r.run = s.Run.Name
		}
		length := min(int64(len(p)-n), s.Size-at)
		k, err := r.file.ReadAt(p[n:][:length], s.Offset+at)
		n += k
		at = 0 // the following segments are read from their start
		if err != nil {
			return n, eofAsDamaged(err)
		}
		if n == len(p) {
			return n, nil
		}
	}
	return n, io.EOF
}

func (r *mergedReader) Close() error {
	if r.run == "" {
		return nil
	}
	r.run = ""
	return r.file.Close()
}

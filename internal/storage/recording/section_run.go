package recording

import (
	"fmt"
	"io"
	"time"

	"shoal/internal/media"
)

// runCut is the range of a recorded run's segments that a Section includes. It exists only for a
// run that is partly included or retimed.
type runCut struct {
	source         Run    // the recorded run
	dir            string // of the recorded run, if the view has runs of several recordings
	skipped, count int    // number of segments before the range, and number within the range
	first          entry  // first entry of the range, as recorded
	size           int64  // total size of the range's segments in bytes
}

// parse decodes the entry at position i of the range. It adjusts the offset and the running totals
// as if the recorded run had started with the range.
func (c *runCut) parse(b []byte, i int) (entry, error) {
	e, err := parseEntry(b, c.skipped+i, &c.source)
	if err != nil {
		return e, err
	}
	if c.skipped == 0 {
		return e, nil
	}
	// Count the totals, the file offset and the lowest decode time from the range's first segment.
	t, o := e.priorCounts, c.first.priorCounts
	e.priorCounts = tally{
		payloadBytes:  t.payloadBytes - o.payloadBytes,
		samples:       t.samples - o.samples,
		chunks:        t.chunks - o.chunks,
		keyframes:     t.keyframes - o.keyframes,
		mediaSegments: t.mediaSegments - o.mediaSegments,
	}
	e.Offset -= c.first.Offset - c.source.InitSize
	e.minDTS = c.first.Start
	return e, nil
}

// minDTS returns the lowest decode time of the cut run. The value has to be read from the media,
// because the index does not store it and audio can start earlier than its segment.
func (c *runCut) minDTS(dir string, remote RemoteMedia, name string) (time.Duration, error) {
	f, err := openMedia(dir, remote, name)
	if err != nil {
		return 0, fmt.Errorf("open recorded file: %w", err)
	}
	defer f.Close()
	lowest, scan, seen := c.first.Start, scanner{file: f}, map[uint32]bool{}
	// Read the chunks of the first segment until every track has appeared.
	for at, end := c.source.InitSize, c.source.InitSize+c.first.Size; at < end && len(seen) < len(c.source.Tracks); {
		chunk, err := scan.readChunkHeader(at, end)
		if err != nil {
			return 0, fmt.Errorf("%s.mp4, segment %d: %w", c.source.Name, c.first.Number, err)
		}
		for _, t := range c.source.Tracks {
			if t.ID == chunk.track {
				lowest, seen[t.ID] = min(lowest, media.TicksToDuration(chunk.dts, t.Timescale)), true
			}
		}
		at += chunk.size
	}
	return lowest, nil
}

// sectionFiles opens the media of a section's runs.
type sectionFiles struct {
	parent *Recording
	cuts   map[string]*runCut // by the name in the section
}

func (s sectionFiles) Open(run string) (Media, error) {
	c := s.cuts[run]
	if c == nil {
		return openMedia(s.parent.dir, s.parent.remote, run)
	}
	f, err := s.parent.Media(c.source)
	if err != nil {
		return nil, err
	}
	return cutFile{f, c.source.InitSize, io.NewSectionReader(f, c.first.Offset, c.size)}, nil
}

// cutFile is a run's init segment, followed by some of its segments.
type cutFile struct {
	Media
	initSize int64
	segments io.ReaderAt
}

func (f cutFile) ReadAt(p []byte, at int64) (n int, err error) {
	if at < f.initSize {
		if n, err = f.Media.ReadAt(p[:min(int64(len(p)), f.initSize-at)], at); err != nil {
			return n, err
		}
		if n == len(p) {
			return n, nil
		}
	}
	k, err := f.segments.ReadAt(p[n:], at+int64(n)-f.initSize)
	return n + k, err
}

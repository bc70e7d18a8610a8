package recording

import (
	"fmt"
	"io"
)

// clipSearchSegments is the number of segments that Clip searches for a keyframe.
const clipSearchSegments = 30

// Clip returns a run's init segment and one media segment that starts with a keyframe. It picks the
// first such segment at or after the given position in the run, counted in segments from 0. Both
// results are nil if there is no keyframe in the next clipSearchSegments segments.
func (r *Recording) Clip(run Run, firstPosition int) (init, segment []byte, err error) {
	segments, err := r.Segments(run, firstPosition, min(firstPosition+clipSearchSegments, r.Len(run)))
	if err != nil {
		return nil, nil, err
	}
	f, err := r.Media(run)
	if err != nil {
		return nil, nil, fmt.Errorf("open recorded file: %w", err)
	}
	defer f.Close()
	for _, s := range segments {
		if !s.Independent {
			continue
		}
		init, segment = make([]byte, run.InitSize), make([]byte, s.Size)
		if _, err = io.ReadFull(io.NewSectionReader(f, 0, run.InitSize), init); err == nil {
			_, err = io.ReadFull(io.NewSectionReader(f, s.Offset, s.Size), segment)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read segment %d of a recording: %w", s.Number, err)
		}
		return init, segment, nil
	}
	return nil, nil, nil
}

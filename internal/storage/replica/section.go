package replica

import (
	"errors"
	"math"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// Sections is a function that returns the part of a session's recording that viewers may see, after
// any trim.
type Sections func(session string) (recording.Section, error)

// section returns the part of a recording that viewers may see. The zero Section is all of it.
func (m *Manager) section(session string) (recording.Section, error) {
	if m.sections == nil {
		return recording.Section{}, nil
	}
	return m.sections(session)
}

// OpenTrimmed is like Open, but returns only the part that viewers may see.
func (m *Manager) OpenTrimmed(session string) (*recording.Recording, error) {
	s, err := m.section(session)
	if err != nil {
		return nil, err
	}
	rec, err := m.Open(session)
	if err != nil {
		return nil, err
	}
	return sectionOf(rec, s)
}

// openSection opens a section of this node's replica.
func (m *Manager) openSection(session string, s recording.Section) (*recording.Recording, error) {
	rec, err := m.store.Open(session)
	if err != nil {
		return nil, err
	}
	return sectionOf(rec, s)
}

// sectionOf returns a section of rec. If a broadcast continued in another session, the section has
// a Limit at that session's first segment, but the files rarely go beyond it. If the section hides
// nothing else either, rec is returned as it is, so that it keeps its caches and entity tags.
func sectionOf(rec *recording.Recording, s recording.Section) (*recording.Recording, error) {
	limitOnly := recording.Section{Limited: true, Limit: s.Limit}
	setsOnlyLimit := s == limitOnly // no trim and no choice of format
	if setsOnlyLimit && EndsBefore(rec, s.Limit) {
		return rec, nil
	}
	return rec.Section(s)
}

// EndsBefore reports whether a recording is known to have no segment numbered end or later.
func EndsBefore(rec *recording.Recording, end uint64) bool {
	for _, id := range rec.Renditions() {
		for _, run := range rec.Runs(id) {
			// A run is a file of consecutive segments, numbered from run.First. Find the position in
			// it of the first segment that is numbered end or later, and see whether that exists.
			var segmentsBeforeEnd uint64
			if end > run.First {
				segmentsBeforeEnd = end - run.First
			}
			// The limit keeps position+1 from overflowing an int on 32-bit systems.
			position := int(min(segmentsBeforeEnd, math.MaxInt32-1))
			later, err := rec.Segments(run, position, position+1)
			if err != nil {
				return false // the run is unreadable, so its end is unknown
			}
			if len(later) > 0 {
				return false
			}
		}
	}
	return true
}

// LengthFrom returns the length of the local recording from its first keyframe at or after a segment.
func (m *Manager) LengthFrom(session string, segment uint64) (time.Duration, error) {
	rec, err := m.store.Open(session)
	if errors.Is(err, blob.ErrNotFound) {
		// Without a recording the length is 0. But if the recordings disk is unavailable, the
		// recording may be on it, so report that error.
		return 0, m.store.Err()
	}
	if err != nil {
		return 0, err
	}
	if EndsBefore(rec, segment) {
		return 0, nil
	}
	segmentStarts, duration, err := rec.CutPoints()
	if err != nil {
		return 0, err
	}
	for _, start := range segmentStarts {
		if start.Number >= segment && start.Keyframe {
			return duration - start.Time, nil
		}
	}
	return 0, nil // no keyframe follows
}

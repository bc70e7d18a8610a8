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
	if s == (recording.Section{Limited: true, Limit: s.Limit}) && EndsBefore(rec, s.Limit) {
		return rec, nil
	}
	return rec.Section(s)
}

// EndsBefore reports whether a recording is known to have no segment numbered end or later.
func EndsBefore(rec *recording.Recording, end uint64) bool {
	for _, id := range rec.Renditions() {
		for _, run := range rec.Runs(id) {
			// first is the position of segment end within the run, or 0 if the run starts later.
			first := int(min(end-min(end, run.First), math.MaxInt32-1))
			later, err := rec.Segments(run, first, first+1)
			if err != nil {
				return false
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
		return 0, m.store.Err()
	}
	if err != nil {
		return 0, err
	}
	if EndsBefore(rec, segment) {
		return 0, nil
	}
	points, end, err := rec.CutPoints()
	for _, p := range points {
		if p.Number >= segment && p.Keyframe {
			return end - p.Time, err
		}
	}
	return 0, err
}

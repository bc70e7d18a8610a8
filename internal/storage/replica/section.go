package replica

import "shoal/internal/storage/recording"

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
	return rec.Section(s)
}

// openSection opens a section of this node's replica.
func (m *Manager) openSection(session string, s recording.Section) (*recording.Recording, error) {
	rec, err := m.store.Open(session)
	if err != nil {
		return nil, err
	}
	return rec.Section(s)
}

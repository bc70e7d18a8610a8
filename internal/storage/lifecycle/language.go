package lifecycle

import (
	"errors"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// EraseLanguage deletes the local files of a language, whose deletion the replicated state must record.
func (m *Manager) EraseLanguage(session string, id media.RenditionID) error {
	if m.opts.Store.IsGrowing(session) {
		return ErrInProgress
	}
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return err
	}
	defer m.lockFiles(session)()
	erased, err := recording.EraseLanguage(dir, id)
	if !erased {
		return err
	}
	return errors.Join(err, m.opts.Store.MarkFinished(session))
}

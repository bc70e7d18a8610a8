package lifecycle

import (
	"errors"
	"slices"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// EraseLanguage deletes the local files of one language of a recording. It does not check that the
// language was deleted: the caller must have found that deletion in the replicated state.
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

// confirmLanguages returns ErrNoCopy if a session's recording lacks a language of the given runs. Only
// the ingest node records languages, so the runs may be the only copy.
func (m *Manager) confirmLanguages(runs []recording.Listing, session string) error {
	wanted := slices.DeleteFunc(slices.Clone(runs), func(l recording.Listing) bool {
		return !recording.IsLanguage(l.Run.Rendition) || m.opts.Store.IsLanguageDeleted(session, l.Run.Rendition)
	})
	existing, err := m.Listings(session)
	if err != nil {
		return err
	}
	if len(recording.PlanMerge(existing, wanted).Pieces) > 0 {
		return ErrNoCopy
	}
	return nil
}

// ExtendLanguage appends another node's segments to a language of a local recording. The local
// recorder may be running, but must not be the one that records the language.
func (m *Manager) ExtendLanguage(session string, x *recording.Extension) error {
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return err
	}
	defer m.lockFiles(session)()
	return x.Apply(dir)
}

// CompleteLanguage calls recording.CompleteLanguage for a local recording whose recorder has finished.
func (m *Manager) CompleteLanguage(session string, id media.RenditionID, segments []*media.Segment) error {
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return err
	}
	defer m.lockFiles(session)()
	return recording.CompleteLanguage(dir, id, segments)
}

package blob

import "shoal/internal/media"

// HideLanguages makes the recordings from Open lack the languages that isDeleted reports. It must be
// called before the store is used.
func (s *Store) HideLanguages(isDeleted func(session string, id media.RenditionID) bool) {
	s.isLanguageDeleted = isDeleted
}

// IsLanguageDeleted reports whether a session's recording hides a language.
func (s *Store) IsLanguageDeleted(session string, id media.RenditionID) bool {
	return s.isLanguageDeleted != nil && s.isLanguageDeleted(session, id)
}

// deletedLanguagesOf returns recording.Options.IsLanguageDeleted for a session.
func (s *Store) deletedLanguagesOf(session string) func(media.RenditionID) bool {
	if s.isLanguageDeleted == nil {
		return nil
	}
	return func(id media.RenditionID) bool { return s.isLanguageDeleted(session, id) }
}

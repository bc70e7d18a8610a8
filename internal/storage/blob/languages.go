package blob

import "shoal/internal/media"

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

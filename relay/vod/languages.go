package vod

import (
	"strings"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// A replay's recorded languages are in no playlist, hash list or torrent, so other instances and
// mirrors get only the original. Shoal's player loads a language as a file of its own, and a saved
// download has each as a track.

const languageSuffix = ".m4a"

// languagesKey is the query parameter that asks for the languages in a file that is not an attachment.
const languagesKey = "languages"

// LanguagePath returns the path of a replay's MP4 file with only one language.
func LanguagePath(uuid string, id media.RenditionID) string {
	return WebVideoPrefix + uuid + "-" + string(id) + languageSuffix
}

// parseLanguage parses the end of a LanguagePath, after the video's UUID and a dash.
func (res *resource) parseLanguage(file string) bool {
	name, hasSuffix := strings.CutSuffix(file, languageSuffix)
	id := media.RenditionID(name)
	if !hasSuffix || !m3u8.IsRendition(name) || !recording.IsLanguage(id) {
		return false
	}
	res.language = id
	return true
}

// addLanguages adds all recorded languages, as audio tracks, to a file that a user saves. It leaves
// a file that was requested for one language unchanged.
func addLanguages(ex *exchange, res *resource, rec *sessionRecording, mp4 *recording.MP4) (*recording.MP4, error) {
	isSaved := res.download || ex.r.URL.Query().Has(languagesKey)
	if !isSaved || res.language != "" {
		return mp4, nil
	}
	return rec.WithLanguages(mp4)
}

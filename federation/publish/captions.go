package publish

import (
	"slices"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

// subtitles returns the captions to federate. It skips captions with an unknown or duplicate
// language, because PeerTube would drop the whole video. Each URL includes the caption's update
// time, because PeerTube refetches a caption only when its URL changes.
func (p *Publisher) subtitles(v *catalog.Video, captions []catalog.Caption) (all []activitypub.Subtitle) {
	for _, c := range captions {
		code := peerTubeLanguage(c.Language)
		if code == "" || slices.ContainsFunc(all, func(s activitypub.Subtitle) bool { return s.ID == code }) {
			continue
		}
		path := links.Caption(v, c.Language) + "?v=" + strconv.FormatInt(c.Updated.UnixMilli(), 10)
		all = append(all, activitypub.Subtitle{ID: code, Name: shape.Languages[code], URL: p.absoluteURL(path)})
	}
	return all
}

// notInPeerTube lists the languages that Shoal offers and PeerTube lacks (see buildLanguages in
// PeerTube's constants.ts).
var notInPeerTube = []string{"ae", "cu", "ia", "ie", "io", "pi", "sa", "vo"}

// peerTubeLanguage returns PeerTube's code for a language, such as "en" for "en-US", or "".
func peerTubeLanguage(language string) string {
	base, _, _ := strings.Cut(strings.ToLower(language), "-")
	for _, code := range []string{language, base} {
		if shape.Languages[code] != "" && !slices.Contains(notInPeerTube, code) {
			return code
		}
	}
	return ""
}

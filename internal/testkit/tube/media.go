package tube

import (
	"io"
	"net/http"

	"shoal/federation/activitypub"
)

// Aliases for the ActivityPub video and media link types.
type (
	Video = activitypub.Video
	Link  = activitypub.Link
)

// Playlist returns a link to an HLS playlist.
func Playlist(url string) Link {
	return Link{Type: activitypub.TypeLink, MediaType: activitypub.MediaHLS, Href: url, Tag: []Link{}}
}

// File returns a link to an MP4 file.
func File(url string, height int) Link {
	return Link{Type: activitypub.TypeLink, MediaType: activitypub.MediaMP4, Href: url, Height: height, Size: 1}
}

// Caption adds captions to v that show text for the first hour.
func (t *Tube) Caption(v *Video, language, text string) {
	path := "/" + v.UUID + "-" + language + ".vtt"
	t.Handle(path, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "WEBVTT\n\n00:00:00.000 --> 01:00:00.000\n"+text+"\n")
	})
	v.SubtitleLanguage = append(v.SubtitleLanguage, activitypub.Subtitle{ID: language, URL: t.URL + path})
}

// Package publishedmedia supplies the files that package publishing copies to other servers.
package publishedmedia

import (
	"context"
	"errors"
	"net/http"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media/captions"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/trim"
	"shoal/relay/vod"
)

// Media implements publishing.Media. All fields are required.
type Media struct {
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	Info    *replica.MediaInfo
	Replays *vod.Server
	Gallery *gallery.Gallery
	Trims   *trim.Store
}

// errUnsplit postpones the copying of a recording whose format changes midway, until it has been
// split. Other sites would play the file wrongly from that point on.
var errUnsplit = errors.New("the replay changes format and has not been split yet")

// Download serves a replay's file.
func (m Media) Download(w http.ResponseWriter, r *http.Request, v *catalog.Video) (err error) {
	if len(v.Recordings) == 0 {
		return catalog.ErrNotFound
	}
	// Package publishing opens each download with a HEAD request, so it is enough to refuse that.
	if r.Method == http.MethodHead && m.Info.Sizes(v.Recordings[0].Session).Mixed {
		return errUnsplit
	}
	export := vod.Export{UUID: v.UUID, Height: v.Recordings[0].Height}
	if auth.NeedsToken(v) {
		export.Token, _, err = m.Auth.MediaToken(r.Context(), v, 24*time.Hour)
		if err != nil {
			return err
		}
	}
	return m.Replays.ServeExport(w, r, export)
}

// Thumbnail returns a video's large thumbnail.
func (m Media) Thumbnail(v *catalog.Video) ([]byte, error) {
	const large = true
	return m.Gallery.Get(v, v.Poster, large)
}

// Caption returns a video's captions, trimmed like the video.
func (m Media) Caption(ctx context.Context, v *catalog.Video, language string) ([]byte, error) {
	packed, err := m.Catalog.Caption(ctx, v.UUID, language)
	if err != nil {
		return nil, err
	}
	text, err := captions.Decompress(packed)
	if err != nil {
		return text, err
	}
	// Without a recording, there is no trim to apply.
	if len(v.Recordings) == 0 {
		return text, nil
	}
	edit, err := m.Trims.Get(ctx, v.Recordings[0].Session)
	return edit.Captions(text), err
}

package vod

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// tagsKey is the query parameter that asks for tags in a file that is not an attachment.
const tagsKey = "tags"

// Tagger returns the tags for a video's MP4 download, or nil if it gets none.
type Tagger func(ctx context.Context, uuid string) (*recording.Tags, error)

// TagDownloads sets the source of tags. It must be called before the server is used.
func (s *Server) TagDownloads(t Tagger) { s.tagger = t }

// addTags tags a file that a user saves. The file for players, mirrors and torrents has no tags,
// so that editing a title does not change its size and hashes.
func (s *Server) addTags(ex *exchange, res *resource, mp4 *recording.MP4) (*recording.MP4, error) {
	isSaved := res.download || ex.r.URL.Query().Has(tagsKey)
	if s.tagger == nil || !isSaved {
		return mp4, nil
	}
	tags, err := s.tagger(ex.r.Context(), res.uuid)
	if err != nil {
		return mp4, err
	}
	if tags == nil {
		return mp4, nil
	}
	return mp4.WithTags(*tags)
}

// Export names a replay's MP4 file.
type Export struct {
	UUID   string
	Height int    // in pixels, or 0 for audio only
	Token  string // a media token, unless the video is public
	// Languages adds the interpreters' recorded audio tracks. Deleting a language later does not
	// remove it from a file that has been exported.
	Languages bool
}

// ServeExport answers a GET or HEAD request, whatever its URL, with a replay's tagged MP4 file from
// any node. It is for the video's owner, so it also works if downloads are disabled or the node is
// full. If it returns an error, it has written nothing. If the body fails, it is cut short or
// ServeExport panics with http.ErrAbortHandler.
func (s *Server) ServeExport(w http.ResponseWriter, r *http.Request, e Export) error {
	query := url.Values{tagsKey: {"1"}}
	if e.Token != "" {
		query.Set(media.TokenKey, e.Token)
	}
	if e.Languages {
		query.Set(languagesKey, "1")
	}
	r = r.Clone(r.Context())
	file := resource{uuid: e.UUID, height: e.Height, progressive: s.hasWebVideos()}
	r.URL = &url.URL{Path: file.filePath(), RawQuery: query.Encode()}
	res, ok := parsePath(r.URL.Path)
	if !ok {
		return errNoFile
	}
	token, err := s.admit(w, &res, r.URL.RawQuery)
	if err != nil {
		return err
	}
	err = s.respond(&exchange{w: w, r: r, token: token}, &res)
	if errors.Is(err, errForwarded) {
		return nil
	}
	return err
}

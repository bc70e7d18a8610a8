package vod

import (
	"context"
	"errors"
	"slices"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/captions"
)

// The playlist of a video's captions is named like a rendition's, with the language in the query. A
// mirror (another instance that caches the video) caches only a limited number of playlists. It
// does not cache a URI with a query, so captions do not count against that limit.
const (
	captionsRendition media.RenditionID = "captions"
	languageKey       string            = "language"
)

// Caption describes a video's captions in one language.
type Caption struct {
	Language string // BCP 47
	Name     string // of the language, without quotes
	// Path locates the WebVTT file. Its handler must check the video's access token, and serve the
	// part that the query parameter "segment" selects.
	Path string
}

// CaptionLister returns the captions of the video with the given UUID.
type CaptionLister func(ctx context.Context, uuid string) ([]Caption, error)

// ListCaptions makes the playlists of replays offer captions. It must be called before the server is
// used.
func (s *Server) ListCaptions(list CaptionLister) { s.captions = list }

// subtitles describes a video's captions for its multivariant playlist, unless the query has
// captions=no.
func (s *Server) subtitles(ex *exchange, uuid string) (all []m3u8.Subtitles) {
	if s.captions == nil || ex.r.URL.Query().Get("captions") == "no" {
		return nil
	}
	ctx := ex.r.Context()
	tracks, err := s.captions(ctx, uuid)
	if err != nil && ctx.Err() == nil {
		s.log.Warn("omitting captions from playlist", "video", uuid, "error", err)
	}
	for _, c := range tracks {
		uri := playlistFile(uuid, captionsRendition) + "?" + languageKey + "=" + c.Language
		all = append(all, m3u8.Subtitles{Language: c.Language, Name: c.Name, URI: uri})
	}
	return all
}

// serveCaptions responds with the media playlist of a replay's captions.
func (s *Server) serveCaptions(ex *exchange, res *resource) error {
	if s.captions == nil {
		return errNoFile
	}
	tracks, err := s.captions(ex.r.Context(), res.uuid)
	if err != nil {
		return errors.Join(errUnavailable, err)
	}
	language := ex.r.URL.Query().Get(languageKey)
	i := slices.IndexFunc(tracks, func(c Caption) bool { return c.Language == language })
	if i < 0 {
		return errNoFile
	}
	_, recs, err := s.openVideo(ex, res)
	if err != nil {
		return err
	}
	path := tracks[i].Path
	text, err := s.cache.getOrRender(cacheKey{res.kind, res.uuid, path}, versionOf(recs, media.Main), func() ([]byte, error) {
		// The captions are divided into segments that follow the main rendition's timeline.
		const forceMP4 = false
		files, err := s.playlistFiles(&resource{uuid: res.uuid, rendition: media.Main}, recs, forceMP4)
		if err != nil {
			return nil, err
		}
		return m3u8.AppendSubtitles(nil, m3u8.Periods(files), func(p m3u8.Period) string {
			segment := captions.Segment{Start: p.Start, End: p.End, Timestamp: p.Timestamp}
			return path + "?segment=" + segment.String()
		}), nil
	})
	if err != nil {
		return err
	}
	return s.servePlaylistText(ex, text)
}

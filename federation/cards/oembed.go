package cards

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/network/cachecontrol"
	"shoal/internal/network/httpd"
)

// OEmbed is the path of the oEmbed endpoint (https://oembed.com), as in PeerTube. Mount a Cards
// there.
const OEmbed = "/services/oembed"

// The default size of an embedded player.
const (
	playerWidth  = 560
	playerHeight = 315
)

// oEmbed is the oEmbed response for a video (section 2.3.4.2).
type oEmbed struct {
	Type            string `json:"type"`
	Version         string `json:"version"`
	HTML            string `json:"html"`
	Width           int    `json:"width"`
	Height          int    `json:"height"`
	Title           string `json:"title"`
	Author          string `json:"author_name"`
	AuthorURL       string `json:"author_url"`
	Provider        string `json:"provider_name"`
	ProviderURL     string `json:"provider_url"`
	Thumbnail       string `json:"thumbnail_url,omitempty"`
	ThumbnailWidth  int    `json:"thumbnail_width,omitempty"`
	ThumbnailHeight int    `json:"thumbnail_height,omitempty"`
	CacheAge        int    `json:"cache_age"`
}

var (
	errFormat   = &httpd.Error{Status: http.StatusNotImplemented, Message: "format must be json"}
	errURL      = &httpd.Error{Status: http.StatusBadRequest, Message: "url must be the URL of a video or playlist page on this instance"}
	errSize     = &httpd.Error{Status: http.StatusBadRequest, Message: "maxwidth and maxheight must be positive integers"}
	errHidden   = &httpd.Error{Status: http.StatusUnauthorized, Message: "oEmbed is unavailable because this video is not public"}
	errNotFound = &httpd.Error{Status: http.StatusNotFound, Message: "video not found"}
)

// ServeHTTP serves oEmbed requests.
func (c *Cards) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			return &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET or HEAD"}
		}
		origin, err := c.origin(r)
		if err != nil {
			return &httpd.Error{Status: http.StatusBadRequest, Message: "missing or invalid Host header", Cause: err}
		}
		q := r.URL.Query()
		if f := q.Get("format"); f != "" && f != "json" {
			return errFormat
		}
		maxWidth, maxHeight, err := parseMaxSize(q.Get("maxwidth"), q.Get("maxheight"))
		if err != nil {
			return err
		}
		response, err := c.describeLink(r, origin, q.Get("url"))
		if err != nil {
			return err
		}
		response.scaleToFit(maxWidth, maxHeight)
		text, err := json.Marshal(response)
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		w.Header().Set("Cache-Control", cachecontrol.TenMinutes)
		_, _ = w.Write(text) // fails only if the client has gone
		return nil
	}).ServeHTTP(w, r)
}

// describeLink builds the oEmbed response for a link to a video or a playlist. The caller must
// finish it with scaleToFit.
func (c *Cards) describeLink(r *http.Request, origin, link string) (*oEmbed, error) {
	path := localPath(origin, link)
	if ref := playlistRef(path); ref != "" {
		return c.playlistOEmbed(r, origin, ref)
	}
	ref, err := c.videoRef(r.Context(), path)
	if err != nil {
		return nil, err
	}
	response, err := c.buildOEmbed(r, origin, ref)
	if err != nil {
		return nil, err
	}
	response.HTML += startQuery(link) // HTML holds only the player's URL until scaleToFit runs
	return response, nil
}

// startQuery returns the query that starts the embedded player at a link's start time, or "".
func startQuery(link string) string {
	u, err := url.Parse(link)
	if err != nil {
		return ""
	}
	start := u.Query().Get("start")
	if start == "" {
		return ""
	}
	return "?start=" + url.QueryEscape(start)
}

// parseMaxSize parses maxwidth and maxheight. A result of 0 means no limit.
func parseMaxSize(maxWidth, maxHeight string) (w, h int, err error) {
	if w, err = parseSizeLimit(maxWidth); err != nil {
		return 0, 0, err
	}
	if h, err = parseSizeLimit(maxHeight); err != nil {
		return 0, 0, err
	}
	return w, h, nil
}

// parseSizeLimit parses a positive number of pixels. It returns 0 if text is empty.
func parseSizeLimit(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	pixels, err := strconv.Atoi(text)
	if err != nil {
		return 0, errSize
	}
	if pixels <= 0 {
		return 0, errSize
	}
	return pixels, nil
}

// localPath returns the path of a URL on this instance without a trailing slash, or "".
func localPath(origin, rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	if !strings.EqualFold(u.Scheme+"://"+u.Host, origin) || u.User != nil {
		return ""
	}
	return strings.TrimSuffix(u.Path, "/")
}

// videoRef returns the video that the path of a video page or a short link names. Short links are
// needed because WordPress sends the pasted link, not the one that the page advertises.
func (c *Cards) videoRef(ctx context.Context, path string) (string, error) {
	for _, prefix := range []string{"/w/", "/videos/watch/", "/videos/embed/"} {
		if ref, ok := strings.CutPrefix(path, prefix); ok && ref != "" && !strings.Contains(ref, "/") {
			return ref, nil
		}
	}
	name, ok := strings.CutPrefix(path, shortlinks.Prefix)
	if !ok || c.shortLinks == nil {
		return "", errURL
	}
	uuid, err := c.shortLinks.Resolve(ctx, name)
	if err != nil {
		return "", err
	}
	if uuid == "" {
		return "", errNotFound
	}
	return uuid, nil
}

// buildOEmbed builds the oEmbed response for a video. The caller must finish it with scaleToFit.
func (c *Cards) buildOEmbed(r *http.Request, origin, ref string) (*oEmbed, error) {
	v, err := c.catalog.Video(r.Context(), ref)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, errNotFound
	}
	if err != nil {
		return nil, err
	}
	if !isViewable(&v, ref) {
		return nil, errHidden
	}
	settings, err := c.catalog.Settings(r.Context())
	if err != nil {
		return nil, err
	}
	return &oEmbed{
		Type:            "video",
		Version:         "1.0",
		Width:           playerWidth,
		Height:          playerHeight,
		Title:           v.Name,
		HTML:            origin + links.Embed(&v), // scaleToFit wraps it in an iframe
		Author:          displayname.Channel(v.Channel, settings.Name),
		AuthorURL:       origin + "/c/" + url.PathEscape(v.Channel.Name),
		Provider:        settings.Name,
		ProviderURL:     origin,
		Thumbnail:       origin + links.Thumbnail(&v, true), // true selects the large size
		ThumbnailWidth:  850,
		ThumbnailHeight: 480,
		CacheAge:        600, // seconds
	}, nil
}

// scaleToFit scales the player to the limits, keeping its aspect ratio. It then replaces e.HTML,
// which holds only the player's URL until now, with the iframe. As oEmbed requires, it omits a
// thumbnail that exceeds the limits.
func (e *oEmbed) scaleToFit(maxWidth, maxHeight int) {
	if maxWidth != 0 && maxWidth < e.Width {
		e.Width, e.Height = maxWidth, max(maxWidth*playerHeight/playerWidth, 1)
	}
	if maxHeight != 0 && maxHeight < e.Height {
		e.Width, e.Height = max(maxHeight*playerWidth/playerHeight, 1), maxHeight
	}
	if maxWidth != 0 && maxWidth < e.ThumbnailWidth || maxHeight != 0 && maxHeight < e.ThumbnailHeight {
		e.Thumbnail, e.ThumbnailWidth, e.ThumbnailHeight = "", 0, 0
	}
	// WordPress keeps only the attributes up to frameborder, and adds a stricter sandbox.
	const frame = `<iframe width="%d" height="%d" src="%s" title="%s" frameborder="0"` +
		` style="border: 0" allow="autoplay; fullscreen; picture-in-picture" allowfullscreen` +
		` sandbox="allow-same-origin allow-scripts allow-popups allow-forms"></iframe>`
	e.HTML = fmt.Sprintf(frame, e.Width, e.Height, html.EscapeString(e.HTML), html.EscapeString(e.Title))
}

package feeds

import (
	"context"
	"errors"
	"image/color"
	"net/http"
	"path"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/network/httpd"
)

// Pattern is the ServeMux pattern for a Handler.
const Pattern = "/feeds/"

const (
	// maxVideos is the number of videos in a feed, as in PeerTube. A podcast feed has the higher
	// limit maxEpisodes, because apps drop episodes that leave the feed.
	maxVideos   = 20
	maxEpisodes = 100
)

// Catalog is the read-only catalog interface that a Handler uses. catalog.Catalog implements it.
type Catalog interface {
	Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error)
	Account(ctx context.Context, name string) (catalog.Account, error)
	AccountByID(ctx context.Context, id int64) (catalog.Account, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
	ChannelByID(ctx context.Context, id int64) (catalog.Channel, error)
	Settings(ctx context.Context) (catalog.Settings, error)
	// Index returns the index of the last change to the replicated state.
	Index() uint64
}

// Subscriptions provides the data for a user's subscriptions feed. subscriptions.Subscriptions
// implements it.
type Subscriptions interface {
	// FeedOf returns the user who owns a feed token, or 0.
	FeedOf(ctx context.Context, token string) (user int64, err error)
	// Names returns the names of a user's subscribed channels.
	Names(ctx context.Context, user int64) ([]string, error)
}

// Options configures a Handler.
type Options struct {
	Facts         Catalog // the catalog
	Subscriptions Subscriptions
	// Faces returns the avatars and banners of accounts and channels.
	Faces func(ctx context.Context) (map[avatars.Slot]avatars.Image, error)
	// Icon returns the path of the instance's logo, or "". It may be nil.
	Icon func(context.Context) string
	// Accent returns the colour of generated artwork, or false for the default. It may be nil.
	Accent func() (color.RGBA, bool)
	// Mutes returns the accounts and hosts that a user mutes.
	Mutes func(ctx context.Context, user int64) (catalog.Muted, error)
	// Origin returns the instance's origin as the client sees it, such as
	// "https://live.example.org".
	Origin func(*http.Request) (string, error)
	// FaceFile reads an avatar's image data at the given width. If it is nil, artwork shows the
	// channel's name.
	FaceFile func(ctx context.Context, name string, kind avatars.Kind, width int) ([]byte, error)
	// Podcast returns a channel's podcast settings. If it is nil, the defaults apply.
	Podcast func(ctx context.Context, channel int64) (podcasts.Settings, error)
	// PodcastExclusions returns the IDs of the videos to leave out of a channel's podcast. It may
	// be nil.
	PodcastExclusions func(ctx context.Context, channel int64) ([]int64, error)
	// Size returns the length in bytes of a replay's file, or 0 if it is unknown. It is used if
	// Sizes is nil.
	Size func(*catalog.Video) int64
	// Sizes returns the lengths in bytes of a replay's file and of its audio-only file. An unknown
	// length is 0.
	Sizes   func(*catalog.Video) (main, audio int64)
	Version string // the software version
	// WebVideoSizes is like Sizes, for ordinary MP4 files. If it is nil or ok is false, feeds link to
	// fragmented ones.
	WebVideoSizes func(*catalog.Video) (main, audio int64, ok bool)
	// MP3Size returns the length of a replay's audio as an MP3 file, or 0 if there is no such file.
	// It may be nil.
	MP3Size func(*catalog.Video) int64
	// MediaMissing reports whether a video must be left out because it cannot be played now. It may
	// be nil.
	MediaMissing func(*catalog.Video) bool
}

// Handler serves feeds. It is safe for concurrent use.
type Handler struct {
	Options
	cache feedCache

	artwork        *lru.Cache[string, []byte] // by path
	artworkRenders singleflight.Group
}

// New returns a Handler.
func New(o Options) *Handler {
	if o.Sizes == nil {
		o.Sizes = func(v *catalog.Video) (main, audio int64) { return o.Size(v), 0 }
	}
	if o.MP3Size == nil {
		o.MP3Size = func(*catalog.Video) int64 { return 0 }
	}
	if o.Accent == nil {
		o.Accent = func() (color.RGBA, bool) { return color.RGBA{}, false }
	}
	if o.Podcast == nil {
		o.Podcast = func(context.Context, int64) (podcasts.Settings, error) { return podcasts.Default, nil }
	}
	artwork, _ := lru.New[string, []byte](artworkCacheSize) // fails only for a size below 1
	return &Handler{Options: o, artwork: artwork}
}

// format is a feed encoding.
type format struct {
	contentType string // Content-Type
	write       func(*feed) ([]byte, error)
}

// formats maps PeerTube's file extensions to formats.
var formats = map[string]format{
	// ".xml" uses application/xml, because browsers display that type but download
	// application/rss+xml.
	"xml": {"application/xml; charset=utf-8", writeRSS},
	"rss": {"application/rss+xml; charset=utf-8", writeRSS}, "rss2": {"application/rss+xml; charset=utf-8", writeRSS},
	"atom": {"application/atom+xml; charset=utf-8", writeAtom}, "atom1": {"application/atom+xml; charset=utf-8", writeAtom},
	"json": {"application/feed+json; charset=utf-8", writeJSON}, "json1": {"application/feed+json; charset=utf-8", writeJSON},
}

var podcastFormat = format{"application/rss+xml; charset=utf-8", writePodcast}

// feedKind is the kind of feed.
type feedKind int

const (
	videosFeed        feedKind = iota
	podcastFeed                // a channel's podcast
	subscriptionsFeed          // videos from a user's subscriptions
)

// formatOf returns the format and kind of feed for a path.
func formatOf(p string) (f format, kind feedKind, ok bool) {
	rest := strings.TrimPrefix(p, Pattern)
	if rest == "podcast/videos.xml" {
		return podcastFormat, podcastFeed, true
	}
	ext := path.Ext(rest)
	f, ok = formats[strings.TrimPrefix(ext, ".")]
	switch strings.TrimSuffix(rest, ext) {
	case "videos":
		return f, videosFeed, ok
	case "subscriptions":
		return f, subscriptionsFeed, ok
	}
	return f, videosFeed, false
}

var (
	errNoFeed = &httpd.Error{
		Status: http.StatusNotFound,
		Message: "feed not found: use /feeds/videos or /feeds/subscriptions with .xml, .atom or .json, " +
			"or /feeds/podcast/videos.xml?videoChannelId=ID",
	}
	errNoOwner = &httpd.Error{Status: http.StatusNotFound, Message: "account or channel not found"}
	errChannel = &httpd.Error{
		Status:  http.StatusBadRequest,
		Message: "a podcast feed requires the videoChannelId or videoChannelName of a local channel",
	}
	errNoToken = &httpd.Error{
		Status:  http.StatusBadRequest,
		Message: "accountId and token are required: copy the full feed URL from your Subscriptions page",
	}
	errToken = &httpd.Error{
		Status:  http.StatusForbidden,
		Message: "invalid or revoked feed token: copy the current feed URL from your Subscriptions page",
	}
)

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		encoding, kind, ok := formatOf(r.URL.Path)
		isArtwork := strings.HasPrefix(r.URL.Path, artworkPrefix)
		if !ok && !isArtwork {
			return errNoFeed
		}
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			return &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET or HEAD"}
		}
		if isArtwork {
			return h.serveArtwork(w, r)
		}
		origin, err := h.Origin(r)
		if err != nil {
			return &httpd.Error{Status: http.StatusBadRequest, Message: "missing or invalid Host header", Cause: err}
		}
		q, err := parseQuery(r.URL.Query(), kind)
		if err != nil {
			return err
		}
		selfURL := origin + r.URL.Path + q.String()
		index := h.Facts.Index() // read first, so that the queries see at least this index
		resp, ok := h.cache.get(index, selfURL)
		if !ok {
			feed, err := h.load(r.Context(), origin, selfURL, q)
			if err != nil {
				return httpError(err)
			}
			body, err := encoding.write(feed)
			if err != nil {
				return err
			}
			resp = newResponse(body, encoding.contentType)
			h.cache.put(index, selfURL, resp)
		}
		isPersonal := q.token != ""
		resp.send(w, r, isPersonal)
		return nil
	}).ServeHTTP(w, r)
}

// httpError maps an error from the replicated state to an HTTP error.
func httpError(err error) error {
	refusal := (*state.Refusal)(nil)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return errNoOwner
	case errors.Is(err, state.ErrUnavailable), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return &httpd.Error{
			Status:  http.StatusServiceUnavailable,
			Message: "server temporarily unavailable: try again in a moment",
			Cause:   err,
		}
	case errors.As(err, &refusal):
		return &httpd.Error{Status: http.StatusBadRequest, Message: refusal.Text, Cause: err}
	}
	return err
}

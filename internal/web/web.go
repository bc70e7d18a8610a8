// Package web serves the web UI: the home, watch, embed, channel, account and login pages, the
// studio, a user's videos and the admin pages, in several languages. The TypeScript source is in
// ui. The binary embeds the bundle in dist. "make web" generates the bundle, and "make lint-web"
// compares it with the source.
//
// Pages contain no secrets. They load their data from the API in federation/rest, which checks
// access, and a player's page includes the API's first replies to a guest. Pages load nothing from
// other hosts except the media of remote videos. Package relay/hls serves media and playlists.
package web

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// Kind is the type of object that a page shows.
type Kind string

// Page kinds.
const (
	Video   Kind = "video"   // stream or replay, by ID, UUID, short UUID or alias
	Channel Kind = "channel" // by name
	Account Kind = "account" // by name
)

// Pages tells the handler which videos, channels and accounts exist. Its method is called once per
// request and must be cheap.
type Pages interface {
	// Exists reports whether the object exists, regardless of permissions. The page itself reports
	// denied access.
	Exists(ctx context.Context, kind Kind, ref string) bool
}

// Handler serves the web UI's pages and assets, and a 404 page for all other paths.
type Handler struct {
	opts     Options
	arrivals arrivals
	state    *stateSource // nil without Options.API
	files    *bundle
	mux      *http.ServeMux
}

// PlaylistEmbedPattern is the pattern of embedded playlists. This handler serves it, although
// another handler owns the parent path.
const PlaylistEmbedPattern = "/video-playlists/embed/{ref}"

// New returns the handler. It fails only if the embedded bundle is incomplete, which is a build
// error.
func New(o Options) (*Handler, error) {
	files, err := openBundle(dist)
	if err != nil {
		return nil, err
	}
	h := &Handler{opts: o, arrivals: make(arrivals, 1), state: newStateSource(o), files: files, mux: http.NewServeMux()}
	for pattern, name := range map[string]string{
		"/streams":    "home",
		"/archive":    "archive",
		"/program":    "program",
		"/poster":     "poster",
		"/about":      "about",
		"/search":     "search",
		"/login":      "login",
		"/setup":      "setup",
		"/welcome":    "welcome",
		"/studio":     "studio",
		"/my/videos":  "videos",
		"/my/upload":  "upload",
		"/my/account": "account",
		"/my/crew":    "crew",
		"/my/monitor": "monitor",
		"/my/mutes":   "mutes",
		"/my/reports": "myreports",
		"/register":   "register",
		"/invitation": "invitation",

		"/my/notifications": "notifications",
		"/my/publishing":    "publishing",
		"/my/subscriptions": "subscriptions",
		"/my/event-report":  "eventreport",
		"/my/hall-check":    "hallcheck",
		"/my/library":       "library",
		"/my/playlists":     "playlists",

		"/studio/{ref}/timeline": "timeline",

		"/search-index": "searchindex",
		"/captioner":    "captioner",
		"/phone-test":   "phonetest",

		"/station/on-air":     "station",
		"/station/schedule":   "station",
		"/station/presenters": "station",
		"/station/settings":   "station",
		"/station/reports":    "station",

		"/moderation/reports":       "reports",
		"/moderation/blocks":        "blocks",
		"/moderation/registrations": "registrations",
		"/moderation/log":           "log",
	} {
		h.mux.HandleFunc("GET "+pattern, h.page(name, http.StatusOK))
	}
	for pattern, target := range map[string]struct {
		name string
		kind Kind
	}{
		"/w/{ref}":            {"watch", Video},
		"/videos/embed/{ref}": {"embed", Video},
		"/captions/{ref}":     {name: "captions", kind: Video},
		"/studio/{ref}":       {"live", Video},
		"/my/videos/{ref}":    {"video", Video},
		"/poster/{ref}":       {"poster", Video},
		"/hall/{ref}":         {name: "hall", kind: Video},
		"/c/{ref}":            {"channel", Channel},
		"/a/{ref}":            {"channel", Account},

		// PeerTube's tabs are sections of one page here.
		"/c/{ref}/videos":          {"channel", Channel},
		"/c/{ref}/video-playlists": {"channel", Channel},
		"/a/{ref}/videos":          {"channel", Account},
		"/a/{ref}/video-channels":  {"channel", Account},
	} {
		h.mux.HandleFunc("GET "+pattern, h.resourcePage(target.name, target.kind))
	}
	h.mux.HandleFunc("GET "+PlaylistEmbedPattern, h.playlistPage("embed"))
	h.mux.HandleFunc("GET /w/p/{ref}", h.playlistPage("playlist"))
	// These pages may use the camera and microphone.
	for _, page := range []string{"interpret", "present"} {
		h.mux.HandleFunc("GET /"+page, func(w http.ResponseWriter, r *http.Request) {
			allowCapture(w.Header())
			h.servePage(w, r, page, http.StatusOK)
		})
	}
	h.mux.HandleFunc("GET /{$}", h.home)
	h.mux.Handle("GET /search-index/{$}", http.RedirectHandler("/search-index", http.StatusFound))
	h.mux.Handle("GET /my", http.RedirectHandler("/my/videos", http.StatusFound))
	h.mux.Handle("GET /moderation", http.RedirectHandler("/moderation/reports", http.StatusFound))
	// Remote instances send this instance's users here to follow the account in the "uri"
	// parameter.
	h.mux.HandleFunc("GET /remote-interaction", func(w http.ResponseWriter, r *http.Request) {
		account := strings.TrimPrefix(r.URL.Query().Get("uri"), "acct:")
		http.Redirect(w, r, "/search?search="+url.QueryEscape(account), http.StatusFound)
	})
	h.mux.HandleFunc("GET /assets/{name}", h.asset)
	h.mountPlugins()
	h.mountManual()
	h.mux.HandleFunc("/", h.page("notfound", http.StatusNotFound))
	if o.Demo {
		h.mountDemo()
	}
	return h, h.mountAdmin()
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.setHeaders(w.Header(), r)
	h.mux.ServeHTTP(w, r)
}

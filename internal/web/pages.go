package web

import (
	"net/http"
	"path"

	"shoal/internal/network/cachecontrol"
)

// page returns a handler that serves one of the built pages in the reader's preferred language.
func (h *Handler) page(name string, status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { h.servePage(w, r, name, status) }
}

// resourcePage serves the page for a video, channel or account, or the 404 page if that does not
// exist.
func (h *Handler) resourcePage(name string, kind Kind) http.HandlerFunc {
	hasPlayer := name == "watch" || name == "embed"
	hasLinkPreview := hasPlayer || name == "channel"
	return func(w http.ResponseWriter, r *http.Request) {
		if name == "embed" {
			h.allowFraming(w.Header(), r)
		}
		if hasPlayer {
			// Protect current viewers from a burst of new ones: reduce garbage collection, and delay
			// the page while the CPU is busy.
			crowd.count()
			h.arrivals.wait(r.Context(), cpuBusy)
		}
		if !h.opts.Pages.Exists(r.Context(), kind, r.PathValue("ref")) {
			h.serveMissing(w, r, kind)
			return
		}
		// The page "live" is a stream's studio, which can broadcast from the browser's camera.
		if name == "live" {
			allowCapture(w.Header())
		}
		var player playerAdditions
		if hasPlayer {
			h.allowMedia(w, r, r.PathValue("ref"))
			player = h.playerAdditions(r)
		}
		var head string // the metadata for link previews
		if hasLinkPreview && h.opts.Metadata != nil {
			head = h.opts.Metadata(r, kind, r.PathValue("ref"))
		}
		hasAdditions := head != "" || player.pushPath != "" || player.stateElement != nil
		if !hasAdditions {
			h.servePage(w, r, name, http.StatusOK)
			return
		}
		c := h.customize(r, head)
		c.pushPath = player.pushPath
		c.preload = player.pushPath != "" && mayPreload(player.playbackReply)
		h.sendCustomized(w, r, h.localizedPage(w, r, name), c, player.stateElement, http.StatusOK)
	}
}

// playerAdditions is what is added to a static page that has a player. Each field may be empty.
type playerAdditions struct {
	// pushPath is the endpoint from which the player receives media.
	pushPath string
	// stateElement is an HTML element with API replies that the page would otherwise have to request.
	stateElement []byte
	// playbackReply is one of those replies, the video's playback details. From it, mayPreload decides
	// whether the page may request media early.
	playbackReply []byte
}

func (h *Handler) playerAdditions(r *http.Request) (p playerAdditions) {
	if h.state != nil {
		p.stateElement, p.playbackReply = h.state.element(r, r.PathValue("ref"))
	}
	if h.opts.PushPath != nil {
		p.pushPath = h.opts.PushPath(r.Context(), r.PathValue("ref"))
	}
	return p
}

// localizedPage returns a page in the reader's preferred language and sets the matching headers.
func (h *Handler) localizedPage(w http.ResponseWriter, r *http.Request, name string) *file {
	lang := preferredLanguage(r.Header.Get("Accept-Language"), h.files.languages)
	header := w.Header()
	header.Add("Vary", "Accept-Language")
	header.Set("Content-Language", lang)
	header.Set("Cache-Control", "no-cache") // always revalidate, which the ETag makes cheap
	return h.files.pages[lang+"/"+name]
}

func (h *Handler) servePage(w http.ResponseWriter, r *http.Request, name string, status int) {
	f := h.localizedPage(w, r, name)
	c := h.customize(r, "") // "" keeps the page's own title
	isCustomized := c != customization{}
	if isCustomized {
		h.sendCustomized(w, r, f, c, nil, status)
		return
	}
	page, err := f.encode()
	if err != nil {
		h.bundleError(w, r, err)
		return
	}
	header := w.Header()
	if status == http.StatusOK {
		header.Set("ETag", page.etag)
		// Do not send a 304 in a cluster. The browser would keep its old Content-Security-Policy,
		// which may lack the current nodes.
		if etagMatches(r.Header.Get("If-None-Match"), page.etag) && len(h.serverURLs(r)) == 0 {
			header.Add("Vary", "Accept-Encoding")
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	h.send(w, r, page, status)
}

// asset serves a file with a content hash in its name, which can be cached forever.
func (h *Handler) asset(w http.ResponseWriter, r *http.Request) {
	f, ok := h.files.assets[r.PathValue("name")]
	if !ok {
		h.servePage(w, r, "notfound", http.StatusNotFound)
		return
	}
	asset, err := f.encode()
	if err != nil {
		h.bundleError(w, r, err)
		return
	}
	w.Header().Set("Cache-Control", cachecontrol.Program)
	// A sandboxed frame has an opaque origin, so it loads even its own modules with CORS.
	w.Header().Set("Access-Control-Allow-Origin", "*")
	if kind := path.Ext(r.URL.Path); kind == ".js" || kind == ".css" {
		// Remove two headers that apply only to documents and workers. They would add 0.6 kB to what
		// each new viewer downloads.
		w.Header().Del("Content-Security-Policy")
		w.Header().Del("Permissions-Policy")
	}
	h.send(w, r, asset, http.StatusOK)
}

func (h *Handler) send(w http.ResponseWriter, r *http.Request, f *encodedFile, status int) {
	if err := f.send(w, r, status); err != nil {
		h.opts.Log.DebugContext(r.Context(), "failed to write response", "path", r.URL.Path, "error", err)
	}
}

// bundleError reports a file that the web UI's build has left unusable.
func (h *Handler) bundleError(w http.ResponseWriter, r *http.Request, err error) {
	h.opts.Log.ErrorContext(r.Context(), "failed to read web UI bundle", "route", r.Pattern, "error", err)
	http.Error(w, "Internal server error.", http.StatusInternalServerError)
}

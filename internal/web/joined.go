package web

import (
	"context"
	"net/http"
	"net/url"
	"path"
)

// joinedVideos is implemented by Pages that know what has become of a replay that an edit of its
// stream's timeline has joined to another. The replay is gone, so its page redirects.
type joinedVideos interface {
	// JoinedInto returns a reference to that other video, or "", and the query that leads to the
	// replay's place in it.
	JoinedInto(ctx context.Context, ref string, link *url.URL) (into, query string)
}

// serveMissing answers a request for the page of an object that does not exist.
func (h *Handler) serveMissing(w http.ResponseWriter, r *http.Request, kind Kind) {
	if videos, ok := h.opts.Pages.(joinedVideos); ok && kind == Video {
		if ref, query := videos.JoinedInto(r.Context(), r.PathValue("ref"), r.URL); ref != "" {
			target := *r.URL
			target.Path, target.RawPath, target.RawQuery = path.Join(path.Dir(r.URL.Path), ref), "", query
			w.Header().Set("Cache-Control", "no-cache")
			http.Redirect(w, r, target.RequestURI(), http.StatusFound)
			return
		}
	}
	h.servePage(w, r, "notfound", http.StatusNotFound)
}

package web

import (
	"crypto/sha256"
	"fmt"
	"net/http"
)

// sendCustomized sends a page with the customization c. The state argument, unless it is nil, is an
// HTML element with API replies for this visitor (see stateSource), which is added to the page.
func (h *Handler) sendCustomized(w http.ResponseWriter, r *http.Request, f *file, c customization, state []byte, status int) {
	page, err := h.files.render(f, c)
	if err != nil {
		h.bundleError(w, r, err)
		return
	}
	header := w.Header()
	header.Add("Vary", "Accept-Encoding")
	if state != nil {
		// Use no-store, because with no-cache the browser's Back button would still show the old
		// state.
		header.Set("Cache-Control", "private, no-store")
	} else if status == http.StatusOK {
		// The ETag depends on the policy, because a browser keeps its old policy after a 304.
		sum := sha256.Sum256(fmt.Appendf(nil, "%x %s", page.sum, header.Get("Content-Security-Policy")))
		etag := fmt.Sprintf(`W/"%x"`, sum[:12])
		header.Set("ETag", etag)
		if etagMatches(r.Header.Get("If-None-Match"), etag) {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	header.Set("Content-Type", contentTypes[".html"])
	encode := page.plain
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		header.Set("Content-Encoding", "gzip")
		encode = page.gzipped
	}
	_ = writeResponse(w, r, status, encode(state)) // fails only if the client is gone
}

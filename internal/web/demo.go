package web

import "net/http"

// ServeDemo adds the pages of "shoal demo". It must be called before the first request.
func (h *Handler) ServeDemo() {
	h.mux.HandleFunc("GET /demo", h.page("demo", http.StatusOK))
	for _, name := range []string{"start", "studio", "sharing", "cluster"} {
		h.mux.HandleFunc("GET /demo/"+name, h.page("demo", http.StatusOK))
	}
}

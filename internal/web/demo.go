package web

import "net/http"

// mountDemo adds the pages of "shoal demo".
func (h *Handler) mountDemo() {
	h.mux.HandleFunc("GET /demo", h.page("demo", http.StatusOK))
	for _, name := range []string{"start", "studio", "sharing", "cluster"} {
		h.mux.HandleFunc("GET /demo/"+name, h.page("demo", http.StatusOK))
	}
}

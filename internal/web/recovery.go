package web

import (
	"log/slog"
	"net/http"
)

// NewRecovery returns the handler for a node whose state is damaged.
func NewRecovery(log *slog.Logger) (*Handler, error) { return newSinglePage("recovery", log) }

// NewRemoved returns the handler for a node that was removed from its cluster.
func NewRemoved(log *slog.Logger) (*Handler, error) { return newSinglePage("removed", log) }

// newSinglePage serves one page at every URL. Its status is 503, so that remote instances do not
// conclude that a video was deleted.
func newSinglePage(name string, log *slog.Logger) (*Handler, error) {
	files, err := openBundle(dist)
	if err != nil {
		return nil, err
	}
	h := &Handler{opts: Options{Log: log}, files: files, mux: http.NewServeMux()}
	h.mux.HandleFunc("/", h.page(name, http.StatusServiceUnavailable))
	h.mux.HandleFunc("GET /assets/{name}", h.asset)
	return h, nil
}

package web

import (
	"log/slog"
	"net/http"
)

// NewRecovery returns the handler for a node whose state is damaged. Every URL has the recovery
// page with status 503, so that remote instances do not conclude that a video was deleted.
func NewRecovery(log *slog.Logger) (*Handler, error) {
	files, err := openBundle(dist)
	if err != nil {
		return nil, err
	}
	h := &Handler{opts: Options{Log: log}, files: files, mux: http.NewServeMux()}
	h.mux.HandleFunc("/", h.page("recovery", http.StatusServiceUnavailable))
	h.mux.HandleFunc("GET /assets/{name}", h.asset)
	return h, nil
}

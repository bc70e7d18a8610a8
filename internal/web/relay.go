package web

import (
	"log/slog"
	"net/http"
	"net/url"
)

// NewRelay returns the handler for a volunteer's relay, which has only its status page, the
// player and the captions page.
func NewRelay(log *slog.Logger) (*Handler, error) {
	files, err := openBundle(dist)
	if err != nil {
		return nil, err
	}
	h := &Handler{opts: Options{Log: log}, files: files, mux: http.NewServeMux()}
	player := func(w http.ResponseWriter, r *http.Request) {
		h.allowFraming(w.Header(), r)
		h.servePage(w, r, "embed", http.StatusOK)
	}
	h.mux.HandleFunc("GET /{$}", h.page("relay", http.StatusOK))
	h.mux.HandleFunc("GET /videos/embed/{ref}", player)
	h.mux.HandleFunc("GET /w/{ref}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/videos/embed/"+url.PathEscape(r.PathValue("ref"))+"?autoplay=1", http.StatusFound)
	})
	h.mux.HandleFunc("GET /captions/{ref}", h.page("captions", http.StatusOK))
	h.mux.HandleFunc("GET /assets/{name}", h.asset)
	return h, nil
}

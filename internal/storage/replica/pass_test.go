package replica

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"shoal/internal/network/forward"
)

func TestPassTriesEveryHolder(t *testing.T) {
	c := newCluster(t, "a", "b", "c", "d", "guest")
	session := c.begin().session
	guest := c.nodes["guest"]
	guest.recordingNodes = func(string) []string { return []string{"a", "b", "c", "d"} }
	holders := guest.Holders([]string{session})
	for id, n := range c.nodes {
		// Only the last holder has the media. The path says how the others refuse.
		n.web = forward.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch {
			case r.URL.Path == "/nowhere":
				http.Error(w, "lost", http.StatusServiceUnavailable)
			case slices.Index(holders, id) == len(holders)-1:
				fmt.Fprintf(w, "served %s", body)
			case r.URL.Path == "/missing":
				http.Error(w, "missing", http.StatusNotFound)
			case r.URL.Path == "/unsure":
				http.Error(w, `{"code":"unknown_outcome"}`, http.StatusServiceUnavailable)
			default:
				w.Header().Set("Retry-After", "5")
				http.Error(w, "truncated", http.StatusServiceUnavailable)
			}
		}), slog.New(slog.DiscardHandler))
		c.serving.Go(func() { _ = n.web.Serve(t.Context()) })
	}
	for _, tt := range []struct{ method, path, body, want string }{
		{"GET", "/truncated", "", "200 served"},
		{"GET", "/missing", "", "200 served"},
		{"PUT", "/truncated", "a trim", "200 served a trim"},
		{"PUT", "/missing", "a trim", "404 missing"},
		{"PUT", "/unsure", "a trim", `503 {"code":"unknown_outcome"}`},
		{"GET", "/nowhere", "", "503 lost"},
	} {
		w := httptest.NewRecorder()
		passed := guest.Pass(w, httptest.NewRequest(tt.method, tt.path, strings.NewReader(tt.body)), []string{session})
		got := fmt.Sprint(w.Code, " ", strings.TrimSpace(w.Body.String()))
		if !passed || got != tt.want || w.Header().Get("Retry-After") != "" {
			t.Errorf("%s %s: passed %v, got %q with %v, want %q", tt.method, tt.path, passed, got, w.Header(), tt.want)
		}
	}
}

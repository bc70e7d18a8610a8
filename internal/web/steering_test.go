package web_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/web"
)

// TestNodeMediaPolicy checks which node origins the CSP allows media from.
func TestNodeMediaPolicy(t *testing.T) {
	for name, tc := range map[string]struct {
		urls []string
		want string // media-src
	}{
		"alone":    {nil, "'self' blob:"},
		"two":      {[]string{"https://b.example:8443/", "http://10.0.0.2", "https://b.example:8443"}, "'self' blob: http://10.0.0.2 https://b.example:8443"},
		"nonsense": {[]string{"", "b.example", "javascript:1", "https://b.example; script-src *", "https://*", "data:x"}, "'self' blob:"},
	} {
		h, err := web.New(web.Options{Pages: allExist{}, Log: slog.New(slog.DiscardHandler), MediaURLs: func() []string { return tc.urls }})
		assert.NoError(t, err)
		for _, path := range []string{"/", "/videos/embed/" + liveUUID} {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
			rules := strings.Split(w.Header().Get("Content-Security-Policy"), "; ")
			connect := "connect-src " + strings.Replace(tc.want, " blob:", "", 1)
			if !slices.Contains(rules, "media-src "+tc.want) || slices.Contains(rules, connect) != (tc.want != "'self' blob:") || !slices.Contains(rules, "default-src 'self'") {
				t.Errorf("%s: %s: %q", name, path, rules)
			}
		}
	}
}

package wire

import (
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestHTTP2(t *testing.T) {
	media := make([]byte, 4<<20)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/media":
			_, _ = w.Write(media)
		case "/playlist":
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			_, _ = z.Write([]byte("#EXTM3U"))
			_ = z.Close()
		default:
			panic(http.ErrAbortHandler)
		}
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	c, err := DialHTTP2(t.Context(), server.Listener.Addr().String(), server.Client().Transport.(*http.Transport).TLSClientConfig)
	assert.NoError(t, err)
	defer c.Close()
	for range sessionWindow/len(media) + 1 { // needs a window update
		if res, err := c.Get("/media", time.Minute, nil); err != nil || res != (Response{200, int64(len(media))}) {
			t.Fatalf("media: got %+v, %v", res, err)
		}
	}
	var text string
	if _, err := c.Get("/playlist", time.Minute, func(b []byte) { text = string(b) }); err != nil || text != "#EXTM3U" {
		t.Errorf("playlist: got %q, %v", text, err)
	}
	if _, err := c.Get("/reset", time.Minute, nil); err == nil {
		t.Error("a reset stream did not fail")
	}
}

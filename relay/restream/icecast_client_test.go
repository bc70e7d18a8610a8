package restream

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"shoal/internal/live/jobs"
	"shoal/relay/icecast"
)

func TestStatusAfterContinue(t *testing.T) {
	for status, want := range map[int]string{200: "", 401: reasonPassword, 403: reasonMount} {
		for _, afterAudio := range []bool{false, true} {
			t.Run(fmt.Sprint(status, afterAudio), func(t *testing.T) {
				t.Parallel()
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					c, audio, _ := http.NewResponseController(w).Hijack()
					defer c.Close()
					fmt.Fprint(c, "HTTP/1.1 100 Continue\r\n\r\n")
					if afterAudio {
						_, _ = audio.ReadByte()
					}
					fmt.Fprintf(c, "HTTP/1.0 %d Status\r\n\r\n", status)
				}))
				defer server.Close()
				client := icecastClient{url: &url.URL{Scheme: "icecast", Host: server.Listener.Addr().String(), Path: "/live"}, allowPrivate: true}
				conn, err := client.openSource(t.Context(), &icecast.Tap{}, &delivery{})
				if err == nil {
					defer conn.Close()
					fmt.Fprint(conn, "a")
					err = conn.awaitClose()
				}
				if got := jobs.Reason(err); got != want {
					t.Errorf("got %q (%v), want %q", got, err, want)
				}
			})
		}
	}
}

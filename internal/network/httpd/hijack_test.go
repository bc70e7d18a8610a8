package httpd

import (
	"io"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestHijackedConnectionOutlivesTheWriteTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, ln, stop := start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			time.AfterFunc(2*time.Minute, func() { // the handler has returned by then
				_, _ = io.WriteString(conn, "frame")
				_ = conn.Close()
			})
		}), slog.New(slog.DiscardHandler), Options{})
		c := ln.dial()
		defer c.Close()
		request(t, c, "/")
		if got, err := io.ReadAll(c); err != nil || string(got) != "frame" {
			t.Errorf("read %q, %v", got, err)
		}
		assert.NoError(t, stop(t.Context()))
	})
}

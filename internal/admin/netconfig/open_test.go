package netconfig

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func forInterpreters() Change {
	c := on("webrtc")
	c.HTTPS = &HTTPSChange{Mode: httpsLocal}
	return c
}

func TestOpenWithoutRestart(t *testing.T) {
	for _, confirm := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			base := load(t)
			r := start(base)
			r.streams = 1
			go r.Run(t.Context())
			time.Sleep(time.Hour)
			restarts, err := r.Change(forInterpreters())
			assert.NoError(t, err)
			s := r.state(t)
			if restarts || s.Restarting || !s.HTTPS.Ready || s.HTTPS.Mode != httpsLocal || s.ConfirmWithin < 60 || s.Undone != nil {
				t.Fatalf("restarts %v, state %+v", restarts, s)
			}
			if confirm {
				assert.NoError(t, r.Confirm())
			}
			time.Sleep(2 * confirmTimeout)
			if r.state(t).Restarting {
				t.Error("interrupted the stream")
			}
			unlock := r.lock()
			r.streams = 0
			unlock()
			time.Sleep(time.Minute)
			if r.state(t).Restarting == confirm {
				t.Errorf("confirmed %v, and so is restarting", confirm)
			}
			if cfg := start(base).cfg; (cfg.HTTPS != "") != confirm || (cfg.WebRTC != "") != confirm {
				t.Errorf("confirmed %v, but the next start has https %q and webrtc %q", confirm, cfg.HTTPS, cfg.WebRTC)
			}
		})
	}
}

func TestOtherChangesStillRestart(t *testing.T) {
	withSRT, withURL := forInterpreters(), forInterpreters()
	withSRT.Protocols = append(withSRT.Protocols, on("srt").Protocols...)
	withURL.PublicURL = new("https://live.example.org")
	for _, c := range []Change{withSRT, withURL} {
		r := start(load(t))
		restarts, err := r.Change(c)
		assert.NoError(t, err)
		if !restarts || len(r.opened) > 0 {
			t.Errorf("%+v: restarts %v, opened %v", c, restarts, r.opened)
		}
	}
}

func TestOpenAfterFailure(t *testing.T) {
	base := load(t)
	r := start(base)
	r.openErr = errors.New("no sockets")
	_, err := r.Change(on("webrtc"))
	if err == nil {
		t.Error("the failure was not reported")
	}
	if r.restarted || ConfirmedConfig(base).WebRTC != "" {
		t.Error("the failure changed the node")
	}
	r.openErr = nil
	r.apply(t, on("webrtc"))

	store := Open(base, slog.New(slog.DiscardHandler))
	if !store.Recover("webrtc", errors.New("port in use")) || store.Failures() == "" {
		t.Fatal("WebRTC was not saved")
	}
	r = startFrom(store)
	r.apply(t, on("webrtc"))
	if r.restarted || store.Failures() != "" {
		t.Errorf("the retry restarted %v, and left the failures %q", r.restarted, store.Failures())
	}
}

package acceptance

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestRetryUnreachableFollower has a follower ask for an hour's pause, so that only a retry can
// cause another attempt.
func TestRetryUnreachableFollower(t *testing.T) {
	parallel(t, 10*time.Second)
	s := newMeeting(t)
	s.createSigningKey()
	var attempts atomic.Int64
	s.far.Handle("/accounts/peertube/inbox", func(w http.ResponseWriter, _ *http.Request) {
		attempts.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	retries := func(cause string, do func()) {
		t.Helper()
		s.until("the pause is recorded", func() bool {
			var status struct{ Inboxes []struct{ Next time.Time } }
			s.does(http.MethodGet, "/api/v1/shoal/federation", nil, &status)
			return len(status.Inboxes) > 0 && time.Until(status.Inboxes[0].Next) > 30*time.Minute
		})
		before := attempts.Load()
		do()
		s.until(cause+" causes an attempt", func() bool { return attempts.Load() > before })
	}
	by := s.far.Instance.Instance.ID
	s.says(by, s.far.Follow(by, s.base+"/accounts/peertube", "1"), http.StatusNoContent)
	p := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 800})
	p.Goto(s.node.URL("/login"))
	p.Wait(patience, `document.querySelector("#login-form .outcome")`)
	p.Click("#username")
	p.Press("root")
	p.Click("#password")
	p.Press(node.RootPassword + "\r")

	retries("a signed activity", func() {
		s.says(by, s.far.Undo(s.far.Follow(by, s.base+"/video-channels/root_channel", "2")), http.StatusNoContent)
	})
	retries("a follow", func() {
		s.does(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{s.far.Host()}}, nil)
	})
	retries("Retry now", func() {
		p.Wait(patience, `location.pathname !== "/login"`)
		p.Goto(s.node.URL("/admin/federation"))
		p.Wait(patience, `document.querySelector("#retry-form button").checkVisibility()`)
		p.Click("#retry-form button")
		p.Wait(patience, fmt.Sprintf(`document.querySelector("#retry-form .outcome").textContent.startsWith(%q)`, "Retrying."))
		keepScreenshot(t, "federation-retry.png", p)
	})
}

package crawl

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"shoal/federation/search/index"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// TestDowntimeIsNotFailureTime checks that the index gives up on an instance only after it has been
// retried for maxFailureAge, not after the node was off for that long.
func TestDowntimeIsNotFailureTime(t *testing.T) {
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer broken.Close()
	x, err := index.Open(t.Context(), t.TempDir())
	assert.NoError(t, err)
	defer x.Close()
	c := &Crawler{o: Options{Index: x, Client: fetch.New(fetch.Options{Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}})}}
	s := site{origin: broken.URL}
	s.Instance, err = x.AddInstance(t.Context(), broken.Listener.Addr().String())
	assert.NoError(t, err)
	since := time.Now().Add(-2 * maxFailureAge)
	for _, tt := range []struct {
		name       string
		retryAt    time.Time
		wantGiveUp bool
	}{
		{"the node was off", since.Add(minBackoff), false},
		{"the node kept retrying", time.Now(), true},
	} {
		s.Running, s.Failures, s.FailingSince, s.NotBefore = true, 1, since, tt.retryAt
		if err := c.step(t.Context(), &s); err != nil || s.Failures != 2 || s.Running == tt.wantGiveUp {
			t.Errorf("%s: %+v, %v", tt.name, s.Progress, err)
		}
	}
}

package delivery

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// outage is a follower that has failed for ten minutes, and whose next attempt is six minutes away.
type outage struct {
	*fixture
	*fakeClient
	follower *Delivery // on a node that does not lead
	status   atomic.Int64
}

var outageInbox = inboxOf("a.example")

func duringOutage(t *testing.T, status int, test func(*testing.T, *outage)) {
	synctest.Test(t, func(t *testing.T) {
		o := &outage{fixture: newFixture(t)}
		o.status.Store(int64(status))
		o.fakeClient = &fakeClient{respond: func(context.Context, string, string) error {
			if s := o.status.Load(); s != 0 {
				return &fetch.StatusError{Status: int(s)}
			}
			return nil
		}}
		_, stop := run(t, leaderOptions(t, o.fixture, o.fakeClient))
		defer stop()
		o.follower, _ = New(leaderOptions(t, o.fixture, nil))
		o.follow(outageInbox)
		time.Sleep(time.Second)
		o.change("v1", false)
		time.Sleep(9*time.Minute + 30*time.Second)
		o.reset()
		test(t, o)
	})
}

func TestRetryDeliversAtOnce(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusInternalServerError} { // host and inbox
		duringOutage(t, status, func(t *testing.T, o *outage) {
			o.status.Store(0)
			index := o.Index()
			for _, other := range []string{"a.exampl", "a.example.org", "b.example"} {
				o.follower.RetryOnContact(t.Context(), other)
			}
			if o.Index() != index {
				t.Error("a request from a healthy host caused a write")
			}
			o.follower.RetryOnContact(t.Context(), "a.example")
			time.Sleep(time.Second)
			checkEqual(t, "a second after its request", o.bodies(outageInbox), "Announce v1 1")
		})
	}
}

// Extra attempts must not lengthen the pause, skip a refused activity or remove a follower.
func TestExtraAttemptsDoNotCount(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusInternalServerError, http.StatusGone} {
		duringOutage(t, status, func(t *testing.T, o *outage) {
			before, _ := o.follower.Health(t.Context())
			for range 5 * 60 {
				o.follower.RetryOnContact(t.Context(), "a.example")
				time.Sleep(time.Second)
			}
			after, _ := o.follower.Health(t.Context())
			if n := len(o.bodies(outageInbox)); n != 10 || len(after) != 1 || after[0].Failures != before[0].Failures || after[0].Seen != 0 {
				t.Errorf("status %d: %d attempts in five minutes turned %+v into %+v", status, n, before, after)
			}
			o.reset()
			o.status.Store(0)
			assert.NoError(t, o.follower.Retry(t.Context(), ""))
			time.Sleep(time.Second)
			checkEqual(t, "after Retry", o.bodies(outageInbox), "Announce v1 1")
		})
	}
}

func TestRunningStreamCapsThePause(t *testing.T) {
	duringOutage(t, http.StatusBadGateway, func(t *testing.T, o *outage) {
		setLives := func(lives ...catalog.Video) {
			o.fixture.mu.Lock()
			defer o.fixture.mu.Unlock()
			o.lives = lives
		}
		setLives(catalog.Video{UUID: "live"})
		last := time.Now()
		o.change("live", false)
		time.Sleep(15 * time.Minute)
		for _, attempt := range append(o.requests(outageInbox), sentRequest{at: time.Now()}) {
			if pause := attempt.at.Sub(last); pause > maxStreamBackoff+time.Second {
				t.Errorf("a pause of %v", pause)
			}
			last = attempt.at
		}
		if h, err := o.follower.Health(t.Context()); err != nil || time.Until(h[0].Next) > maxStreamBackoff {
			t.Errorf("the next attempt is shown as %+v: %v", h, err)
		}
		setLives()
		time.Sleep(maxStreamBackoff)
		o.reset()
		time.Sleep(4 * time.Minute)
		checkEqual(t, "after the stream", o.bodies(outageInbox))
	})
}

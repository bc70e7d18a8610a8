package broadcast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

// backfillRecorder fetches the start of a broadcast from another node, succeeding on the second
// attempt.
type backfillRecorder struct {
	*recorder
	requests         []string
	languageRequests []string
}

func (c *backfillRecorder) Backfill(_ context.Context, session, node string, before uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, fmt.Sprint(session, " of ", node, " before ", before))
	if len(c.requests) == 1 {
		return errors.New("it is not there yet")
	}
	return nil
}

func (c *backfillRecorder) BackfillLanguages(_ context.Context, session, owner string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.languageRequests = append(c.languageRequests, session+" of "+owner)
	return errors.New("a failure must not end the attempts")
}

func TestShadowKeepsCopyingLanguages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &backfillRecorder{recorder: &recorder{}}
		h := newClusterFixture(t, func(o *Options) { o.Recorder = c })
		h.openRemote()
		h.hub.Open(id, media.Position{Segment: 50})
		h.cluster.set(func() { h.cluster.owner.Shadow = "a" })
		time.Sleep(5 * languageBackfillInterval / 2)
		c.mu.Lock()
		defer c.mu.Unlock()
		if want := slices.Repeat([]string{"s of b"}, 2); !slices.Equal(c.languageRequests, want) {
			t.Errorf("requests = %q; want %q", c.languageRequests, want)
		}
	})
}

func TestLateShadowFetchesStart(t *testing.T) {
	for name, keep := range map[string]time.Duration{"with a replay": 0, "without a replay": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &backfillRecorder{recorder: &recorder{}}
				h := newClusterFixture(t, func(o *Options) { o.Recorder = c })
				h.reg.live.Keep = keep
				h.openRemote()
				h.hub.Open(id, media.Position{Segment: 50})
				h.cluster.set(func() { h.cluster.owner.Shadow = "a" })
				time.Sleep(20 * time.Second)
				want := []string{"s of b before 50", "s of b before 50"}
				if keep > 0 {
					want = nil
				}
				c.mu.Lock()
				got := slices.Clone(c.requests)
				c.mu.Unlock()
				if !slices.Equal(got, want) {
					t.Errorf("requests = %q; want %q", got, want)
				}
			})
		})
	}
}

package peer

import (
	"testing"
	"testing/synctest"
	"time"
)

// After the ingest node fails, a viewer can reach another node just before the encoder does.
func TestFollowReturnsWhenEncoderArrives(t *testing.T) {
	for name, fail := range map[string]func(*testCluster, string){"killed": (*testCluster).kill, "silent": (*testCluster).silence} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestCluster(t)
				defer w.close()
				a, b := w.node("a", ""), w.node("b", "")
				w.own("a")
				a.begin(t, one).frames(10)
				fail(w, "a")

				result := make(chan error, 1)
				go func() {
					_, err := b.Follow(t.Context(), id)
					result <- err
				}()
				time.Sleep(100 * time.Millisecond)
				w.own("b")
				feed := b.begin(t, two)
				time.Sleep(200 * time.Millisecond)
				feed.frames(5)

				start := time.Now()
				if err := <-result; err != nil || time.Since(start) > localCheckInterval {
					t.Errorf("Follow returned %v, %v after the first part; want nil within %v", err, time.Since(start), localCheckInterval)
				}
			})
		})
	}
}

// The same can happen to a node that requests the stream for its viewers.
func TestFollowerIsServedWhenEncoderArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
		w.own("a")
		a.begin(t, one).frames(10)
		w.silence("a")

		result := make(chan error, 1)
		go func() {
			_, err := c.Follow(t.Context(), id)
			result <- err
		}()
		time.Sleep(100 * time.Millisecond)
		w.own("b")
		b.begin(t, two).frames(5)

		start := time.Now()
		if err := <-result; err != nil || time.Since(start) > heartbeatInterval {
			t.Errorf("Follow returned %v, %v after the first part; want nil within %v", err, time.Since(start), heartbeatInterval)
		}
	})
}

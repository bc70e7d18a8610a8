package delivery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// TestChangesDelivered checks that an inbox receives the changes made after it followed within a
// second, and only the latest for each subject.
func TestChangesDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		w.change("old", false)
		_, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		a, b := inboxOf("a.example"), inboxOf("b.example")
		w.follow(a)
		time.Sleep(time.Second)
		start := time.Now()
		w.change("v1", false)
		time.Sleep(time.Second)
		checkEqual(t, "a new video", o.bodies(a), "Announce v1 2")
		if late := o.requests(a)[0].at.Sub(start); late > time.Second {
			t.Errorf("delivered after %v", late)
		}
		w.follow(b)
		time.Sleep(time.Second)
		o.reset()
		w.change("old", false)
		w.change("v1", false)
		w.change("old", false)
		time.Sleep(time.Second)
		checkEqual(t, "changes", o.bodies(a), "Update v1 4", "Update old 5")
		checkEqual(t, "changes for a new follower", o.bodies(b), "Update v1 4", "Update old 5")
		if w.renders != 3 {
			t.Errorf("messages were rendered %d times", w.renders)
		}
		o.reset()
		w.change("v2", true)
		w.change("v1", true)
		w.unfollow(a)
		time.Sleep(time.Second)
		checkEqual(t, "former follower", o.bodies(a))
		checkEqual(t, "deleted video", o.bodies(b), "Delete v2 6", "Delete v1 7")
	})
}

// TestCheckpointRate checks that progress is written at most every two seconds, and not at all when
// idle.
func TestCheckpointRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		_, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		w.follow(inboxOf("a.example"))
		time.Sleep(10 * time.Second)
		if n := w.writes.Swap(0); n != 1 {
			t.Errorf("%d writes for a follower", n)
		}
		for i := range 40 {
			w.change(fmt.Sprint(i), false)
			time.Sleep(250 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		if n := w.writes.Swap(0); n < 3 || n > 6 {
			t.Errorf("%d writes in 10 s of changes", n)
		}
		time.Sleep(time.Hour)
		if n := w.writes.Load(); n != 0 {
			t.Errorf("%d writes without changes", n)
		}
	})
}

// TestLeaderChanges checks that every inbox receives everything in order, apart from duplicates,
// across repeated leader changes.
func TestLeaderChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := &fakeClient{respond: func(ctx context.Context, _, _ string) error {
			select {
			case <-time.After(700 * time.Millisecond):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
		nodes := []*fakeLeader{newFakeLeader(true), newFakeLeader(false)}
		for _, leader := range nodes {
			opts := leaderOptions(t, w, o)
			opts.Leader = leader
			_, stop := run(t, opts)
			defer stop()
		}
		var inboxes []string
		for i := range 5 {
			inboxes = append(inboxes, inboxOf(fmt.Sprintf("%d.example", i)))
		}
		w.follow(inboxes...)
		time.Sleep(time.Second)
		for i := range 20 {
			w.change(fmt.Sprintf("v%02d", i), false)
		}
		for i := range 10 {
			time.Sleep(1900 * time.Millisecond)
			nodes[i%2].set(false)
			nodes[1-i%2].set(true)
		}
		time.Sleep(time.Minute)
		for _, inbox := range inboxes {
			next := 1
			for _, body := range o.bodies(inbox) {
				var n int
				_, err := fmt.Sscanf(body[strings.LastIndexByte(body, ' '):], "%d", &n)
				assert.NoError(t, err)
				if n > next {
					t.Errorf("%s: %d is missing before %d", inbox, next, n)
				}
				next = max(next, n+1)
			}
			if next != 21 {
				t.Errorf("%s received %d of 20", inbox, next-1)
			}
		}
	})
}

// TestCursorSurvivesLeaderChange checks that a new leader knows where a follower starts, even if
// the old leader delivered nothing to it.
func TestCursorSurvivesLeaderChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		down := errors.New("down")
		o := &fakeClient{respond: func(context.Context, string, string) error { return down }}
		_, stop := run(t, leaderOptions(t, w, o))
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(3 * time.Second)
		stop()
		w.change("v2", false)
		o.respond = nil
		o.reset()
		start := time.Now()
		_, stop = run(t, leaderOptions(t, w, o))
		defer stop()
		time.Sleep(time.Minute)
		checkEqual(t, "after the change", o.bodies(a), "Announce v1 1", "Announce v2 2")
		if early := o.requests(a)[0].at.Sub(start); early < 20*time.Second {
			t.Errorf("the new leader retried after %v", early)
		}
	})
}

func TestSlowHostsDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := &fakeClient{respond: func(ctx context.Context, inbox, _ string) error {
			switch {
			case strings.Contains(inbox, "dead"):
				<-ctx.Done()
				return ctx.Err()
			case strings.Contains(inbox, "slow"):
				time.Sleep(9 * time.Second)
			}
			return nil
		}}
		opts := leaderOptions(t, w, o)
		opts.Hosts = 10
		_, stop := run(t, opts)
		defer stop()
		var healthy, slow, dead []string
		for i := range 8 {
			slow = append(slow, inboxOf(fmt.Sprintf("slow%d.example", i)))
			dead = append(dead, inboxOf(fmt.Sprintf("dead%d.example", i)))
		}
		for i := range 100 {
			healthy = append(healthy, inboxOf(fmt.Sprintf("well%d.example", i)))
		}
		w.follow(slow[0], dead[0])
		w.follow(healthy...)
		time.Sleep(time.Second)
		expectPrompt := func(what string) {
			t.Helper()
			start := time.Now()
			o.reset()
			w.change("v1", false)
			time.Sleep(time.Second)
			for _, inbox := range healthy {
				if all := o.requests(inbox); len(all) != 1 || all[0].at.Sub(start) > 500*time.Millisecond {
					t.Errorf("%s: %s received %v", what, inbox, all)
				}
			}
		}
		expectPrompt("one slow and one dead host")
		w.follow(slow[1:]...)
		w.follow(dead[1:]...)
		time.Sleep(time.Minute)
		w.change("v1", false)
		time.Sleep(5 * time.Minute) // long enough to classify the hosts
		for range 5 {
			expectPrompt("many slow and dead hosts")
			time.Sleep(10 * time.Second)
		}
		for _, inbox := range slow {
			time.Sleep(time.Minute)
			if all := o.bodies(inbox); !slices.Contains(all, "Update v1 7") {
				t.Errorf("%s received %v", inbox, all)
			}
		}
	})
}

// TestSlowRendering checks that messages that take seconds to render do not delay direct
// activities, and are delivered promptly once ready.
func TestSlowRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		w.renderDelay = 4 * time.Second
		opts := leaderOptions(t, w, o)
		opts.Hosts = 4
		d, stop := run(t, opts)
		defer stop()
		var inboxes []string
		for i := range 50 {
			inboxes = append(inboxes, inboxOf(fmt.Sprintf("%d.example", i)))
		}
		w.follow(inboxes...)
		time.Sleep(5 * time.Second)
		start := time.Now()
		w.change("v1", false)
		time.Sleep(time.Second)
		assert.NoError(t, d.Post(t.Context(), inboxOf("other.example"), instance, []byte("Accept")))
		time.Sleep(time.Second)
		checkEqual(t, "another host", o.bodies(inboxOf("other.example")), "Accept")
		time.Sleep(4 * time.Second)
		for _, inbox := range inboxes {
			if all := o.requests(inbox); len(all) != 1 || all[0].at.Sub(start) > w.renderDelay+time.Second {
				t.Errorf("%s received %v", inbox, all)
			}
		}
	})
}

// TestRetryBackoff checks that a host that is down is retried after 30 s, then less and less often,
// and catches up when it recovers.
func TestRetryBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		var down atomic.Bool
		down.Store(true)
		o := &fakeClient{respond: func(context.Context, string, string) error {
			if down.Load() {
				return errors.New("down")
			}
			return nil
		}}
		d, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(16 * time.Minute)
		all := o.requests(a)
		if len(all) != 6 {
			t.Fatalf("%d attempts in 16 minutes", len(all))
		}
		for i := 1; i < len(all); i++ {
			want := minBackoff << (i - 1)
			if pause := all[i].at.Sub(all[i-1].at); pause < want || pause > want+time.Second {
				t.Errorf("pause %d is %v", i, pause)
			}
		}
		h, err := d.Health(t.Context())
		if err != nil || len(h) != 1 || h[0].Failures != 6 || h[0].Error != "connection failed" || h[0].Lost || h[0].Next.Sub(all[5].at).Round(time.Second) != 16*time.Minute {
			t.Errorf("%+v, %v", h, err)
		}
		down.Store(false)
		o.reset()
		w.change("v2", false)
		w.change("v1", false) // unknown to the inbox, although it will have received later changes
		time.Sleep(16 * time.Minute)
		checkEqual(t, "after recovery", o.bodies(a), "Announce v2 2", "Announce v1 3", "Update v1 3")
		o.reset()
		w.change("v1", false)
		time.Sleep(5 * time.Second)
		checkEqual(t, "after catching up", o.bodies(a), "Update v1 4")
		if h, err = d.Health(t.Context()); err != nil || len(h) != 1 || h[0].Failures != 0 || h[0].Seen != 4 {
			t.Errorf("%+v, %v", h, err)
		}
	})
}

// TestLocalNetworkOutage checks that all inboxes catch up soon after the local network recovers.
func TestLocalNetworkOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		var down atomic.Bool
		o := &fakeClient{respond: func(context.Context, string, string) error {
			if down.Load() {
				return errors.New("down")
			}
			return nil
		}}
		opts := leaderOptions(t, w, o)
		var n atomic.Int64
		opts.Random = func() float64 { return float64(n.Add(1)%20) / 20 }
		_, stop := run(t, opts)
		defer stop()
		for i := range 20 {
			w.follow(inboxOf(fmt.Sprintf("%d.example", i)))
		}
		time.Sleep(3 * time.Second)
		down.Store(true)
		w.change("v1", false)
		time.Sleep(time.Hour)
		down.Store(false)
		o.reset()
		time.Sleep(40 * time.Minute)
		synctest.Wait()
		if len(o.all) != 20 || o.all[19].at.Sub(o.all[0].at) > time.Second {
			t.Errorf("%d deliveries, from %v to %v", len(o.all), o.all[0].at, o.all[len(o.all)-1].at)
		}
	})
}

func TestInboxResponses(t *testing.T) {
	status := func(code int, after time.Duration) error {
		return fmt.Errorf("POST: %w", &fetch.StatusError{Status: code, RetryAfter: after})
	}
	for _, tc := range []struct {
		name       string
		answer     error
		retryAfter time.Duration // 0 if the activity is not retried
		next       time.Duration // delay before the next activity
	}{
		{"a bad request", status(http.StatusBadRequest, 0), 0, 0},
		{"not found", status(http.StatusNotFound, 0), 0, 0},
		{"oversized response", fetch.ErrTooLarge, 0, 0},
		{"invalid URL", fetch.ErrInvalidURL, 0, 0},
		{"forbidden", status(http.StatusForbidden, 0), 30 * time.Second, 30 * time.Second},
		{"server error", status(http.StatusInternalServerError, 0), 30 * time.Second, 30 * time.Second},
		{"busy", status(http.StatusServiceUnavailable, 0), 30 * time.Second, 30 * time.Second},
		{"long Retry-After", status(http.StatusTooManyRequests, 10*time.Minute), 10 * time.Minute, 10 * time.Minute},
		{"an internal address", fetch.ErrForbidden, 30 * time.Second, 30 * time.Second},
		{"gone", status(http.StatusGone, 0), lostRetryInterval, lostRetryInterval},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFixture(t)
				var requests atomic.Int64
				o := &fakeClient{respond: func(context.Context, string, string) error {
					if requests.Add(1) == 1 {
						return tc.answer
					}
					return nil
				}}
				_, stop := run(t, leaderOptions(t, w, o))
				defer stop()
				a := inboxOf("a.example")
				w.follow(a)
				time.Sleep(time.Second)
				w.change("v1", false)
				w.change("v2", false)
				time.Sleep(time.Second + tc.next)
				all := o.requests(a)
				want := []string{"Announce v1 1", "Announce v1 1", "Announce v2 2"}
				if tc.retryAfter == 0 {
					want = want[1:]
				}
				checkEqual(t, "delivered", o.bodies(a), want...)
				if late := all[1].at.Sub(all[0].at) - tc.next; late < 0 || late > time.Second {
					t.Errorf("%v late", late)
				}
			})
		})
	}
}

// rejectingClient returns a client whose inboxes reject messages that contain word.
func rejectingClient(word string) *fakeClient {
	return &fakeClient{respond: func(_ context.Context, _, body string) error {
		if strings.Contains(body, word) {
			return &fetch.StatusError{Status: http.StatusForbidden}
		}
		return nil
	}}
}

// TestRejectedActivityIsSkipped checks that an inbox that always rejects one activity eventually
// receives the others.
func TestRejectedActivityIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := rejectingClient("v1")
		_, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		w.change("v3", false)
		time.Sleep(3 * time.Hour)
		all := o.bodies(a)
		if len(all) != maxRefusals+2 {
			t.Fatalf("received %v", all)
		}
		checkEqual(t, "later activities", all[maxRefusals:], "Announce v2 2", "Announce v3 3")
		if got := o.requests(a); got[maxRefusals].at.Sub(got[maxRefusals-1].at) > time.Second {
			t.Errorf("the next request arrived at %v, after %v", got[maxRefusals].at, got[maxRefusals-1].at)
		}
	})
}

// TestDirectActivitiesKeepRefusalCount checks that accepted direct activities do not reset the
// count of refusals.
func TestDirectActivitiesKeepRefusalCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := rejectingClient("v1")
		d, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		for range maxRefusals {
			time.Sleep(time.Minute)
			assert.NoError(t, d.Post(t.Context(), a, instance, []byte("Accept")))
		}
		time.Sleep(time.Minute)
		if all := o.bodies(a); !slices.Contains(all, "Announce v2 2") {
			t.Errorf("received %v", all)
		}
	})
}

// TestForwardFailureDoesNotDelay checks that a failure to deliver a forwarded activity never delays
// the next change.
func TestForwardFailureDoesNotDelay(t *testing.T) {
	for _, tc := range []struct {
		name   string
		answer error // nil for a timeout
		late   time.Duration
		second bool // whether the second activity is attempted
	}{
		{"busy", &fetch.StatusError{Status: http.StatusServiceUnavailable, RetryAfter: time.Hour}, time.Second, true},
		{"forbidden", &fetch.StatusError{Status: http.StatusForbidden}, time.Second, true},
		{"gone", &fetch.StatusError{Status: http.StatusGone}, time.Second, true},
		{"no response", nil, slowThreshold + time.Second, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFixture(t)
				o := &fakeClient{respond: func(ctx context.Context, _, body string) error {
					switch {
					case !strings.Contains(body, "note"):
						return nil
					case tc.answer != nil:
						return tc.answer
					}
					<-ctx.Done()
					return ctx.Err()
				}}
				d, stop := run(t, leaderOptions(t, w, o))
				defer stop()
				a, evil := inboxOf("a.example"), inboxOf("evil.example")
				w.follow(a, evil)
				time.Sleep(time.Second)
				w.change("note1", false)
				w.change("note2", false)
				w.change("v1", false)
				time.Sleep(tc.late)
				want := []string{"Create note1 1", "Create note2 2", "Announce v1 3"}
				if !tc.second {
					want = slices.Delete(want, 1, 2)
				}
				checkEqual(t, "delivered", o.bodies(a), want...)
				checkEqual(t, "delivered to the author", o.bodies(evil), "Announce v1 3")
				time.Sleep(2 * checkpointInterval)
				if h, err := d.Health(t.Context()); err != nil || len(h) != 2 || h[0].Failures != 0 || h[0].Seen != 3 {
					t.Errorf("%+v, %v", h, err)
				}
				o.reset()
				time.Sleep(skipForwardedPeriod)
				w.change("note1", false)
				time.Sleep(time.Second)
				checkEqual(t, "delivered later", o.bodies(a), "Create note1 4")
			})
		})
	}
}

// TestSlowSigning checks that a node that signs slowly skips forwarded activities without pausing
// for them.
func TestSlowSigning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		opts := leaderOptions(t, w, o)
		opts.Sign = func(*http.Request, []byte, string) error {
			time.Sleep(slowThreshold + time.Second)
			return nil
		}
		_, stop := run(t, opts)
		defer stop()
		a, b := inboxOf("a.example"), inboxOf("b.example")
		w.follow(a, b)
		time.Sleep(time.Second)
		w.change("note1", false)
		w.change("v1", false)
		time.Sleep(5 * slowThreshold)
		for _, inbox := range []string{a, b} {
			if all := o.bodies(inbox); !slices.Contains(all, "Announce v1 2") {
				t.Errorf("%s received %v", inbox, all)
			}
		}
	})
}

// TestEditedCommentSentOnce checks that an inbox that may not know a comment receives it once, even
// if it has been edited since.
func TestEditedCommentSentOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		opts := leaderOptions(t, w, o)
		var clockSet atomic.Bool
		clockSet.Store(true)
		opts.Sane = clockSet.Load
		_, stop := run(t, opts)
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		clockSet.Store(false)
		w.change("note1", false)
		w.change("note1", false)
		clockSet.Store(true)
		time.Sleep(time.Second)
		checkEqual(t, "delivered", o.bodies(a), "Create note1 2")
	})
}

// TestGoneInbox checks that followers are removed when their inbox no longer exists.
func TestGoneInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := &fakeClient{respond: func(_ context.Context, inbox, _ string) error {
			if strings.Contains(inbox, "users") {
				return &fetch.StatusError{Status: http.StatusGone}
			}
			return nil
		}}
		// Skip the day instead of running the leader's timer through it. TestInboxResponses checks
		// the delay.
		var skipped atomic.Int64
		opts := leaderOptions(t, w, o)
		opts.Now = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
		d, stop := run(t, opts)
		defer stop()
		a, b := "https://a.example/users/a/inbox", inboxOf("a.example")
		w.follow(a, b)
		time.Sleep(time.Second)
		assert.NoError(t, d.Post(t.Context(), a, instance, []byte("Accept")))
		w.change("v1", false)
		time.Sleep(5 * time.Second)
		if h, err := d.Health(t.Context()); err != nil || len(h) != 2 || h[1].URL != a || h[1].Failures != 1 || h[1].Letters != 0 {
			t.Errorf("after the first response: %+v, %v", h, err)
		}
		checkEqual(t, "the other inbox", o.bodies(b), "Announce v1 1")
		skipped.Store(int64(25 * time.Hour))
		time.Sleep(time.Minute)
		if h, err := d.Health(t.Context()); err != nil || len(h) != 1 || h[0].URL != b {
			t.Errorf("after the second response: %+v, %v", h, err)
		}
	})
}

func TestGoneAfterOtherFailure(t *testing.T) {
	now, url := time.Unix(1.8e9, 0), inboxOf("a.example")
	b := newScheduler(now, func() float64 { return 0 })
	b.load([]cursor{{URL: url}}, nil, nil, now)
	for n, status := range []int{http.StatusInternalServerError, http.StatusGone, http.StatusGone} {
		_, removed := b.recordResult(b.hosts["a.example"], item{inbox: url}, classify(&fetch.StatusError{Status: status}), now)
		if want := n == 2; removed != want {
			t.Errorf("response %d (status %d): remove followers = %v, want %v", n+1, status, removed, want)
		}
		now = b.inboxes[url].failure.nextAt
	}
}

func TestWaitsForCorrectClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		opts := leaderOptions(t, w, o)
		var recovered atomic.Bool
		opts.Sane = recovered.Load
		_, stop := run(t, opts)
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(time.Hour)
		checkEqual(t, "while the clock is wrong", o.bodies(a))
		recovered.Store(true)
		time.Sleep(time.Second)
		checkEqual(t, "once the clock is correct", o.bodies(a), "Announce v1 1")
	})
}

// TestRenderFailure checks that a video that fails to render does not block the next one for long.
func TestRenderFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		w.broken = "v1"
		_, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		a, b := inboxOf("a.example"), inboxOf("b.example")
		w.follow(a, b)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		time.Sleep(10 * time.Minute)
		checkEqual(t, "first inbox", o.bodies(a), "Announce v2 2")
		checkEqual(t, "second inbox", o.bodies(b), "Announce v2 2")
	})
}

// TestThrottledWhileStreaming checks that delivery is paced only while the node has live streams.
func TestThrottledWhileStreaming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newFixture(t), &fakeClient{}
		var busy atomic.Bool
		opts := leaderOptions(t, w, o)
		opts.Busy = busy.Load
		opts.Sign = func(*http.Request, []byte, string) error {
			time.Sleep(time.Millisecond)
			return nil
		}
		_, stop := run(t, opts)
		defer stop()
		var inboxes []string
		for i := range 100 {
			inboxes = append(inboxes, inboxOf(fmt.Sprintf("%d.example", i)))
		}
		w.follow(inboxes...)
		time.Sleep(5 * time.Second)
		for _, lives := range []bool{false, true} {
			busy.Store(lives)
			o.reset()
			w.change(fmt.Sprint(lives), false)
			time.Sleep(5 * time.Second)
			o.mu.Lock()
			first, last := o.all[0].at, o.all[len(o.all)-1].at
			if took := last.Sub(first); len(o.all) != len(inboxes) || lives != (took >= 800*time.Millisecond) || took > 1200*time.Millisecond {
				t.Errorf("streaming = %t: %d messages took %v", lives, len(o.all), took)
			}
			o.mu.Unlock()
		}
	})
}

func TestWithdrawnDirectActivityIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := rejectingClient("nothing")
		o := leaderOptions(t, newFixture(t), client)
		o.IsWithdrawn = func(_ context.Context, body []byte) (bool, error) { return string(body) == "Create", nil }
		d, stop := run(t, o)
		defer stop()
		inbox := inboxOf("a.example")
		assert.NoError(t, d.Post(t.Context(), inbox, instance, []byte("Create")))
		assert.NoError(t, d.Post(t.Context(), inbox, instance, []byte("Delete")))
		time.Sleep(time.Minute)
		checkEqual(t, "received", client.bodies(inbox), "Delete")
	})
}

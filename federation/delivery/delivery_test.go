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
)

// TestNews has an inbox be told of what comes after it follows, within a second, and of each subject the latest.
func TestNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		w.change("old", false)
		_, stop := run(t, options(t, w, o))
		defer stop()
		a, b := inboxOf("a.example"), inboxOf("b.example")
		w.follow(a)
		time.Sleep(time.Second)
		begun := time.Now()
		w.change("v1", false)
		time.Sleep(time.Second)
		same(t, "a new video", o.at(a), "Announce v1 2")
		if late := o.got(a)[0].at.Sub(begun); late > time.Second {
			t.Errorf("told after %v", late)
		}
		w.follow(b)
		time.Sleep(time.Second)
		o.reset()
		w.change("old", false)
		w.change("v1", false)
		w.change("old", false)
		time.Sleep(time.Second)
		same(t, "changes", o.at(a), "Update v1 4", "Update old 5")
		same(t, "changes, for who is new", o.at(b), "Update v1 4", "Update old 5")
		if w.told != 3 {
			t.Errorf("messages were made %d times", w.told)
		}
		o.reset()
		w.change("v2", true)
		w.change("v1", true)
		w.unfollow(a)
		time.Sleep(time.Second)
		same(t, "who follows no more", o.at(a))
		same(t, "what is gone", o.at(b), "Delete v2 6", "Delete v1 7")
	})
}

// TestWrites has outcomes written every two seconds at most, and nothing when there are none.
func TestWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		_, stop := run(t, options(t, w, o))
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
			t.Errorf("%d writes in 10 s of news", n)
		}
		time.Sleep(time.Hour)
		if n := w.writes.Load(); n != 0 {
			t.Errorf("%d writes without news", n)
		}
	})
}

// TestLeaders changes the leader in the middle, again and again: everybody gets everything, in order but for repetitions.
func TestLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := &others{answer: func(ctx context.Context, _, _ string) error {
			select {
			case <-time.After(700 * time.Millisecond):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
		nodes := []*throne{newThrone(true), newThrone(false)}
		for _, throne := range nodes {
			opts := options(t, w, o)
			opts.Leader = throne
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
			for _, body := range o.at(inbox) {
				var n int
				if _, err := fmt.Sscanf(body[strings.LastIndexByte(body, ' '):], "%d", &n); err != nil {
					t.Fatal(err)
				}
				if n > next {
					t.Errorf("%s: %d is missing before %d", inbox, next, n)
				}
				next = max(next, n+1)
			}
			if next != 21 {
				t.Errorf("%s has had %d of 20", inbox, next-1)
			}
		}
	})
}

// TestLost has a new leader know from where on a follower gets news, also if the old one ended before it told anything.
func TestLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		down := errors.New("down")
		o := &others{answer: func(context.Context, string, string) error { return down }}
		_, stop := run(t, options(t, w, o))
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(3 * time.Second)
		stop()
		w.change("v2", false)
		o.answer = nil
		o.reset()
		begun := time.Now()
		_, stop = run(t, options(t, w, o))
		defer stop()
		time.Sleep(time.Minute)
		same(t, "after the change", o.at(a), "Announce v1 1", "Announce v2 2")
		if early := o.got(a)[0].at.Sub(begun); early < 20*time.Second {
			t.Errorf("a new leader has tried again after %v", early)
		}
	})
}

// TestNobodyWaits has many hosts that do not answer, or do so late, delay nobody else.
func TestNobodyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := &others{answer: func(ctx context.Context, inbox, _ string) error {
			switch {
			case strings.Contains(inbox, "dead"):
				<-ctx.Done()
				return ctx.Err()
			case strings.Contains(inbox, "slow"):
				time.Sleep(9 * time.Second)
			}
			return nil
		}}
		opts := options(t, w, o)
		opts.Hosts = 10
		_, stop := run(t, opts)
		defer stop()
		var well, slow, dead []string
		for i := range 8 {
			slow = append(slow, inboxOf(fmt.Sprintf("slow%d.example", i)))
			dead = append(dead, inboxOf(fmt.Sprintf("dead%d.example", i)))
		}
		for i := range 100 {
			well = append(well, inboxOf(fmt.Sprintf("well%d.example", i)))
		}
		w.follow(slow[0], dead[0])
		w.follow(well...)
		time.Sleep(time.Second)
		soon := func(what string) {
			t.Helper()
			begun := time.Now()
			o.reset()
			w.change("v1", false)
			time.Sleep(time.Second)
			for _, inbox := range well {
				if all := o.got(inbox); len(all) != 1 || all[0].at.Sub(begun) > 500*time.Millisecond {
					t.Errorf("%s: %s has got %v", what, inbox, all)
				}
			}
		}
		soon("one slow and one dead host")
		w.follow(slow[1:]...)
		w.follow(dead[1:]...)
		time.Sleep(time.Minute)
		w.change("v1", false)
		time.Sleep(5 * time.Minute) // now it is known who they are
		for range 5 {
			soon("many of them")
			time.Sleep(10 * time.Second)
		}
		for _, inbox := range slow {
			time.Sleep(time.Minute)
			if all := o.at(inbox); !slices.Contains(all, "Update v1 7") {
				t.Errorf("%s has got %v", inbox, all)
			}
		}
	})
}

// TestSettling has messages that take seconds to be made hold up no letters, and reach everybody soon after.
func TestSettling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		w.settling = 4 * time.Second
		opts := options(t, w, o)
		opts.Hosts = 4
		d, stop := run(t, opts)
		defer stop()
		var inboxes []string
		for i := range 50 {
			inboxes = append(inboxes, inboxOf(fmt.Sprintf("%d.example", i)))
		}
		w.follow(inboxes...)
		time.Sleep(5 * time.Second)
		begun := time.Now()
		w.change("v1", false)
		time.Sleep(time.Second)
		if err := d.Post(t.Context(), inboxOf("other.example"), instance, []byte("Accept")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		same(t, "another host", o.at(inboxOf("other.example")), "Accept")
		time.Sleep(4 * time.Second)
		for _, inbox := range inboxes {
			if all := o.got(inbox); len(all) != 1 || all[0].at.Sub(begun) > w.settling+time.Second {
				t.Errorf("%s has got %v", inbox, all)
			}
		}
	})
}

// TestPauses has a host that is down be tried after 30 s, then less and less often, and everything told when it is back.
func TestPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var down atomic.Bool
		down.Store(true)
		o := &others{answer: func(context.Context, string, string) error {
			if down.Load() {
				return errors.New("down")
			}
			return nil
		}}
		d, stop := run(t, options(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(16 * time.Minute)
		all := o.got(a)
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
		w.change("v1", false) // which the inbox does not know, though it will have had later news
		time.Sleep(16 * time.Minute)
		same(t, "when it is back", o.at(a), "Announce v2 2", "Announce v1 3", "Update v1 3")
		o.reset()
		w.change("v1", false)
		time.Sleep(5 * time.Second)
		same(t, "when it has everything", o.at(a), "Update v1 4")
		if h, err = d.Health(t.Context()); err != nil || len(h) != 1 || h[0].Failures != 0 || h[0].Seen != 4 {
			t.Errorf("%+v, %v", h, err)
		}
	})
}

// TestOutage has everybody told soon after our own network is back.
func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var down atomic.Bool
		o := &others{answer: func(context.Context, string, string) error {
			if down.Load() {
				return errors.New("down")
			}
			return nil
		}}
		opts := options(t, w, o)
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
		if len(o.all) != 20 || o.all[19].at.Sub(o.all[0].at) > time.Second {
			t.Errorf("%d are told, from %v to %v", len(o.all), o.all[0].at, o.all[len(o.all)-1].at)
		}
	})
}

// TestAnswers goes through what an inbox may answer.
func TestAnswers(t *testing.T) {
	status := func(code int, after time.Duration) error {
		return fmt.Errorf("POST: %w", &fetch.StatusError{Status: code, RetryAfter: after})
	}
	for _, tc := range []struct {
		name   string
		answer error
		again  time.Duration // when the same comes again; 0 for never
		next   time.Duration // when the next one comes
	}{
		{"a bad request", status(http.StatusBadRequest, 0), 0, 0},
		{"not found", status(http.StatusNotFound, 0), 0, 0},
		{"an answer that is too large", fetch.ErrTooLarge, 0, 0},
		{"no address", fetch.ErrInvalidURL, 0, 0},
		{"not allowed", status(http.StatusForbidden, 0), 30 * time.Second, 30 * time.Second},
		{"a fault", status(http.StatusInternalServerError, 0), 30 * time.Second, 30 * time.Second},
		{"busy", status(http.StatusServiceUnavailable, 0), 30 * time.Second, 30 * time.Second},
		{"busy for long", status(http.StatusTooManyRequests, 10*time.Minute), 10 * time.Minute, 10 * time.Minute},
		{"an internal address", fetch.ErrForbidden, 30 * time.Second, 30 * time.Second},
		{"gone", status(http.StatusGone, 0), lostRetryInterval, lostRetryInterval},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var asked atomic.Int64
				o := &others{answer: func(context.Context, string, string) error {
					if asked.Add(1) == 1 {
						return tc.answer
					}
					return nil
				}}
				_, stop := run(t, options(t, w, o))
				defer stop()
				a := inboxOf("a.example")
				w.follow(a)
				time.Sleep(time.Second)
				w.change("v1", false)
				w.change("v2", false)
				time.Sleep(time.Second + tc.next)
				all := o.got(a)
				want := []string{"Announce v1 1", "Announce v1 1", "Announce v2 2"}
				if tc.again == 0 {
					want = want[1:]
				}
				same(t, "it gets", o.at(a), want...)
				if late := all[1].at.Sub(all[0].at) - tc.next; late < 0 || late > time.Second {
					t.Errorf("%v late", late)
				}
			})
		})
	}
}

// forbidding are others who take no message with a word.
func forbidding(word string) *others {
	return &others{answer: func(_ context.Context, _, body string) error {
		if strings.Contains(body, word) {
			return &fetch.StatusError{Status: http.StatusForbidden}
		}
		return nil
	}}
}

// TestStubborn has an inbox that never takes one message get the others in the end.
func TestStubborn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := forbidding("v1")
		_, stop := run(t, options(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		w.change("v3", false)
		time.Sleep(3 * time.Hour)
		all := o.at(a)
		if len(all) != maxRefusals+2 {
			t.Fatalf("it has got %v", all)
		}
		same(t, "the others", all[maxRefusals:], "Announce v2 2", "Announce v3 3")
		if got := o.got(a); got[maxRefusals].at.Sub(got[maxRefusals-1].at) > time.Second {
			t.Errorf("the next one comes at %v, after %v", got[maxRefusals].at, got[maxRefusals-1].at)
		}
	})
}

// TestStubbornWithLetters has letters that such an inbox does take not begin the count anew.
func TestStubbornWithLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := forbidding("v1")
		d, stop := run(t, options(t, w, o))
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		for range maxRefusals {
			time.Sleep(time.Minute)
			if err := d.Post(t.Context(), a, instance, []byte("Accept")); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if all := o.at(a); !slices.Contains(all, "Announce v2 2") {
			t.Errorf("it has got %v", all)
		}
	})
}

// TestHearsay has followers not take what others wrote, whatever they say: their next news are not a moment later for it.
func TestHearsay(t *testing.T) {
	for _, tc := range []struct {
		name   string
		answer error // nil for none in time
		late   time.Duration
		second bool // another one is tried
	}{
		{"busy", &fetch.StatusError{Status: http.StatusServiceUnavailable, RetryAfter: time.Hour}, time.Second, true},
		{"not allowed", &fetch.StatusError{Status: http.StatusForbidden}, time.Second, true},
		{"gone", &fetch.StatusError{Status: http.StatusGone}, time.Second, true},
		{"no answer", nil, slowThreshold + time.Second, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				o := &others{answer: func(ctx context.Context, _, body string) error {
					switch {
					case !strings.Contains(body, "note"):
						return nil
					case tc.answer != nil:
						return tc.answer
					}
					<-ctx.Done()
					return ctx.Err()
				}}
				d, stop := run(t, options(t, w, o))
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
				same(t, "it gets", o.at(a), want...)
				same(t, "who has written it gets", o.at(evil), "Announce v1 3")
				time.Sleep(2 * checkpointInterval)
				if h, err := d.Health(t.Context()); err != nil || len(h) != 2 || h[0].Failures != 0 || h[0].Seen != 3 {
					t.Errorf("%+v, %v", h, err)
				}
				o.reset()
				time.Sleep(skipForwardedPeriod)
				w.change("note1", false)
				time.Sleep(time.Second)
				same(t, "later it gets", o.at(a), "Create note1 4")
			})
		})
	}
}

// TestSlowPen has a board that signs slowly leave out what others wrote, and not rest for that.
func TestSlowPen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		opts := options(t, w, o)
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
			if all := o.at(inbox); !slices.Contains(all, "Announce v1 2") {
				t.Errorf("%s has got %v", inbox, all)
			}
		}
	})
}

// TestOnce has an inbox that may not know a comment told of it once, though it has changed meanwhile.
func TestOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		opts := options(t, w, o)
		var sane atomic.Bool
		sane.Store(true)
		opts.Sane = sane.Load
		_, stop := run(t, opts)
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		sane.Store(false)
		w.change("note1", false)
		w.change("note1", false)
		sane.Store(true)
		time.Sleep(time.Second)
		same(t, "it gets", o.at(a), "Create note1 2")
	})
}

// TestGone has whoever follows through an inbox forgotten that is there no more.
func TestGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := &others{answer: func(_ context.Context, inbox, _ string) error {
			if strings.Contains(inbox, "users") {
				return &fetch.StatusError{Status: http.StatusGone}
			}
			return nil
		}}
		// Skip the day instead of running the leader's timer through it. TestAnswers checks the delay.
		var skipped atomic.Int64
		opts := options(t, w, o)
		opts.Now = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
		d, stop := run(t, opts)
		defer stop()
		a, b := "https://a.example/users/a/inbox", inboxOf("a.example")
		w.follow(a, b)
		time.Sleep(time.Second)
		if err := d.Post(t.Context(), a, instance, []byte("Accept")); err != nil {
			t.Fatal(err)
		}
		w.change("v1", false)
		time.Sleep(5 * time.Second)
		if h, err := d.Health(t.Context()); err != nil || len(h) != 2 || h[1].URL != a || h[1].Failures != 1 || h[1].Letters != 0 {
			t.Errorf("when it says so first: %+v, %v", h, err)
		}
		same(t, "the other inbox", o.at(b), "Announce v1 1")
		skipped.Store(int64(25 * time.Hour))
		time.Sleep(time.Minute)
		if h, err := d.Health(t.Context()); err != nil || len(h) != 1 || h[0].URL != b {
			t.Errorf("when it says so again: %+v, %v", h, err)
		}
	})
}

func TestGoneAfterOtherFailure(t *testing.T) {
	now, url := time.Unix(1.8e9, 0), inboxOf("a.example")
	b := newScheduler(now, func() float64 { return 0 })
	b.load([]cursor{{URL: url}}, nil, nil, now)
	for n, status := range []int{http.StatusInternalServerError, http.StatusGone, http.StatusGone} {
		_, over := b.recordResult(b.hosts["a.example"], item{inbox: url}, classify(&fetch.StatusError{Status: status}), now)
		if want := n == 2; over != want {
			t.Errorf("response %d (status %d): remove followers = %v, want %v", n+1, status, over, want)
		}
		now = b.inboxes[url].failure.nextAt
	}
}

// TestClock has nothing sent before the clock is right.
func TestClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		opts := options(t, w, o)
		var sane atomic.Bool
		opts.Sane = sane.Load
		_, stop := run(t, opts)
		defer stop()
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(time.Second)
		w.change("v1", false)
		time.Sleep(time.Hour)
		same(t, "while the clock is wrong", o.at(a))
		sane.Store(true)
		time.Sleep(time.Second)
		same(t, "when it is right", o.at(a), "Announce v1 1")
	})
}

// TestBroken has a video that cannot be told of keep nobody from the next one for long.
func TestBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		w.broken = "v1"
		_, stop := run(t, options(t, w, o))
		defer stop()
		a, b := inboxOf("a.example"), inboxOf("b.example")
		w.follow(a, b)
		time.Sleep(time.Second)
		w.change("v1", false)
		w.change("v2", false)
		time.Sleep(10 * time.Minute)
		same(t, "it gets", o.at(a), "Announce v2 2")
		same(t, "another gets", o.at(b), "Announce v2 2")
	})
}

// TestBusy has messages come slowly while there are lives on the node, and as fast as they can when there are none.
func TestBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := newWorld(t), &others{}
		var busy atomic.Bool
		opts := options(t, w, o)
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
				t.Errorf("with lives %t, %d messages take %v", lives, len(o.all), took)
			}
			o.mu.Unlock()
		}
	})
}

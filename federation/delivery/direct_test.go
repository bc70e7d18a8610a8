package delivery

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// TestDirectActivityOrder checks that direct activities stay in order across host failures and
// leader changes, and precede video changes.
func TestDirectActivityOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		var n atomic.Int64
		var accepted []string
		o := &fakeClient{respond: func(_ context.Context, _, body string) error {
			if n.Add(1)%3 != 0 {
				return errors.New("down")
			}
			accepted = append(accepted, body)
			return nil
		}}
		d, stop := run(t, leaderOptions(t, w, o))
		a := inboxOf("a.example")
		w.follow(a)
		time.Sleep(3 * time.Second)
		post := func(body string) {
			t.Helper()
			assert.NoError(t, d.Post(t.Context(), a, instance, []byte(body)))
		}
		w.change("v1", false)
		post("Follow 1")
		post("Undo 1")
		post("Follow 2")
		time.Sleep(2 * time.Minute)
		stop()
		post("Undo 2")
		_, stop = run(t, leaderOptions(t, w, o))
		defer stop()
		time.Sleep(time.Hour)
		synctest.Wait()
		checkEqual(t, "accepted by the inbox", accepted, "Follow 1", "Undo 1", "Follow 2", "Undo 2", "Announce v1 1")
		if h, err := d.Health(t.Context()); err != nil || len(h) != 1 || h[0].Letters != 0 {
			t.Errorf("%+v, %v", h, err)
		}
	})
}

// TestDirectActivitiesRepeatInOrder changes the leader before the first one has committed its
// progress. The new leader repeats a Follow, so it must also repeat the Undo that came after it.
func TestDirectActivitiesRepeatInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		o := &fakeClient{respond: func(context.Context, string, string) error {
			time.Sleep(400 * time.Millisecond)
			return nil
		}}
		first, second := newFakeLeader(true), newFakeLeader(false)
		var d *Delivery
		for _, leader := range []*fakeLeader{first, second} {
			opts := leaderOptions(t, w, o)
			opts.Leader = leader
			var stop func()
			d, stop = run(t, opts)
			defer stop()
		}
		inbox := inboxOf("a.example")
		for _, body := range []string{"Follow", "Undo"} {
			assert.NoError(t, d.Post(t.Context(), inbox, instance, []byte(body)))
		}
		time.Sleep(1200 * time.Millisecond)
		second.set(true)
		time.Sleep(100 * time.Millisecond)
		first.set(false)
		time.Sleep(time.Minute)
		checkEqual(t, "received", o.bodies(inbox), "Follow", "Undo", "Follow", "Undo")
	})
}

// TestAcceptWaitsForCursor checks that the reply to a Follow is sent only after the follower's
// cursor is committed.
func TestAcceptWaitsForCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		var known atomic.Int64
		o := &fakeClient{respond: func(ctx context.Context, _, _ string) error {
			d := Delivery{o: Options{Facts: w, Now: time.Now}}
			h, err := d.Health(ctx)
			for _, in := range h {
				known.Add(in.Seen)
			}
			return err
		}}
		d, stop := run(t, leaderOptions(t, w, o))
		defer stop()
		w.change("v1", false)
		w.follow(inboxOf("a.example"))
		start := time.Now()
		assert.NoError(t, d.Post(t.Context(), "https://a.example/accounts/peertube/inbox", instance, []byte("Accept")))
		time.Sleep(time.Second)
		all := o.requests("https://a.example/accounts/peertube/inbox")
		if len(all) != 1 || all[0].at.Sub(start) > time.Second || known.Load() != 1 {
			t.Errorf("%v, at %d", all, known.Load())
		}
	})
}

// fill is a test-only command that queues many direct activities, all for one host or each for its
// own.
type fill struct {
	Host string
	N    int
}

func (fill) Kind() string { return "deliverytest.letters.fill/1" }

func (f fill) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`WITH one (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM one WHERE i < ?1), name (i, host) AS (SELECT i, iif(?2 = '', i || '.example', ?2) FROM one)
		INSERT INTO delivery_letter (id, host, inbox, actor, body)
		SELECT i + (SELECT coalesce(max(last), 0) FROM counter WHERE series = 'delivery_letter'), host, 'https://' || host || '/inbox', 'a', x'' FROM name ORDER BY i`, f.N, f.Host); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT INTO counter (series, last) VALUES ('delivery_letter', ?) ON CONFLICT (series) DO UPDATE SET last = last + excluded.last`, f.N)
	return nil, err
}

// TestDirectQueueLimits checks the per-host and total limits.
func TestDirectQueueLimits(t *testing.T) {
	w := newFixture(t, fill{})
	d, err := New(leaderOptions(t, w, &fakeClient{}))
	assert.NoError(t, err)
	countQueued := func(host string) (n int) {
		t.Helper()
		all, err := d.Health(t.Context())
		assert.NoError(t, err)
		for _, in := range all {
			if host == "" || in.Host == host {
				n += in.Letters
			}
		}
		return n
	}
	post := func(host string) error { return d.Post(t.Context(), inboxOf(host), instance, []byte("Accept")) }
	_, err = w.Propose(t.Context(), fill{"first.example", maxDirectPerHost - 1})
	assert.NoError(t, err)
	if err := post("first.example"); err != nil {
		t.Error(err)
	}
	if err := post("first.example"); !errors.Is(err, ErrFull) {
		t.Errorf("over the limit: %v", err)
	}
	_, err = w.Propose(t.Context(), fill{"", maxDirectTotal - maxDirectPerHost})
	assert.NoError(t, err)
	if err := post("last.example"); err != nil {
		t.Error(err)
	}
	if all, first, last := countQueued(""), countQueued("first.example"), countQueued("last.example"); all != maxDirectTotal || first != maxDirectPerHost-1 || last != 1 {
		t.Errorf("%d activities, %d for the first host, %d for the last", all, first, last)
	}
	for _, inbox := range []string{"", "a", "ftp://a.example/inbox", "https://a.example/" + strings.Repeat("a", maxURL)} {
		if err := d.Post(t.Context(), inbox, instance, nil); !errors.Is(err, ErrInvalid) {
			t.Errorf("%.30q: %v", inbox, err)
		}
	}
}

package intake

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/activitypub"
)

// slow is a world whose hosts keep whoever asks waiting.
type slow struct {
	*world
	asked chan string
}

func (s slow) Object(ctx context.Context, id string) (activitypub.Object, error) {
	s.asked <- activitypub.HostOf(id)
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestGreedy has an instance that we follow say again and again that we may.
func TestGreedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, w := stand(t, &shelf{})
		w.follows["other.example"] = true
		asked := make(chan string, 100)
		i.o.World = slow{w, asked}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- i.Run(ctx) }()
		follow := func(base string) {
			t.Helper()
			if err := i.Followed(ctx, instance(t, base)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		for range 10 {
			follow(tube)
		}
		if len(asked) != 1 {
			t.Errorf("%d go through one instance at once", len(asked))
		}
		follow("https://other.example")
		if len(asked) != 2 {
			t.Error("one instance keeps another waiting")
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestWalks(t *testing.T) {
	w, now := newCrawlQueue(), time.Unix(1e9, 0)
	by := instance(t, tube)
	add := func(a *activitypub.Actor) {
		t.Helper()
		if err := w.add(a); err != nil {
			t.Fatal(err)
		}
	}
	for range crawlBurst {
		add(by)
		add(by)
		if got, _ := w.next(now); got != by {
			t.Fatal("it is not its turn")
		}
		w.done(by)
		if got, wait := w.next(now); got != nil || wait != 0 {
			t.Fatal("it waits twice")
		}
	}
	add(by)
	if got, wait := w.next(now); got != nil || wait != crawlCooldown {
		t.Errorf("once too often: %v, wait %v", got != nil, wait)
	}
	if got, _ := w.next(now.Add(crawlCooldown)); got != by {
		t.Error("it is forgotten")
	}
	for n := range crawlQueueSize {
		add(&activitypub.Actor{ID: fmt.Sprintf("https://%d.example/", n)})
	}
	if w.add(by) == nil {
		t.Error("there is no end")
	}
	if w.next(now.Add(time.Hour)); len(w.drainedAt) != 2 {
		t.Errorf("%d are remembered", len(w.drainedAt))
	}
}

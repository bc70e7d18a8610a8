package intake

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/testkit/assert"
)

// stalledRemote is a fakeRemote whose requests block.
type stalledRemote struct {
	*fakeRemote
	requests chan string
}

func (s stalledRemote) Object(ctx context.Context, id string) (activitypub.Object, error) {
	s.requests <- activitypub.HostOf(id)
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestRepeatedAccept checks that an instance cannot monopolize the crawler by repeating its Accept.
func TestRepeatedAccept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, w := newIntake(t, &fakeCatalog{})
		w.follows["other.example"] = true
		requests := make(chan string, 100)
		i.o.World = stalledRemote{w, requests}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- i.Run(ctx) }()
		follow := func(base string) {
			t.Helper()
			assert.NoError(t, i.Followed(ctx, instance(t, base)))
			synctest.Wait()
		}
		for range 10 {
			follow(remoteURL)
		}
		if len(requests) != 1 {
			t.Errorf("%d concurrent crawls of one instance", len(requests))
		}
		follow("https://other.example")
		if len(requests) != 2 {
			t.Error("one instance blocks another")
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestCrawlQueue(t *testing.T) {
	w, now := newCrawlQueue(), time.Unix(1e9, 0)
	by := instance(t, remoteURL)
	add := func(a *activitypub.Actor) {
		t.Helper()
		assert.NoError(t, w.add(a))
	}
	for range crawlBurst {
		add(by)
		add(by)
		if got, _ := w.next(now); got != by {
			t.Fatal("the actor is not next")
		}
		w.done(by)
		if got, wait := w.next(now); got != nil || wait != 0 {
			t.Fatal("the actor was queued twice")
		}
	}
	add(by)
	if got, wait := w.next(now); got != nil || wait != crawlCooldown {
		t.Errorf("during the cooldown: %v, wait %v", got != nil, wait)
	}
	if got, _ := w.next(now.Add(crawlCooldown)); got != by {
		t.Error("the actor was dropped")
	}
	for n := range crawlQueueSize {
		add(&activitypub.Actor{ID: fmt.Sprintf("https://%d.example/", n)})
	}
	if w.add(by) == nil {
		t.Error("the queue is unbounded")
	}
	if w.next(now.Add(time.Hour)); len(w.drainedAt) != 2 {
		t.Errorf("%d are remembered", len(w.drainedAt))
	}
}

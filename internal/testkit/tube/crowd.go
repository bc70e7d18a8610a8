package tube

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/internal/testkit/assert"
)

// Crowd is a set of accounts on several instances, each with its own inbox. The inboxes accept and
// count all deliveries. It is safe for concurrent use.
type Crowd struct {
	tb        testing.TB
	followers []follower

	mu        sync.Mutex
	delivered map[string]map[string]int // counts by inbox, then by activity type and object
	quota     int                       // deliveries still to be accepted; negative means unlimited
}

type follower struct {
	*activitypub.Actor
	instance *actorstest.Instance
}

// NewCrowd starts the given number of instances, each with the given number of accounts.
func NewCrowd(tb testing.TB, hosts, accountsPerHost int) *Crowd {
	tb.Helper()
	c := &Crowd{tb: tb, quota: -1, delivered: map[string]map[string]int{}}
	for range hosts {
		instance := actorstest.New(tb)
		for i := range accountsPerHost {
			a := instance.Person(activitypub.ActorFacts{Name: fmt.Sprint("fan", i), PublicKey: instance.Account.PublicKey.PEM})
			a.Endpoints = nil // no shared inbox, so each account gets its own deliveries
			c.followers = append(c.followers, follower{a, instance})
			c.delivered[a.Inbox] = map[string]int{}
			instance.ServeObject(a.ID, a)
			instance.Handle(
				strings.TrimPrefix(a.Inbox, instance.URL),
				func(w http.ResponseWriter, r *http.Request) { c.serveInbox(w, r, a.Inbox) },
			)
		}
	}
	return c
}

// serveInbox counts a delivery. Once the quota of StallAfter is used up, it leaves the request
// unanswered until the sender gives up.
func (c *Crowd) serveInbox(w http.ResponseWriter, r *http.Request, inbox string) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the node is gone
	}
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if !c.record(inbox, a) {
		<-r.Context().Done()
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// record counts a delivery and reports whether the quota allowed it.
func (c *Crowd) record(inbox string, a *activitypub.Activity) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.quota == 0 {
		return false
	}
	c.quota--
	c.delivered[inbox][a.Type+" "+a.Object.ID()]++
	return true
}

// StallAfter accepts n more deliveries. Later ones are neither counted nor answered.
func (c *Crowd) StallAfter(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quota = n
}

// Resume accepts new deliveries again. Requests that are already stalled stay unanswered.
func (c *Crowd) Resume() { c.StallAfter(-1) }

// Follow makes all accounts follow actor, by sending their requests to the node at the given
// address.
func (c *Crowd) Follow(node, actor string) {
	c.tb.Helper()
	host := activitypub.HostOf(actor)
	for i, f := range c.followers {
		r := actorstest.Signed(c.tb, "https://"+host+"/inbox", f.ID, f.instance.Follow(f.ID, actor, "1"), actorstest.Key(), time.Now())
		r.Host, r.URL.Scheme, r.URL.Host = host, "http", node
		// Each follower gets its own address, to avoid the per-address rate limit.
		r.Header.Set("X-Forwarded-For", fmt.Sprintf("198.51.%d.%d", i/250, i%250))
		res, err := http.DefaultClient.Do(r)
		assert.NoError(c.tb, err)
		_ = res.Body.Close()
		if res.StatusCode != http.StatusNoContent {
			c.tb.Fatalf("%s may not follow: status %d", f.ID, res.StatusCode)
		}
	}
}

// Delivered counts the distinct (inbox, object) pairs that received an activity of the given type,
// and returns that count and the number of duplicate deliveries.
func (c *Crowd) Delivered(kind string) (pairs, repeats int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, counts := range c.delivered {
		for key, n := range counts {
			if strings.HasPrefix(key, kind+" ") {
				pairs, repeats = pairs+1, repeats+n-1
			}
		}
	}
	return pairs, repeats
}

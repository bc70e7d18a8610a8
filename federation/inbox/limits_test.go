package inbox

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/internal/sys/keyed"
	"shoal/internal/testkit/assert"
)

func TestQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := keyed.Semaphore[uint64]{Slots: 2, MaxWaiting: maxWaiting}
		var releases []func()
		for range 2 {
			l, err := acquire(t.Context(), &q, 1)
			assert.NoError(t, err)
			releases = append(releases, l)
		}
		var all sync.WaitGroup
		for range maxWaiting {
			all.Go(func() {
				if _, err := acquire(t.Context(), &q, 1); !errors.Is(err, errBusy) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		begin := time.Now()
		if _, err := acquire(t.Context(), &q, 1); !errors.Is(err, errBusy) || time.Since(begin) != 0 {
			t.Errorf("one too many: %v after %v", err, time.Since(begin))
		}
		if l, err := acquire(t.Context(), &q, 2); err != nil {
			t.Error(err)
		} else {
			l()
		}
		all.Wait()
		if d := time.Since(begin); d != queueTimeout {
			t.Errorf("waited for %v", d)
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := acquire(canceled, &q, 1); !errors.Is(err, errBusy) {
			t.Error(err)
		}
		for _, l := range releases {
			l()
		}
	})
}

// TestAddressRateLimit checks that an address over its limit does not affect other addresses.
func TestAddressRateLimit(t *testing.T) {
	s := start(t)
	refused := 0
	for i := range maxRequests + 10 {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, localURL+"/inbox", http.NoBody)
		r.RemoteAddr = fmt.Sprintf("[2001:db8::%x]:1", i) // one IPv6 network
		if w := s.send(r); w.Code == http.StatusTooManyRequests && w.Header().Get("Retry-After") != "" {
			refused++
		}
	}
	if refused != 10 {
		t.Errorf("%d are refused", refused)
	}
	if w := s.send(s.request(t, s.remote.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent {
		t.Errorf("another address: %d", w.Code)
	}
	spoofed := s.request(t, s.remote.Instance.ID, s.follow("2"))
	spoofed.RemoteAddr = "[2001:db8::7]:1"
	spoofed.Header.Set("X-Forwarded-For", "198.51.100.7") // the HTTP server has already applied it for trusted proxies
	if w := s.send(spoofed); w.Code != http.StatusTooManyRequests {
		t.Errorf("spoofed X-Forwarded-For: %d %s", w.Code, w.Body)
	}
}

// TestFollowRateLimit follows and unfollows repeatedly from one host.
func TestFollowRateLimit(t *testing.T) {
	s := start(t)
	deferred := 0
	for i := range maxFollows + 5 {
		if w := s.send(s.request(t, s.remote.Instance.ID, s.follow(strconv.Itoa(i)))); w.Code == http.StatusServiceUnavailable {
			deferred++
		}
	}
	if deferred != 5 {
		t.Errorf("%d deferred", deferred)
	}
	if w := s.send(s.request(t, s.remote.Instance.ID, s.remote.Announce(s.remote.Instance.ID, "1", "1"))); w.Code != http.StatusNoContent {
		t.Errorf("another activity type: %d", w.Code)
	}
}

func TestRatingRateLimit(t *testing.T) {
	s := start(t)
	like := s.request(t, s.remote.Account.ID, s.remote.Like(s.remote.Account.ID, localURL+"/videos/watch/1", localURL+"/accounts/alice", "1"))
	like.RemoteAddr = "198.51.100.1:1"
	for range maxComments {
		s.commentLimiter.Allow(s.addressKey(like), s.now())
	}
	if w := s.send(like); w.Code != http.StatusServiceUnavailable {
		t.Errorf("one more: %d", w.Code)
	}
	like.RemoteAddr = "203.0.113.1:1"
	if w := s.send(like); w.Code != http.StatusNoContent {
		t.Errorf("from another address: %d", w.Code)
	}
}

// TestFollowRateLimitAcrossHosts checks that an address cannot raise its limit by using two host
// names.
func TestFollowRateLimitAcrossHosts(t *testing.T) {
	s := start(t)
	deferred := 0
	for _, host := range []*actorstest.Instance{s.remote, actorstest.New(t)} {
		for i := range maxFollows/2 + 5 {
			follow := host.Follow(host.Instance.ID, localURL+"/accounts/peertube", strconv.Itoa(i))
			if w := s.send(s.request(t, host.Instance.ID, follow)); w.Code == http.StatusServiceUnavailable {
				deferred++
			}
		}
	}
	if deferred != 10 {
		t.Errorf("%d deferred", deferred)
	}
}

// TestUnknownSigners checks that a flood of unknown actors causes few key fetches and does not
// block other senders.
func TestUnknownSigners(t *testing.T) {
	s := start(t)
	if w := s.send(s.request(t, s.remote.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent {
		t.Fatal(w.Code)
	}
	from := func(r *http.Request, address string) *http.Request {
		r.RemoteAddr = address + ":1"
		return r
	}
	deferred := 0
	for i := range 100 {
		r := from(s.request(t, s.remote.URL+"/accounts/no"+strconv.Itoa(i), s.follow("1")), "198.51.100.1")
		if w := s.send(r); w.Code == http.StatusServiceUnavailable && w.Header().Get("Retry-After") != "" {
			deferred++
		}
	}
	if deferred != 100-keyRateByAddress {
		t.Errorf("%d deferred", deferred)
	}
	if w := s.send(from(s.request(t, s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, "1", "2")), "203.0.113.1")); w.Code != http.StatusNoContent {
		t.Errorf("unknown actor from another address: %d", w.Code)
	}
}

// TestKeyFetchSlotsExhausted checks that known actors and followers are still accepted while one
// site, and then many unrelated hosts, occupy the key fetch slots.
func TestKeyFetchSlotsExhausted(t *testing.T) {
	s := start(t)
	known := func() int { return s.send(s.request(t, s.remote.Instance.ID, s.follow("1"))).Code }
	if code := known(); code != http.StatusNoContent {
		t.Fatal(code)
	}
	saturate := func(address func(i int) string) (n int) {
		for i := range 2 * keyFetchesTotal {
			r := &http.Request{RemoteAddr: address(i)}
			name := fmt.Sprintf("https://%d.example/%s", i/keyFetchesPerHost, address(i))
			if _, err := (keyFetcher{s.Inbox, s.addressKey(r), s.networkKey("site", r, 48)}).reserve(t.Context(), name); err == nil {
				n++
			}
		}
		return n
	}
	if n := saturate(func(i int) string { return fmt.Sprintf("[2001:db8:1:%x::1]:1", i/keyFetchesPerAddress) }); n != keyFetchesPerSite {
		t.Errorf("one site has %d slots", n)
	}
	if n := saturate(func(i int) string { return fmt.Sprintf("198.51.100.%d:1", i) }); n != keyFetchesUnrelated-keyFetchesPerSite {
		t.Errorf("unrelated hosts have %d more", n)
	}
	s.advance(72 * time.Hour)
	if code := known(); code != http.StatusNoContent || s.remote.RequestCount("/accounts/peertube") != 1 {
		t.Errorf("known actor: %d", code)
	}
	late := func() int {
		return s.send(s.request(t, s.remote.Channel.ID, s.remote.Announce(s.remote.Channel.ID, "1", "1"))).Code
	}
	if code := late(); code != http.StatusServiceUnavailable {
		t.Errorf("unrelated actor: %d", code)
	}
	s.o.Related = func(_ context.Context, host string) (bool, error) { return host == s.remote.Host(), nil }
	if code := late(); code != http.StatusNoContent {
		t.Errorf("follower: %d", code)
	}
}

// TestSlowHost checks that stalled key fetches and stalled activities do not delay other hosts.
func TestSlowHost(t *testing.T) {
	s := start(t)
	slow := actorstest.New(t)
	arrived, release := make(chan struct{}, 10), make(chan struct{})
	for i := range 2 * keyFetchesPerHost {
		slow.Handle("/accounts/slow"+strconv.Itoa(i), func(w http.ResponseWriter, r *http.Request) {
			arrived <- struct{}{}
			<-release
			w.WriteHeader(http.StatusNotFound)
		})
	}
	var all sync.WaitGroup
	for i := range keyFetchesPerHost {
		all.Go(func() {
			r := s.request(t, slow.URL+"/accounts/slow"+strconv.Itoa(i), s.follow("1"))
			if w := s.send(r); w.Code != http.StatusForbidden {
				t.Errorf("%d %s", w.Code, w.Body)
			}
		})
		<-arrived
	}
	r := s.request(t, slow.URL+"/accounts/slow7", s.follow("1"))
	r.RemoteAddr = "198.51.100.1:1"
	if w := s.send(r); w.Code != http.StatusServiceUnavailable {
		t.Errorf("one more from the slow host: %d", w.Code)
	}
	s.mu.Lock()
	s.hold = func(a *activitypub.Activity) {
		if a.Actor == slow.Instance.ID {
			arrived <- struct{}{}
			<-release
		}
	}
	s.mu.Unlock()
	for i := range maxActivePerHost {
		all.Go(func() {
			r := s.request(t, slow.Instance.ID, slow.Announce(slow.Instance.ID, strconv.Itoa(i), "1"))
			r.RemoteAddr = "198.51.100.1:1"
			if w := s.send(r); w.Code != http.StatusNoContent && w.Code != http.StatusServiceUnavailable {
				t.Errorf("%d %s", w.Code, w.Body)
			}
		})
	}
	r = s.request(t, s.remote.Instance.ID, s.follow("1"))
	r.RemoteAddr = "203.0.113.1:1"
	if w := s.send(r); w.Code != http.StatusNoContent {
		t.Errorf("another host: %d %s", w.Code, w.Body)
	}
	close(release)
	all.Wait()
}

package auth

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// tryLogin logs in and returns the required wait, or 0 if the password was checked.
func (s *fixture) tryLogin(name, password string, from netip.Addr) (wait time.Duration, err error) {
	s.t.Helper()
	_, err = s.LogIn(s.t.Context(), name, password, from)
	if throttled := (*ThrottledError)(nil); errors.As(err, &throttled) {
		if throttled.RetryAfter < time.Second {
			s.t.Errorf("RetryAfter = %v, want at least 1s", throttled.RetryAfter)
		}
		return throttled.RetryAfter, nil
	}
	return 0, err
}

func TestThrottleDelays(t *testing.T) {
	s := newFixture(t)
	for i := range 5 {
		if wait, err := s.tryLogin("ada", "guessed", home); wait != 0 || !errors.Is(err, ErrInvalidCredentials) {
			t.Fatalf("try %d: wait %v, %v", i, wait, err)
		}
	}
	total := time.Duration(0)
	for _, want := range []time.Duration{1, 2, 4, 8, 16, 32, 64, 128} {
		before := s.hashes()
		wait, err := s.tryLogin("ada", secret, home) // correct, but too early, so nothing is revealed
		if wait != want*time.Second || err != nil {
			t.Fatalf("wait %v, %v; want %v", wait, err, want*time.Second)
		}
		if s.hashes() != before {
			t.Error("a throttled attempt computed a hash")
		}
		s.state.Advance(wait)
		total += wait
		if wait, err := s.tryLogin("ada", "guessed", home); wait != 0 || !errors.Is(err, ErrInvalidCredentials) {
			t.Fatalf("after the delay: wait %v, %v", wait, err)
		}
	}
	wait, _ := s.tryLogin("ada", secret, home)
	s.state.Advance(wait)
	if _, err := s.tryLogin("ada", secret, home); err != nil {
		t.Errorf("correct password after the delay: got %v", err)
	}
	if wait, err := s.tryLogin("ada", "guessed", home); wait != 0 || !errors.Is(err, ErrInvalidCredentials) {
		t.Errorf("success did not end the delay: wait %v, %v", wait, err)
	}
	if total < 4*time.Minute {
		t.Errorf("13 guesses took %v", total)
	}
}

// TestThrottleOverADay lets one address guess for a day.
func TestThrottleOverADay(t *testing.T) {
	s := newFixture(t)
	guesses, longest := 0, time.Duration(0)
	for end := s.now().Add(24 * time.Hour); s.now().Before(end); {
		wait, err := s.tryLogin("ada", "guessed", home)
		if err != nil {
			guesses++
		}
		longest = max(longest, wait)
		s.state.Advance(wait)
	}
	if guesses > 300 || longest > longestDelay {
		t.Errorf("%d guesses a day, the longest delay is %v", guesses, longest)
	}
	s.state.Advance(3 * time.Hour)
	for range 5 {
		if wait, _ := s.tryLogin("ada", "guessed", home); wait != 0 {
			t.Fatalf("3 hours later, wait %v", wait)
		}
	}
}

func TestGuessesDoNotLockOutUser(t *testing.T) {
	s := newFixture(t)
	guesses := 0
	for i := range 3000 { // from as many addresses
		from := netip.AddrFrom4([4]byte{198, 51, byte(i >> 8), byte(i)})
		for range 10 {
			if _, wait := s.logins.begin("ada", from, s.now()); wait == 0 { // and fails
				guesses++
			}
		}
	}
	if guesses > 3100 {
		t.Errorf("%d guesses at once from 3000 addresses", guesses)
	}
	if wait, err := s.tryLogin("ada", secret, home); wait != 0 || err != nil {
		t.Errorf("ada cannot log in: wait %v, %v", wait, err)
	}
	// A typo delays her by only a second.
	if wait, err := s.tryLogin("ada", "slip", home); wait != 0 || !errors.Is(err, ErrInvalidCredentials) {
		t.Errorf("typo: wait %v, %v", wait, err)
	}
	wait, _ := s.tryLogin("ada", secret, home)
	if wait != time.Second {
		t.Errorf("after a typo, wait %v", wait)
	}
	s.state.Advance(wait)
	if wait, err := s.tryLogin("ada", secret, home); wait != 0 || err != nil {
		t.Errorf("after that: wait %v, %v", wait, err)
	}
}

func TestThrottlePerAddress(t *testing.T) {
	s := newFixture(t)
	guesses := 0
	for i := range 100 {
		if wait, err := s.tryLogin(fmt.Sprint("user", i), "guessed", home); wait == 0 && err != nil {
			guesses++
		}
		// Successful logins to another account do not reset the count.
		_, err := s.tryLogin("ada", secret, home)
		assert.NoError(t, err)
	}
	if guesses != addressBackoff.freeFailures {
		t.Errorf("%d guesses at once from an address, want %d", guesses, addressBackoff.freeFailures)
	}
	if wait, err := s.tryLogin("ada", secret, other); wait != 0 || err != nil {
		t.Errorf("from another address: wait %v, %v", wait, err)
	}
	s.state.Advance(minutes(30))
	if wait, err := s.tryLogin("ada", secret, home); wait != 0 || err != nil {
		t.Errorf("half an hour later: wait %v, %v", wait, err)
	}
}

// TestThrottlePerSite guesses once from each network of a site, which has its own limit.
func TestThrottlePerSite(t *testing.T) {
	s := newFixture(t)
	guesses := 0
	for i := range 3 * maxEntries {
		from := netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 0, 1, byte(i >> 8), byte(i)})
		if _, wait := s.logins.begin("ada", from, s.now()); wait == 0 { // and fails
			guesses++
		}
	}
	if guesses != siteBackoff.freeFailures {
		t.Errorf("%d guesses at once from a site; want %d", guesses, siteBackoff.freeFailures)
	}
	if wait, err := s.tryLogin("ada", secret, netip.MustParseAddr("2001:db8:2::1")); wait != 0 || err != nil {
		t.Errorf("from another address: wait %v, %v", wait, err)
	}
}

// TestConcurrentGuesses sends many guesses before the first is answered.
func TestConcurrentGuesses(t *testing.T) {
	s := newFixture(t)
	var checked, throttled atomic.Int64
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			_, err := s.LogIn(t.Context(), "ada", "guessed", home)
			if errors.Is(err, ErrInvalidCredentials) {
				checked.Add(1)
			} else if e := (*ThrottledError)(nil); errors.As(err, &e) {
				throttled.Add(1)
			}
		})
	}
	all.Wait()
	if checked.Load() != 5 || throttled.Load() != 95 {
		t.Errorf("%d passwords were checked, %d attempts throttled", checked.Load(), throttled.Load())
	}
}

func TestThrottleIsBounded(t *testing.T) {
	th := newThrottle(loginPolicy)
	for i := range 5 * maxEntries {
		th.begin(fmt.Sprint(i), netip.AddrFrom4([4]byte{198, byte(i >> 16), byte(i >> 8), byte(i)}), time.Unix(int64(i), 0))
	}
	for _, table := range []simplelru.LRUCache[uint64, failureCount]{th.pairs, th.addresses, th.sites, th.names} {
		if table.Len() != maxEntries {
			t.Errorf("a table has %d entries", table.Len())
		}
	}
}

func TestUnlock(t *testing.T) {
	s := newFixture(t)
	v := s.newLive(catalog.PasswordProtected, "open", "sesame", "third")
	for _, password := range []string{"open", "sesame", "third"} {
		before := s.hashes()
		if err := s.Unlock(t.Context(), v, password, home); err != nil {
			t.Errorf("%q: %v", password, err)
		}
		if n := s.hashes() - before; n != 1 {
			t.Errorf("%d hashes for three passwords", n)
		}
	}
	for i := range videoPolicy.pair.freeFailures {
		if err := s.Unlock(t.Context(), v, "guessed", home); !errors.Is(err, ErrVideoPassword) {
			t.Errorf("guess %d: %v", i, err)
		}
	}
	throttled := (*ThrottledError)(nil)
	if err := s.Unlock(t.Context(), v, "open", home); !errors.As(err, &throttled) || throttled.RetryAfter != time.Second {
		t.Errorf("after the free guesses: %v", err)
	}
	if err := s.Unlock(t.Context(), v, "open", other); err != nil {
		t.Errorf("from another address: %v", err)
	}
	s.logIn() // logins are throttled separately
	s.state.Advance(time.Second)
	if err := s.Unlock(t.Context(), v, "open", home); err != nil {
		t.Errorf("after the delay: %v", err)
	}
	none := s.newLive(catalog.Public)
	before := s.hashes()
	if err := s.Unlock(t.Context(), none, "", home); !errors.Is(err, ErrVideoPassword) || s.hashes() == before {
		t.Errorf("a video without passwords: %v", err)
	}
}

func TestThrottleAfterClockIsSetBack(t *testing.T) {
	th, from, now := newThrottle(loginPolicy), netip.MustParseAddr("192.0.2.1"), time.Now()
	for th.delay("alice", from, now) == 0 {
		th.begin("alice", from, now)
	}
	if wait := th.delay("alice", from, now.AddDate(0, 0, -40)); wait > longestDelay {
		t.Errorf("locked out for %v", wait)
	}
}

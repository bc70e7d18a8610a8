package auth

import (
	"hash/maphash"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/network/listen"
)

// This file slows down password guessing. Failures are counted in four ways: by name (a username or
// a video's UUID), by client address, by the pair of both, and by site, which is the range of
// addresses that one ISP customer may have. Each count decays over time. Once the count of a pair,
// an address or a site reaches its free allowance, the client must wait between attempts. The count
// by name only decides whether the name is under attack.

// backoffPolicy determines how failures delay further attempts.
type backoffPolicy struct {
	freeFailures int           // failures allowed before delays start
	decay        time.Duration // time for one failure to expire
}

// The delay starts at firstDelay after the last free failure, and doubles with each further
// failure, up to longestDelay.
const firstDelay, longestDelay = time.Second, 15 * time.Minute

var (
	// pairBackoff applies to one address trying one name. It allows for a forgetful user.
	pairBackoff = backoffPolicy{freeFailures: 5, decay: 10 * time.Minute}
	// underAttackBackoff replaces pairBackoff while a name is under attack. Every address still
	// gets one attempt, so attackers cannot lock a user out, but a thousand addresses get only a
	// thousand attempts.
	underAttackBackoff = backoffPolicy{freeFailures: 1, decay: 10 * time.Minute}
	// addressBackoff applies to one address across all names. A whole venue may share that address.
	addressBackoff = backoffPolicy{freeFailures: 20, decay: time.Minute}
	// siteBackoff applies to all the addresses that one ISP customer may have, across all names.
	// With IPv6, a customer may have 65,536 networks, and each network would otherwise get its own
	// allowance.
	siteBackoff = backoffPolicy{freeFailures: 100, decay: time.Minute}
)

const (
	// attackThreshold is the number of failures from other addresses at which a name is under
	// attack.
	attackThreshold = 10
	// maxEntries limits the entries in each table. An entry takes 100 bytes, so an attacker can
	// make a table grow to about 1 MB. To gain attempts by evicting entries, the attacker needs
	// maxEntries addresses.
	maxEntries = 8192
)

// policy holds a throttle's backoff for each way of grouping failures (see pairBackoff and the
// variables that follow it).
type policy struct {
	pair, underAttack, address, site backoffPolicy
	attackThreshold                  float64
}

var (
	loginPolicy = policy{pairBackoff, underAttackBackoff, addressBackoff, siteBackoff, attackThreshold}
	// videoPolicy allows more failures, because everyone at a venue types a video's password from
	// one address, and their typos may all arrive before the first correct entry. The long-term
	// rate of guesses is the same as for logins.
	videoPolicy = policy{
		pair:            backoffPolicy{freeFailures: 60, decay: 10 * time.Minute},
		underAttack:     backoffPolicy{freeFailures: 5, decay: 10 * time.Minute},
		address:         backoffPolicy{freeFailures: 120, decay: time.Minute},
		site:            backoffPolicy{freeFailures: 240, decay: time.Minute},
		attackThreshold: 200,
	}
)

// failureCount is a count of failures that decays over time.
type failureCount struct {
	level float64   // the count at the last failure
	last  time.Time // time of the last failure
}

// levelAt returns the count that remains at a given time.
func (c failureCount) levelAt(at time.Time, p backoffPolicy) float64 {
	return max(0, c.level-max(0, at.Sub(c.last).Seconds())/p.decay.Seconds())
}

// wait returns how much of the delay after the last failure remains at a given time, or 0.
func (c failureCount) wait(at time.Time, p backoffPolicy) time.Duration {
	excess := int(math.Round(c.levelAt(at, p))) - p.freeFailures
	if excess < 0 || c.last.Sub(at) > longestDelay { // the latter means that the clock was set back
		return 0
	}
	delay := longestDelay
	if excess < 10 { // 2^10 s exceeds longestDelay
		delay = min(delay, firstDelay<<excess)
	}
	return max(0, delay-at.Sub(c.last))
}

// throttle slows down password guessing. It stores names and addresses only as hashes, and is safe
// for concurrent use.
type throttle struct {
	seed   maphash.Seed
	policy policy

	mu sync.Mutex
	// The failure counts by (address, name) pair, by address, by ISP customer (see siteBackoff) and
	// by name. A name is a username, or a video's UUID for video passwords.
	pairs     simplelru.LRUCache[uint64, failureCount]
	addresses simplelru.LRUCache[uint64, failureCount]
	sites     simplelru.LRUCache[uint64, failureCount]
	names     simplelru.LRUCache[uint64, failureCount]
}

func newThrottle(p policy) *throttle {
	return &throttle{
		seed:      maphash.MakeSeed(),
		policy:    p,
		pairs:     newLRU[uint64, failureCount](maxEntries),
		addresses: newLRU[uint64, failureCount](maxEntries),
		sites:     newLRU[uint64, failureCount](maxEntries),
		names:     newLRU[uint64, failureCount](maxEntries),
	}
}

// attempt is one password attempt. It counts as a failure from the start, so that concurrent
// attempts are all counted. The caller must report any outcome other than failure.
type attempt struct {
	throttle                  *throttle
	pair, address, site, name uint64 // keys in the throttle's tables
}

// begin starts an attempt, or returns how long the client must wait first.
func (t *throttle) begin(name string, clientAddr netip.Addr, at time.Time) (attempt, time.Duration) {
	return t.check(name, clientAddr, at, true)
}

// delay returns how long begin would ask the client to wait.
func (t *throttle) delay(name string, clientAddr netip.Addr, at time.Time) time.Duration {
	_, wait := t.check(name, clientAddr, at, false)
	return wait
}

// check returns how long the client must wait. If there is no wait and startAttempt is true, check
// also starts an attempt.
func (t *throttle) check(name string, clientAddr netip.Addr, at time.Time, startAttempt bool) (attempt, time.Duration) {
	address := listen.ClientPrefix(clientAddr, listen.MachineBits)
	a := attempt{
		throttle: t,
		name:     maphash.Comparable(t.seed, name),
		address:  maphash.Comparable(t.seed, address),
		site:     maphash.Comparable(t.seed, listen.ClientPrefix(clientAddr, listen.SiteBits)),
		pair: maphash.Comparable(t.seed, struct {
			string
			netip.Prefix
		}{name, address}),
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	byPair, _ := t.pairs.Get(a.pair)
	byAddress, _ := t.addresses.Get(a.address)
	bySite, _ := t.sites.Get(a.site)
	byName, _ := t.names.Get(a.name)

	// Use the stricter policy if other addresses have failed too often with this name.
	pairPolicy := t.policy.pair
	if byName.levelAt(at, t.policy.underAttack)-byPair.levelAt(at, t.policy.pair) >= t.policy.attackThreshold {
		pairPolicy = t.policy.underAttack
	}
	if wait := max(byPair.wait(at, pairPolicy), byAddress.wait(at, t.policy.address), bySite.wait(at, t.policy.site)); wait > 0 {
		return attempt{}, max(wait, time.Second)
	}
	if !startAttempt {
		return attempt{}, 0
	}
	t.pairs.Add(a.pair, failureCount{byPair.levelAt(at, t.policy.pair) + 1, at})
	t.addresses.Add(a.address, failureCount{byAddress.levelAt(at, t.policy.address) + 1, at})
	t.sites.Add(a.site, failureCount{bySite.levelAt(at, t.policy.site) + 1, at})
	t.names.Add(a.name, failureCount{byName.levelAt(at, t.policy.underAttack) + 1, at})
	return a, 0
}

// succeeded ends an attempt with the correct password. The address's earlier failures still count
// towards its overall limit. Otherwise an attacker could reset the count by logging in to their own
// account between guesses.
func (a attempt) succeeded() {
	t := a.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pairs.Remove(a.pair)
	t.decrement(t.addresses, a.address)
	t.decrement(t.sites, a.site)
	t.decrement(t.names, a.name)
}

// forgiveOne ends a successful attempt at a shared password, such as a video's. It also cancels one
// earlier failure with the same address and name. It does not reset the count, because a guesser
// could then start afresh whenever someone else at the same address entered the correct password.
func (a attempt) forgiveOne() {
	t := a.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	pair, _ := t.pairs.Get(a.pair)
	forgiven := min(2, pair.level) // this attempt, which began as a failure, and one earlier failure
	keys := map[simplelru.LRUCache[uint64, failureCount]]uint64{
		t.pairs:     a.pair,
		t.addresses: a.address,
		t.sites:     a.site,
		t.names:     a.name,
	}
	for table, key := range keys {
		if n, ok := table.Get(key); ok {
			table.Add(key, failureCount{max(0, n.level-forgiven), n.last})
		}
	}
}

// cancel ends an attempt whose password was never checked, so that it does not count as a failure.
func (a attempt) cancel() {
	t := a.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	t.decrement(t.pairs, a.pair)
	t.decrement(t.addresses, a.address)
	t.decrement(t.sites, a.site)
	t.decrement(t.names, a.name)
}

func (t *throttle) decrement(table simplelru.LRUCache[uint64, failureCount], key uint64) {
	if n, ok := table.Get(key); ok {
		n.level = max(0, n.level-1)
		table.Add(key, n)
	}
}

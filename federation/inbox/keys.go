package inbox

import (
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"net/http"
	"net/netip"

	"shoal/federation/httpsig"
	"shoal/internal/network/listen"
)

// keyFetcher wraps Keys for one request and applies the limits on fetching keys.
type keyFetcher struct {
	in            *Inbox
	address, site uint64 // hashes of the client's address and of its site (IPv6 /48)
}

// Key implements httpsig.KeySource. When the fetch limits are reached, it falls back to an expired
// cached key.
func (f keyFetcher) Key(ctx context.Context, name string, refresh bool) (string, *rsa.PublicKey, error) {
	owner, key, err := f.lookup(ctx, name, refresh)
	if !refresh && errors.Is(err, errBusy) {
		if owner, key, ok := f.in.o.Keys.Known(name); ok { // the cached key, however old
			return owner, key, nil
		}
	}
	return owner, key, err
}

// lookup serializes lookups of the same key, so that one caller fetches the key and the other
// callers find it in the cache.
func (f keyFetcher) lookup(ctx context.Context, name string, refresh bool) (string, *rsa.PublicKey, error) {
	in := f.in
	if in.o.Keys.Near(name, refresh) { // cached, so no fetch is needed
		return in.o.Keys.Key(ctx, name, refresh)
	}
	release, err := acquire(ctx, &in.keyLocks, in.hash("name", name))
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, err)
	}
	defer release()
	if !in.o.Keys.Near(name, refresh) { // still not cached after the wait
		release, err := f.reserve(ctx, name)
		if err != nil {
			return "", nil, err
		}
		defer release()
	}
	return in.o.Keys.Key(ctx, name, refresh)
}

// reserve reserves capacity for fetching a key from its host. On success the caller must call
// release.
func (f keyFetcher) reserve(ctx context.Context, name string) (release func(), _ error) {
	_, host, err := httpsig.KeyName(name)
	if err != nil {
		return nil, err
	}
	hostHash, now := f.in.hash("host", host), f.in.o.Now()
	// Concurrent fetches are limited by four counters: for the client's address, for the client's
	// site, for the host that has the public key, and for all fetches together. A fetch needs a
	// slot in each. The limit for all fetches is normally keyFetchesUnrelated. A related host,
	// which follows or is followed by this instance, gets a second try with the higher limit
	// keyFetchesTotal.
	const allFetches = 0 // used in place of a hash
	tryAcquire := func(totalLimit int) (func(), bool) {
		return acquireAll(
			&f.in.keyFetches,
			slotKey{f.address, keyFetchesPerAddress},
			slotKey{f.site, keyFetchesPerSite},
			slotKey{hostHash, keyFetchesPerHost},
			slotKey{allFetches, totalLimit},
		)
	}
	release, ok := tryAcquire(keyFetchesUnrelated)
	if !ok && f.in.o.Related != nil {
		if related, err := f.in.o.Related(ctx, host); err == nil && related {
			release, ok = tryAcquire(keyFetchesTotal)
		}
	}
	if !ok {
		return nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, errBusy)
	}
	// The number of fetches per minute is limited too.
	if !f.in.keyRateByAddress.Allow(f.address, now) || !f.in.keyRateBySite.Allow(f.site, now) || !f.in.keyRateByHost.Allow(hostHash, now) {
		release()
		return nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, errBusy)
	}
	return release, nil
}

// addressKey returns the rate limit key of the client's address. An IPv6 /64 counts as one address.
func (in *Inbox) addressKey(r *http.Request) uint64 {
	return in.networkKey("address", r, listen.MachineBits)
}

// networkKey returns a table key for the client's network. It hashes the kind label together with
// the client's IPv4 address, or with its IPv6 prefix of the given length.
func (in *Inbox) networkKey(kind string, r *http.Request, bits int) uint64 {
	var ip netip.Addr
	if addrPort, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		ip = addrPort.Addr()
	}
	return in.hash(kind, listen.ClientPrefix(ip, bits).String())
}

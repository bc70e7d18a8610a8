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

// asker wraps Keys for one request and applies the limits on fetching keys.
type asker struct {
	in         *Inbox
	from, site uint64 // hashes of the client's address and of its site (IPv6 /48)
}

// Key implements httpsig.KeySource. When the fetch limits are reached, it falls back to an expired
// cached key.
func (a asker) Key(ctx context.Context, name string, fresh bool) (string, *rsa.PublicKey, error) {
	owner, key, err := a.key(ctx, name, fresh)
	if !fresh && errors.Is(err, errBusy) {
		if owner, key, ok := a.in.o.Keys.Known(name); ok {
			return owner, key, nil
		}
	}
	return owner, key, err
}

// key serializes lookups of the same key, so that one caller fetches it and the rest find it
// cached.
func (a asker) key(ctx context.Context, name string, fresh bool) (string, *rsa.PublicKey, error) {
	in := a.in
	if in.o.Keys.Near(name, fresh) {
		return in.o.Keys.Key(ctx, name, fresh)
	}
	leave, err := enter(ctx, &in.names, in.hash("name", name))
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, err)
	}
	defer leave()
	if !in.o.Keys.Near(name, fresh) {
		leave, err := a.ask(ctx, name)
		if err != nil {
			return "", nil, err
		}
		defer leave()
	}
	return in.o.Keys.Key(ctx, name, fresh)
}

// ask reserves capacity for fetching a key from its host. On success the caller must call leave.
func (a asker) ask(ctx context.Context, name string) (leave func(), _ error) {
	_, host, err := httpsig.KeyName(name)
	if err != nil {
		return nil, err
	}
	to, now := a.in.hash("host", host), a.in.o.Now()
	take := func(most int) (func(), bool) {
		return takeAll(&a.in.asking, place{a.from, asksOfAddress}, place{a.site, asksOfSite}, place{to, asksOfHost}, place{0, most})
	}
	leave, ok := take(asksOfStrangers)
	if !ok && a.in.o.Related != nil {
		if related, err := a.in.o.Related(ctx, host); err == nil && related {
			leave, ok = take(asksAltogether)
		}
	}
	if !ok {
		return nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, errBusy)
	}
	if !a.in.asksByAddress.Allow(a.from, now) || !a.in.asksBySite.Allow(a.site, now) || !a.in.asksByHost.Allow(to, now) {
		leave()
		return nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, errBusy)
	}
	return leave, nil
}

// origin returns the rate limit key of the client's address. An IPv6 /64 counts as one address.
func (in *Inbox) origin(r *http.Request) uint64 { return in.network("address", r, listen.Machine) }

// network hashes kind with the client's IPv4 address, or with its IPv6 prefix of the given length.
func (in *Inbox) network(kind string, r *http.Request, bits int) uint64 {
	var ip netip.Addr
	if at, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		ip = at.Addr()
	}
	return in.hash(kind, listen.Network(ip, bits).String())
}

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

// asker is the Keys as one request may use them.
type asker struct {
	in         *Inbox
	from, site uint64 // the address, and its neighbourhood
}

// Key is httpsig.KeySource's. While too many ask, a key holds that would be asked for again otherwise.
func (a asker) Key(ctx context.Context, name string, fresh bool) (string, *rsa.PublicKey, error) {
	owner, key, err := a.key(ctx, name, fresh)
	if !fresh && errors.Is(err, errBusy) {
		if owner, key, ok := a.in.o.Keys.Known(name); ok {
			return owner, key, nil
		}
	}
	return owner, key, err
}

// key has one ask of those who need the same key, and the others find the answer.
func (a asker) key(ctx context.Context, name string, fresh bool) (string, *rsa.PublicKey, error) {
	in := a.in
	if in.o.Keys.Near(name, fresh) {
		return in.o.Keys.Key(ctx, name, fresh)
	}
	leave, err := in.names.enter(ctx, in.hash("name", name))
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

// ask has a request to the host of a name allowed. Whoever may make it calls leave.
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
	if !a.in.asksByAddress.allow(a.from, now) || !a.in.asksBySite.allow(a.site, now) || !a.in.asksByHost.allow(to, now) {
		leave()
		return nil, fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, errBusy)
	}
	return leave, nil
}

// origin is what counts as one address: of IPv6 the /64.
func (in *Inbox) origin(r *http.Request) uint64 { return in.network("address", r, listen.Machine) }

// network is what an address is in, as a key of some kind: of IPv6 so many bits, of IPv4 the address itself.
func (in *Inbox) network(kind string, r *http.Request, bits int) uint64 {
	var ip netip.Addr
	if at, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		ip = at.Addr()
	}
	return in.hash(kind, listen.Network(ip, bits).String())
}

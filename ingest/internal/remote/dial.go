package remote

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"

	"shoal/ingest/limit"
	"shoal/internal/network/fetch"
)

// dialer makes all connections of a Source. It reaches private addresses only if the entered URL's
// host was private when it was first reached. Otherwise a public server could use redirects,
// playlists or its DNS records to send requests into the local network.
type dialer struct {
	dialPublic func(ctx context.Context, network, address string) (net.Conn, error)

	mu           sync.Mutex
	allowPrivate bool
	last         netip.AddrPort // zero before the first connection
}

// dial tries the address as a public one first. dialPublic refuses a private address with
// fetch.ErrForbidden, and dial then tries again without that check if allowPrivate is set.
func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.mu.Lock()
	allowPrivate := d.allowPrivate
	d.mu.Unlock()
	conn, err := d.dialPublic(ctx, network, address)
	public := err == nil
	if allowPrivate && errors.Is(err, fetch.ErrForbidden) {
		conn, err = fetch.Dialer(true).DialContext(ctx, network, address)
	}
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// The first connection is to the entered URL. If that host is public, all later ones must be too.
	if public && !d.last.IsValid() {
		d.allowPrivate = false
	}
	d.last = limit.AddrPort(conn.RemoteAddr())
	return conn, nil
}

func (d *dialer) lastAddr() netip.AddrPort {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

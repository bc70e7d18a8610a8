package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/network/listen"
	"shoal/internal/sys/retry"
)

// dialResult is the result of dialing one address.
type dialResult struct {
	link *link
	err  error
}

// dial races the addresses, with staggered starts. It keeps the first connection that reaches the
// peer and closes the others.
func (p *peer) dial(ctx context.Context, k linkKind, targets []string) (*link, error) {
	conf, err := p.t.memberTLS(k.alpn())
	if err != nil {
		return nil, err
	}
	addrs, err := resolve(ctx, p.t.opts.Conn, targets)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialResult, len(addrs))
	dialAfter := func(delay time.Duration, addr net.Addr) (*link, error) {
		if err := retry.Sleep(ctx, delay); err != nil {
			return nil, err
		}
		conn, err := p.t.quic.Dial(ctx, addr, conf, p.t.dialConfig)
		if err != nil {
			return nil, err
		}
		return p.establishLink(ctx, carrier.QUIC(conn), k)
	}
	for i, addr := range addrs {
		p.t.wg.Go(func() {
			l, err := dialAfter(time.Duration(i)*dialStagger, addr)
			results <- dialResult{link: l, err: err}
		})
	}
	var winner *link
	var failures []error
	for range addrs {
		result := <-results
		switch {
		case result.err != nil:
			failures = append(failures, result.err)
		case winner == nil:
			winner = result.link
			cancel()
		default: // another address won the race
			_ = result.link.conn.CloseWithError(codeDuplicate, "")
		}
	}
	if winner != nil {
		return winner, nil
	}
	return nil, fmt.Errorf("dial node %s: %w", p.id, bestError(failures))
}

// establishLink verifies that a dialed connection has reached this peer, and exchanges hello
// frames.
func (p *peer) establishLink(ctx context.Context, conn carrier.Conn, k linkKind) (*link, error) {
	err := p.verify(conn.ConnectionState().TLS)
	const isDialer = true
	l := newLink(p.t, p, k, conn, isDialer)
	if err == nil {
		err = l.exchangeHellos(ctx)
		const wasConnected = false
		p.reportRefusal(err, wasConnected)
	} else if p.t.isUnknownMember(conn) {
		// Another node of this cluster has answered. It may be a server that was restored from a
		// backup, which has the old server's address but a new ID. Exchange hellos anyway, because
		// only that node's rejection can tell this node that it is no longer a member.
		if answer := l.exchangeHellos(ctx); isRejection(answer) {
			err = answer
		}
	}
	if err != nil {
		_ = conn.CloseWithError(p.t.closeReason(err))
		return nil, err
	}
	return l, nil
}

// isUnknownMember reports whether the other end has a certificate of this cluster, but is not in
// this node's list of peers.
func (t *Transport) isUnknownMember(conn carrier.Conn) bool {
	node, err := t.verifyPeer(conn.ConnectionState().TLS)
	return err == nil && node != t.opts.ID && t.peer(node) == nil
}

// bestError returns the most informative failure, preferring a rejection to a timeout.
func bestError(failures []error) error {
	for _, known := range []error{ErrOldGeneration, ErrNotMember, ErrVersion} {
		for _, err := range failures {
			if errors.Is(err, known) {
				return err
			}
		}
	}
	for _, err := range failures {
		if !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
	if len(failures) == 0 {
		return errors.New("no known address")
	}
	return failures[0]
}

// resolve resolves host:port names to at most maxAddrs addresses. If pc is an IPv4 socket, it
// returns only IPv4 addresses.
func resolve(ctx context.Context, pc net.PacketConn, names []string) ([]net.Addr, error) {
	family := "ip"
	if local := listen.HostOf(pc.LocalAddr()); local.Is4() {
		family = "ip4"
	}
	var addrs []net.Addr
	var failures []error
	for _, name := range names {
		host, service, err := net.SplitHostPort(name)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		port, err := net.DefaultResolver.LookupPort(ctx, "udp", service)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		ips, err := net.DefaultResolver.LookupNetIP(ctx, family, host)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		for _, ip := range ips {
			if len(addrs) == maxAddrs {
				return addrs, nil
			}
			addrs = append(addrs, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.Unmap(), uint16(port))))
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("resolve %v: %w", names, errors.Join(failures...))
	}
	return addrs, nil
}

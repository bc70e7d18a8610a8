package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
)

// The "peer connection" is the main connection to another node, which carries the heartbeats. It uses
// QUIC if possible, and keepConnected keeps dialing it that way. If UDP is blocked, the code in this
// file dials it over TCP instead, through the other node's web port.

const (
	// quicHeadStart is how long QUIC may try alone, both before and after a TCP handshake.
	quicHeadStart = time.Second
	// quicRetryInterval is how often QUIC is tried while the peer connection uses TCP.
	quicRetryInterval = time.Minute
)

// fallBackToTCP dials the peer connection over TCP whenever QUIC fails to provide one. It runs
// beside keepConnected, so that it never delays an attempt over QUIC.
func (p *peer) fallBackToTCP(ctx context.Context) {
	// Reconnect calls restartTCP when this machine's address changes, which starts the next
	// iteration. Every iteration but the first therefore follows a move to a new address.
	for moved := false; ctx.Err() == nil; moved = true {
		attempts, cancel := context.WithCancel(ctx)
		p.mu.Lock()
		p.restartTCP = cancel
		p.mu.Unlock()
		p.keepDialingTCP(attempts, moved, func(l *link) { p.run(ctx, l) })
		cancel()
	}
}

// keepDialingTCP implements fallBackToTCP for one address of this machine. If the machine has just
// moved to that address, the first attempt does not wait.
func (p *peer) keepDialingTCP(ctx context.Context, moved bool, run func(*link)) {
	backoff := retry.Backoff{Min: quicHeadStart, Max: backoffMax}
	for ctx.Err() == nil {
		if l, changed := p.activeLink(kindPeer); l != nil {
			backoff.Reset()
			// If the link is closed, it is left over from the old address, so moved stays set for the
			// next attempt. A working link means that the move is complete.
			isClosed := l.conn.Context().Err() != nil
			moved = moved && isClosed
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if moved {
			moved = false
		} else if backoff.Wait(ctx) != nil {
			return
		}
		if !p.isSilent() {
			continue
		}
		l, err := p.dialTCP(ctx, kindPeer)
		p.mu.Lock()
		p.tcpErr = err
		p.mu.Unlock()
		if err == nil {
			p.t.opts.Log.Info("node does not answer over UDP; using TCP", "node", p.id)
			p.t.wg.Go(func() { run(l) })
			<-l.added // wait until the link is registered, so that the next iteration sees it
		}
	}
}

// isSilent reports whether the peer has neither accepted nor rejected this node over QUIC.
func (p *peer) isSilent() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.alive && !isRejection(p.err)
}

func isRejection(err error) bool {
	return errors.Is(err, ErrOldGeneration) || errors.Is(err, ErrNotMember) || errors.Is(err, ErrVersion)
}

// dialTCP dials a connection through the peer's web port.
func (p *peer) dialTCP(ctx context.Context, k linkKind) (*link, error) {
	conf, err := p.t.memberTLS(k.alpn())
	if err != nil {
		return nil, err
	}
	// Another member may answer on one of the web ports, and must not win the race.
	conf.VerifyConnection = p.verify
	p.mu.Lock()
	addresses := slices.Concat(p.addresses, []string{p.t.opts.JoinAddress}, p.hints)
	p.mu.Unlock()
	conn, err := carrier.Dial(ctx, p.t.webURLs(addresses), conf, tcpLimits(k.alpn()))
	if err != nil {
		return nil, fmt.Errorf("dial node %s over TCP: %w", p.id, err)
	}
	if k == kindPeer && p.retryQUIC(ctx) {
		_ = conn.CloseWithError(codeDuplicate, "")
		return nil, errAlreadyConnected
	}
	return p.establishLink(ctx, conn, k)
}

// retryQUIC starts a new attempt over QUIC, and reports whether the peer is connected soon after.
// It is called after a TCP handshake has succeeded. That success need not mean that UDP is blocked:
// an outage may just have ended, with TCP being the first to notice.
func (p *peer) retryQUIC(ctx context.Context) bool {
	p.mu.Lock()
	if p.cancelDial != nil && !p.alive {
		p.cancelDial()
	}
	p.mu.Unlock()
	p.wakeDialers()
	_ = retry.Sleep(ctx, quicHeadStart)
	return p.isAlive()
}

// onTCP reports whether the peer connection uses TCP. The caller must hold p.mu.
func (p *peer) onTCP() bool {
	l := p.active[kindPeer]
	return l != nil && carrier.IsTCP(l.conn)
}

// needsQUIC reports whether to dial the peer connection over QUIC: always while the peer is not
// connected, and once per quicRetryInterval while it is connected over TCP. A TCP connection is not
// replaced while media flows, because some firewalls pass only the first packets of a UDP flow, and
// the media would then stall. The caller must hold p.mu.
func (p *peer) needsQUIC(now time.Time) bool {
	if !p.alive {
		return true
	}
	carriesMedia := p.inUse(kindLive) || p.inUse(kindBulk)
	return p.onTCP() && !carriesMedia && now.Sub(p.triedQUICAt) >= quicRetryInterval
}

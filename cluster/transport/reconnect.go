package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/sys/retry"
)

// For outageDuration after a distant peer is lost, it is dialed without backoff, because viewers may
// be waiting for a venue's Internet connection to return. A peer is distant if its round-trip time
// is at least minLineRTT.
const (
	outageDuration = 15 * time.Minute
	minLineRTT     = 5 * time.Millisecond
	// outageDialTimeout starts a new attempt before QUIC's retransmissions are a second apart.
	outageDialTimeout = 1900 * time.Millisecond
)

// inOutage reports whether the connection of kind k must be dialed without backoff. That applies only
// to the main connection (kindPeer) of a distant peer that was lost less than outageDuration ago. It
// does not apply if the peer has rejected this node, because the network is then working.
func (p *peer) inOutage(k linkKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return k == kindPeer && !p.alive && !isRejection(p.err) && time.Since(p.distantLostAt) < outageDuration
}

// keepConnected dials the connection of kind k, with backoff, whenever it is missing and this side
// should dial.
func (p *peer) keepConnected(ctx context.Context, k linkKind) {
	const interruptible, uninterruptible = true, false // whether wakeDialers may end a pause early
	// Give the node with the lower ID a head start, so that both sides rarely dial at once.
	const asDialer = true
	hasLowerID := p.isPreferredDirection(asDialer)
	if k == kindPeer && !hasLowerID && !p.pause(ctx, k, dialHeadStart, uninterruptible) {
		return
	}
	maxDelay := backoffMax
	if k == kindRaft {
		maxDelay = backoffRaft
	}
	// The jitter multiplies each delay by 0.5 to 1.5, so Max is maxDelay divided by 1.5.
	backoff := retry.Backoff{Min: backoffMin, Max: maxDelay * 2 / 3}
	jittered := func() time.Duration {
		d := backoff.Next()
		return d/2 + rand.N(d)
	}
	warning := rate.Sometimes{Interval: lossyFor} // limits how often reportFailedDial warns
	var connectedAt time.Time                     // when the last attempt succeeded
	for ctx.Err() == nil {
		targets := p.dialTargets(k)
		justConnected := time.Since(connectedAt) < minStableDuration
		// There is nothing to dial now, so sleep until that may have changed.
		if targets == nil {
			if !justConnected {
				backoff.Reset()
			}
			select {
			case <-ctx.Done():
				return
			case <-p.wake[k]:
			}
			continue
		}
		if justConnected {
			// The last link closed at once, so back off.
			connectedAt = time.Time{}
			if !p.pause(ctx, k, jittered(), uninterruptible) {
				return
			}
			continue
		}
		l, err := p.dialOnce(ctx, k, targets)
		if err == nil {
			p.t.wg.Go(func() { p.run(ctx, l) })
			connectedAt = time.Now()
			// Wait until that goroutine has added the link, to avoid dialing again.
			select {
			case <-ctx.Done():
				return
			case <-l.added:
			}
			continue
		}
		if ctx.Err() == nil {
			p.reportFailedDial(k, err, &warning)
		}
		if p.inOutage(k) {
			backoff.Reset()
		}
		if !p.pause(ctx, k, jittered(), interruptible) {
			return
		}
	}
}

// reportFailedDial records a failure of the main connection, and warns if live streams are left
// without a connection. Failures of other kinds are only retried.
func (p *peer) reportFailedDial(k linkKind, err error, warning *rate.Sometimes) {
	switch {
	case k == kindPeer:
		p.recordDialFailure(err)
	case k == kindLive && p.usableLink(k) == nil:
		warning.Do(func() {
			p.t.opts.Log.Warn("failed to connect to the node's web port; live streams may stall", "node", p.id, "error", err)
		})
	}
}

// pause waits for the duration d. If interruptible is true, wakeDialers ends the wait early. The
// result is false if ctx has ended.
func (p *peer) pause(ctx context.Context, k linkKind, d time.Duration, interruptible bool) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	wake := p.wake[k]
	if !interruptible {
		wake = nil
	}
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// dialTargets returns the addresses to dial for a connection of kind k, or nil if this side should
// not dial.
func (p *peer) dialTargets(k linkKind) []string {
	raftAllowed := p.t.raftOpen() // takes t.mu, which must not be taken while holding p.mu
	p.mu.Lock()
	defer p.mu.Unlock()
	if k == kindPeer {
		if !p.needsQUIC(time.Now()) || len(p.addresses)+len(p.hints) == 0 {
			return nil
		}
		return slices.Concat(p.hints, p.addresses) // hints are addresses from Suggest, such as by mDNS
	}
	// The side that dialed the main connection (kindPeer) also dials the others, so a node behind NAT
	// dials them all. The exception is a lane, an extra TCP connection for media: if the other side has
	// not connected it in time, mayDialBack lets this node try.
	l := p.active[kindPeer]
	mayDial := l != nil && (l.isDialer || p.mayDialBack(k))
	if !mayDial || p.active[k] != nil {
		return nil
	}
	if k == kindRaft && !raftAllowed {
		return nil
	}
	if k.isLane() && !p.needsLanes(time.Now()) {
		return nil
	}
	return []string{l.conn.RemoteAddr().String()}
}

// dialOnce dials all targets once, or the peer's web port if the connection must use TCP.
func (p *peer) dialOnce(ctx context.Context, k linkKind, targets []string) (*link, error) {
	p.mu.Lock()
	useTCP := k.isLane() || k == kindRaft && p.onTCP()
	p.mu.Unlock()
	if useTCP {
		return p.dialTCP(ctx, k)
	}
	timeout := dialTimeout
	// During an outage, four attempts in five use the shorter timeout. The fifth keeps the full
	// timeout, which a very slow network needs.
	if p.inOutage(k) && rand.N(5) > 0 {
		timeout = outageDialTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if k == kindPeer {
		p.mu.Lock()
		if !p.needsQUIC(time.Now()) {
			p.mu.Unlock()
			return nil, errAlreadyConnected
		}
		p.cancelDial, p.triedQUICAt = cancel, time.Now()
		p.mu.Unlock()
		defer func() {
			p.mu.Lock()
			p.cancelDial = nil
			p.mu.Unlock()
		}()
	}
	return p.dial(ctx, k, targets)
}

// recordDialFailure records, counts and logs a failed attempt to dial.
func (p *peer) recordDialFailure(err error) {
	if errors.Is(err, errAlreadyConnected) || p.isAlive() {
		return
	}
	p.recordError(err)
	p.t.metrics.dialFailures.Inc()
	p.t.opts.Log.Debug("failed to connect to node", "node", p.id, "error", err)
}

// Reconnect closes the connections to a node and dials it again. Call it when this machine's address
// has changed, because the old connections would take seconds to time out.
func (t *Transport) Reconnect(node string) {
	t.mu.Lock()
	p := t.peers[node]
	t.mu.Unlock()
	if p == nil {
		return
	}
	p.mu.Lock()
	if p.cancelDial != nil {
		p.cancelDial()
	}
	restartTCP := p.restartTCP
	p.mu.Unlock()
	p.closeAll(codeDuplicate, "")
	if restartTCP != nil {
		restartTCP()
	}
	p.wakeDialers()
}

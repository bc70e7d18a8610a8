package transport

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
)

// A peer is another member of the cluster, and a link is one QUIC or TCP connection to it. The "peer
// connection" is the link of kindPeer. The peer is alive while heartbeats arrive on that link. A lane
// is an extra TCP link for media. Both nodes may dial at once, so there can be several links of one
// kind. One of them is active and carries new streams. The others are retired, and are closed once
// they are idle. A link's hello.instance is a random number that changes when the peer restarts.

// linkKind distinguishes the connections between a pair of nodes.
type linkKind int

const (
	kindPeer linkKind = iota // heartbeats and service streams
	kindRaft                 // Raft's streams
	kindLive                 // the lane for Options.LiveServices
	kindBulk                 // the lane for Options.BulkServices
	numLinkKinds
)

// memberALPNs holds the protocol of each linkKind.
var memberALPNs = []string{kindPeer: ALPNPeer, kindRaft: ALPNRaft, kindLive: "shoal-live/1", kindBulk: "shoal-bulk/1"}

func (k linkKind) alpn() string { return memberALPNs[k] }

// peer tracks the connections to another member and whether it is alive.
type peer struct {
	t          *Transport
	id         string
	dictionary *dictionary // dictionary for Raft streams

	// stop stops the peer's goroutines. It is nil until they start, and is guarded by t.mu.
	stop      context.CancelFunc
	wake      [numLinkKinds]chan struct{} // wakes the keepConnected goroutine of each kind
	linkAdded chan struct{}               // wakes watch when a link is added

	mu            sync.Mutex
	removed       bool
	addresses     []string
	hints         []string            // further addresses to try; see Suggest
	links         []*link             // open links, oldest first
	active        [numLinkKinds]*link // the link of each kind that carries new streams
	activeChanged chan struct{}       // closed when active changes
	alive         bool
	since         time.Time          // when alive last changed
	lastHeartbeat time.Time          // when the last heartbeat arrived
	lastSoftState []byte             // the status that the peer last sent with a heartbeat
	err           error              // why the peer connection last failed or closed
	tcpErr        error              // why the last attempt over TCP failed
	triedQUICAt   time.Time          // when the peer connection was last dialed over QUIC
	distantLostAt time.Time          // when a peer connection from outside the local network last closed
	lossySince    time.Time          // when packet loss began to limit QUIC; see markLossy
	lossyUntil    time.Time          // until when media should use lanes because of that loss
	cancelDial    context.CancelFunc // cancels the current attempt to dial a peer connection
	restartTCP    context.CancelFunc // makes fallBackToTCP start a new attempt at once
	sentBytes     int64              // bytes on closed connections
	receivedBytes int64
}

func newPeer(t *Transport, id string) *peer {
	p := &peer{
		t:             t,
		id:            id,
		dictionary:    newDictionary(t.opts.ID, id),
		since:         time.Now(),
		activeChanged: make(chan struct{}),
		linkAdded:     make(chan struct{}, 1),
	}
	for k := range p.wake {
		p.wake[k] = make(chan struct{}, 1)
	}
	return p
}

// wakeDialers wakes the keepConnected goroutines.
func (p *peer) wakeDialers() {
	for _, wake := range p.wake {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}

// setAddresses sets the peer's recorded addresses, and reports whether they replaced a different,
// non-empty list.
func (p *peer) setAddresses(addresses []string) (replaced bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	replaced = len(p.addresses) > 0 && !slices.Equal(p.addresses, addresses)
	if replaced {
		p.hints = nil
	}
	p.addresses = addresses
	return replaced
}

// isPreferredDirection reports whether a connection is in the direction that both sides prefer, which
// is from the lower node ID to the higher. The isDialer parameter is true if this node dialed the
// connection, and false if it accepted the connection.
func (p *peer) isPreferredDirection(isDialer bool) bool { return isDialer == (p.t.opts.ID < p.id) }

// add registers a link, chooses the active links again, and closes the links that the new one shows to
// be dead. It returns false if the peer has been removed.
func (p *peer) add(l *link) bool {
	p.mu.Lock()
	if p.removed {
		p.mu.Unlock()
		return false
	}
	var dead []*link
	for _, other := range p.links {
		if p.provesDead(l, other) {
			dead = append(dead, other)
		}
	}
	p.links = append(p.links, l)
	if l.kind == kindPeer {
		p.err, p.tcpErr = nil, nil
		p.lastHeartbeat = time.Now()
		// An incoming link makes this node's own dial attempt unnecessary. Cancel the attempt only if
		// the link has the preferred direction. Otherwise both nodes could cancel their attempts at
		// the same time, each because of the other's, and be left without a link.
		if p.cancelDial != nil && !l.isDialer && p.isPreferredDirection(l.isDialer) {
			p.cancelDial()
		}
	}
	aliveChanged := p.selectLinks(time.Now())
	p.mu.Unlock()
	select {
	case p.linkAdded <- struct{}{}:
	default:
	}
	for _, s := range dead {
		_ = s.conn.CloseWithError(codeDuplicate, "")
	}
	p.notifyLiveness(aliveChanged)
	return true
}

// provesDead reports whether the arrival of a new link shows that an older one is dead. The caller
// must hold p.mu.
func (p *peer) provesDead(added, older *link) bool {
	if older.hello.instance != added.hello.instance {
		return true // left over from before the peer restarted
	}
	// The older link is also dead if it is still silent when the new link ends an outage. A TCP link
	// would take seconds to retransmit, and cannot survive a change of address. A QUIC link is
	// presumably dead if the new link had to use TCP.
	involvesTCP := carrier.IsTCP(added.conn) || carrier.IsTCP(older.conn)
	endsOutage := added.kind == kindPeer && !p.alive
	return endsOutage && involvesTCP && !carrier.ReceivedWithin(older.conn, deadAfter)
}

// drop unregisters a closed link and records why it closed.
func (p *peer) drop(l *link, err error) {
	stats := l.conn.ConnectionStats()
	p.mu.Lock()
	p.links = slices.DeleteFunc(p.links, func(other *link) bool { return other == l })
	p.sentBytes += int64(stats.BytesSent)
	p.receivedBytes += int64(stats.BytesReceived)
	aliveChanged := p.selectLinks(time.Now())
	if l.kind == kindPeer && !p.alive {
		p.err = err
		// A long round-trip time means that the peer is outside the local network. Record the loss, so
		// that the peer is redialed without backoff for a while (see inOutage).
		if stats.MinRTT >= minLineRTT {
			p.distantLostAt = time.Now()
		}
	}
	p.mu.Unlock()
	p.wakeDialers()
	p.notifyLiveness(aliveChanged)
}

// selectLinks selects the active links and reports whether p.alive changed. The caller must hold
// p.mu.
func (p *peer) selectLinks(now time.Time) (aliveChanged bool) {
	for k := range numLinkKinds {
		best := p.bestLink(k, now)
		if p.active[k] != best {
			p.active[k] = best
			close(p.activeChanged)
			p.activeChanged = make(chan struct{})
		}
		for _, l := range p.links {
			if l.kind == k {
				l.setRetired(best != nil && best != l, now)
			}
		}
	}
	alive := p.active[kindPeer] != nil
	if alive == p.alive {
		return false
	}
	p.alive, p.since = alive, now
	return true
}

// bestLink returns the best usable link of kind k, or nil. The caller must hold p.mu.
func (p *peer) bestLink(k linkKind, now time.Time) *link {
	var best *link
	for _, l := range p.links {
		isCandidate := l.kind == k && l.usable(now) && l.conn.Context().Err() == nil
		if isCandidate && (best == nil || p.isBetterLink(l, best)) {
			best = l
		}
	}
	return best
}

// isBetterLink reports whether the newer link a is preferable to b. The newer link wins, unless the
// two links connect the same process in opposite directions. In that case the preferred direction
// wins, so that both sides choose the same link. QUIC wins over TCP in either direction.
func (p *peer) isBetterLink(a, b *link) bool {
	switch {
	case a.hello.instance != b.hello.instance: // the peer has restarted
		return true
	case carrier.IsTCP(a.conn) != carrier.IsTCP(b.conn):
		return carrier.IsTCP(b.conn)
	case a.isDialer != b.isDialer:
		return p.isPreferredDirection(a.isDialer)
	}
	return true
}

// notifyLiveness logs and announces a change of p.alive. It does nothing if its argument is false.
// The caller must hold no lock.
func (p *peer) notifyLiveness(aliveChanged bool) {
	if !aliveChanged {
		return
	}
	p.t.opts.Log.Info("node reachability changed", "node", p.id, "alive", p.isAlive())
	p.wakeDialers()
	p.t.notifyChange()
}

// watch detects overdue heartbeats and closes the links that are no longer needed. While the peer
// connection uses TCP, it also wakes the dialer when it is time to try QUIC again.
func (p *peer) watch(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.linkAdded:
		case <-timer.C:
		}
		now := time.Now()
		p.mu.Lock()
		aliveChanged := p.selectLinks(now)
		unneeded := p.reviewLanes(now)
		retryQUIC := p.alive && p.needsQUIC(now)
		for _, l := range p.links {
			if l.shouldClose(now) {
				unneeded = append(unneeded, l)
			}
		}
		next := p.nextCheck(now)
		p.mu.Unlock()
		for _, l := range unneeded {
			_ = l.conn.CloseWithError(codeDuplicate, "")
		}
		p.notifyLiveness(aliveChanged)
		if retryQUIC {
			p.wakeDialers()
		}
		timer.Stop()
		if next > 0 {
			timer.Reset(next)
		}
	}
}

// nextCheck returns the delay until the watch method must check the links again. It returns 0 if
// there are no links to check. The caller must hold p.mu.
func (p *peer) nextCheck(now time.Time) time.Duration {
	if len(p.links) == 0 {
		return 0
	}
	next := deadAfter
	if l := p.active[kindPeer]; l != nil {
		// Check when the heartbeat becomes overdue. The result must be positive, because 0 means never.
		next = max(l.lastHeartbeat.Add(deadAfter).Sub(now), time.Millisecond)
	}
	return next
}

// run registers a link and serves it until it closes.
func (p *peer) run(ctx context.Context, l *link) {
	ok := p.add(l)
	close(l.added)
	if !ok {
		_ = l.conn.CloseWithError(codeNotMember, "")
		return
	}
	if l.kind == kindRaft && !p.t.raftOpen() { // Sever may have run before the link was added
		_ = l.conn.CloseWithError(codeSevered, "")
	}
	l.closeIfUntrusted() // Reverify may also have run before the link was added
	p.wakeDialers()
	err := l.run(ctx)
	p.drop(l, err)
	const wasConnected = true
	p.reportRefusal(err, wasConnected)
}

// reportRefusal calls Options.Refused if that is why the peer has closed a connection.
func (p *peer) reportRefusal(err error, wasConnected bool) {
	if errors.Is(err, ErrNotMember) && p.t.opts.Refused != nil {
		p.t.opts.Refused(p.id, wasConnected)
	}
}

// usableLink returns the active link of kind k, or nil if there is none or it has gone stale.
func (p *peer) usableLink(k linkKind) *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.active[k]; l != nil && l.usable(time.Now()) && l.conn.Context().Err() == nil {
		return l
	}
	return nil
}

// activeLink returns the active link of kind k, and a channel that is closed when that may have
// changed.
func (p *peer) activeLink(k linkKind) (*link, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.active[k], p.activeChanged
}

// recordError records why the peer is not connected.
func (p *peer) recordError(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.alive {
		p.err = err
	}
}

func (p *peer) isAlive() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.alive
}

func (p *peer) isActive(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.active[l.kind] == l
}

// recordHeartbeat records a heartbeat on l and, if hasState is set, the peer's new soft state.
func (p *peer) recordHeartbeat(l *link, soft []byte, hasState bool) {
	now := time.Now()
	p.mu.Lock()
	l.lastHeartbeat, p.lastHeartbeat = now, now
	if hasState {
		p.lastSoftState = soft
	}
	aliveChanged := !p.alive && p.selectLinks(now)
	p.mu.Unlock()
	p.notifyLiveness(aliveChanged)
}

func (p *peer) softState() ([]byte, time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastSoftState == nil {
		return nil, time.Time{}
	}
	return p.lastSoftState, p.lastHeartbeat
}

// closeAll closes the peer's links, or only those of the given kinds.
func (p *peer) closeAll(code quic.ApplicationErrorCode, reason string, kinds ...linkKind) {
	p.mu.Lock()
	links := slices.Clone(p.links)
	p.mu.Unlock()
	for _, l := range links {
		if len(kinds) == 0 || slices.Contains(kinds, l.kind) {
			_ = l.conn.CloseWithError(code, reason)
		}
	}
}

// remove stops and disconnects a peer that is no longer a member.
func (p *peer) remove() {
	p.mu.Lock()
	p.removed = true
	p.mu.Unlock()
	p.t.mu.Lock()
	stop := p.stop
	p.t.mu.Unlock()
	if stop != nil {
		stop()
	}
	p.closeAll(codeNotMember, "")
}

// Package limit applies the limits, metrics and logging that ingest protocols share.
//
// A listener calls [Limiter.Admit] for each new connection and [Peer.Open] once it knows the stream
// key. The Limiter bounds unauthenticated connections, slows down key guessing, and enforces the
// publish timeout, the idle timeout and the bit rate cap.
package limit

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"shoal/ingest"
	"shoal/internal/network/listen"
	"shoal/internal/sys/keyed"
)

const (
	// evictAfter is how long a connection may stay unauthenticated before a new connection can
	// replace it. That is about twenty times as long as a real encoder needs on a loaded board.
	evictAfter = time.Second
	// Unauthenticated clients can cause logBurst log lines at once, then one per second.
	logBurst = 20
)

// ErrTooMany is returned by Admit when a connection limit is reached.
var ErrTooMany = errors.New("too many connections")

// Limiter tracks the connections of one protocol. It is safe for concurrent use.
type Limiter struct {
	Metrics *Metrics
	// Mistakes records wrong keys and URLs. It may be replaced before the Limiter is used, to share
	// it between protocols.
	Mistakes *Mistakes

	protocol       string
	cfg            Config
	open           ingest.Open
	log            *slog.Logger
	logRate        *rate.Limiter
	suppressedLogs atomic.Int64
	wrongGuesses   *keyed.Limiter[netip.Prefix] // rate of wrong keys and passphrases, by network

	mu              sync.Mutex
	connectionCount int     // all admitted connections
	pending         []*Peer // unauthenticated connections, oldest first
}

// New returns a Limiter that opens sessions with open. It registers the protocol's metrics on reg,
// which may be nil, so a node can have only one Limiter per protocol name.
func New(protocol string, cfg Config, open ingest.Open, log *slog.Logger, reg prometheus.Registerer) *Limiter {
	return NewWith(protocol, cfg, open, log, reg, Options{})
}

// Options holds the optional dependencies of a Limiter.
type Options struct {
	// Mistakes, if set, records wrong keys and URLs. Several protocols can share it.
	Mistakes *Mistakes
}

// NewWith is like New, with options.
func NewWith(protocol string, cfg Config, open ingest.Open, log *slog.Logger, reg prometheus.Registerer, o Options) *Limiter {
	return &Limiter{
		Metrics: NewMetrics(protocol, reg), Mistakes: cmp.Or(o.Mistakes, new(Mistakes)), protocol: protocol, cfg: cfg, open: open,
		log: log.With("protocol", protocol), logRate: rate.NewLimiter(1, logBurst),
		wrongGuesses: keyed.NewLimiter[netip.Prefix](wrongKeyBurst, wrongKeyInterval, maxThrottledNetworks),
	}
}

// Peer is an admitted connection.
type Peer struct {
	limiter     *Limiter
	remote      netip.AddrPort
	network     netip.Prefix
	admittedAt  time.Time
	disconnect  func()
	deadline    *time.Timer // the publish timeout (time to authenticate); nil after AdmitWithoutTimeout
	releaseOnce sync.Once
}

// Admit registers a new connection, or returns ErrTooMany. The caller must call Release when the
// connection ends.
//
// The Limiter calls the disconnect function if the peer does not authenticate in time, is evicted
// by a newer connection, or stops sending media. The function may be called from any goroutine and
// more than once, and must not block.
func (l *Limiter) Admit(remote netip.AddrPort, disconnect func()) (*Peer, error) {
	p, err := l.AdmitWithoutTimeout(remote, disconnect)
	if err != nil {
		return nil, err
	}
	p.deadline = time.AfterFunc(l.cfg.PublishTimeout, func() {
		if l.removePending(p) {
			p.Refuse("timeout", errors.New("the client did not authenticate in time"))
			disconnect()
		}
	})
	return p, nil
}

// AdmitWithoutTimeout is like Admit, for a listener that enforces the publish timeout itself.
func (l *Limiter) AdmitWithoutTimeout(remote netip.AddrPort, disconnect func()) (*Peer, error) {
	remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
	p := &Peer{
		limiter: l, remote: remote, network: listen.ClientPrefix(remote.Addr(), listen.MachineBits),
		admittedAt: time.Now(), disconnect: disconnect,
	}
	evicted, reason := l.add(p)
	if reason != "" {
		p.Refuse(reason, ErrTooMany)
		return nil, ErrTooMany
	}
	if evicted != nil {
		evicted.Refuse("evicted", ErrTooMany)
		evicted.disconnect()
	}
	l.Metrics.Connections.Inc()
	return p, nil
}

// add registers p as pending, and returns any peer that it evicts. If there is no room for p, it
// returns the reason.
func (l *Limiter) add(p *Peer) (evicted *Peer, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sameNetwork []*Peer
	for _, other := range l.pending {
		if other.network == p.network {
			sameNetwork = append(sameNetwork, other)
		}
	}
	switch {
	case l.connectionCount >= l.cfg.MaxConnections:
		return nil, "too_many"
	case len(sameNetwork) >= l.cfg.MaxPendingPerAddress:
		evicted, reason = sameNetwork[0], "too_many_from_address"
	case len(l.pending) >= l.cfg.MaxPending:
		evicted, reason = l.pending[0], "too_many_pending"
	}
	// At a limit, the oldest pending connection makes room for p. If that connection has not had
	// evictAfter to authenticate yet, p is refused instead.
	if evicted != nil && p.admittedAt.Sub(evicted.admittedAt) < evictAfter {
		return nil, reason
	}
	l.pending = append(slices.DeleteFunc(l.pending, func(other *Peer) bool { return other == evicted }), p)
	l.connectionCount++
	return evicted, ""
}

// removePending removes p from the unauthenticated connections, and reports whether it was among
// them.
func (l *Limiter) removePending(p *Peer) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.pending, p)
	if i >= 0 {
		l.pending = slices.Delete(l.pending, i, i+1)
	}
	return i >= 0
}

// Remote returns the peer's address.
func (p *Peer) Remote() netip.AddrPort { return p.remote }

// Authenticated lifts the publish timeout and the limits on unauthenticated connections. Open calls
// it. A listener calls it for connections that do not publish, such as players.
func (p *Peer) Authenticated() {
	p.limiter.removePending(p)
	if p.deadline != nil {
		p.deadline.Stop()
	}
}

// Release frees the connection's slot. It may be called more than once.
func (p *Peer) Release() {
	p.releaseOnce.Do(func() {
		p.Authenticated() // here, only to stop the timeout and leave the pending list
		l := p.limiter
		l.Metrics.Connections.Dec()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.connectionCount--
	})
}

// Refuse counts and logs a connection that the server rejects. The reason is a metric label, such
// as "malformed". err must not contain the stream key.
func (p *Peer) Refuse(reason string, err error) {
	// Viewers use some of the same ports, so the client's address must not be logged. Network
	// errors contain it.
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	const isEncoder = false
	p.limiter.Mistakes.record(p, reason, isEncoder)
	p.limiter.refuse("connection rejected", reason, "why", err)
}

// RefuseEncoder is like Refuse for a client that cannot be a viewer, such as one that has presented
// a stream key. It logs the address and attrs too.
func (p *Peer) RefuseEncoder(reason string, err error, attrs ...any) {
	const isEncoder = true
	p.limiter.Mistakes.record(p, reason, isEncoder)
	p.limiter.refuse("encoder rejected", reason, append([]any{"why", err, "remote", p.remote}, attrs...)...)
}

func (l *Limiter) refuse(message, reason string, attrs ...any) {
	l.Metrics.Refused.WithLabelValues(reason).Inc()
	l.Warn(message, append([]any{"reason", reason}, attrs...)...)
}

// Warn logs an event that unauthenticated clients can cause, at a limited rate, so that a port scan
// cannot fill the disk. Each line reports how many were suppressed before it.
func (l *Limiter) Warn(message string, attrs ...any) {
	if !l.logRate.Allow() {
		l.suppressedLogs.Add(1)
		return
	}
	if n := l.suppressedLogs.Swap(0); n > 0 {
		attrs = append(attrs, "not_logged", n)
	}
	l.log.Warn(message, attrs...)
}

// AddrPort returns the IP address and port of a TCP or UDP address, or the zero value.
func AddrPort(a net.Addr) netip.AddrPort {
	if a, ok := a.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort()
	}
	return netip.AddrPort{}
}

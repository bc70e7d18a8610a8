package listen

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/bbr"
	"shoal/internal/network/netconn"
	"shoal/internal/sys/obs"
)

const (
	// keepAliveIdle, keepAliveInterval and keepAliveProbes detect a dead peer after 30 to 45 s.
	keepAliveIdle     = 30 * time.Second
	keepAliveInterval = 5 * time.Second
	keepAliveProbes   = 3
	// unackedTimeout is how long sent data may stay unacknowledged. With the kernel's default of
	// about 15 minutes, each lost viewer would hold a full send buffer for that long.
	unackedTimeout = 30 * time.Second
)

// Metrics count the connections of all TCP listeners of a node, by the listener's name.
type Metrics struct {
	open     *prometheus.GaugeVec
	accepted *prometheus.CounterVec
	refused  *prometheus.CounterVec
	evicted  *prometheus.CounterVec
}

// NewMetrics creates the metrics and registers them on reg.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	f := obs.Must(reg)
	return &Metrics{
		open:     f.GaugeVec("shoal_listen_connections", "Open connections.", "listener"),
		accepted: f.CounterVec("shoal_listen_accepted_connections_total", "Accepted connections.", "listener"),
		refused: f.CounterVec("shoal_listen_refused_connections_total",
			"Connections rejected because the connection limit was reached.", "listener"),
		evicted: f.CounterVec("shoal_listen_evicted_connections_total", "Idle connections closed to make room for new ones.", "listener"),
	}
}

// TCP is a listener that limits its number of open connections. Its connections have TCP_NODELAY
// (so that an LL-HLS part is sent as soon as it is written), keep-alive probes, and a limit on how
// long sent bytes may stay unacknowledged. Connections from public addresses use BBR.
type TCP struct {
	inner net.Listener
	pool  pool
	held  chan *conn // connections that Divert has accepted, and keeps for Accept

	filter  atomic.Pointer[func(netip.Addr) bool] // matches the clients to disconnect; set by Refuse
	observe atomic.Pointer[func(*net.TCPConn)]    // called with each accepted connection; set by Observe

	open                       prometheus.Gauge
	accepted, refused, evicted prometheus.Counter
}

// ListenTCP listens on address, "host:port". Port 0 picks a free port, and an empty host means all
// addresses. The limit is the maximum number of open connections, and must be at least 1. Further
// connections are accepted and closed immediately, so that clients do not wait in the kernel's
// backlog.
func ListenTCP(ctx context.Context, name, address string, limit int, m *Metrics) (*TCP, error) {
	if limit < 1 {
		return nil, fmt.Errorf("listen for %s: connection limit must be at least 1, got %d", name, limit)
	}
	lc := net.ListenConfig{
		Control: setSocketOptions,
		KeepAliveConfig: net.KeepAliveConfig{
			Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveProbes,
		},
	}
	inner, err := lc.Listen(ctx, "tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s: another process is using %s; stop it or configure a different address: %w",
			name, address, err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen for %s: %s is a privileged port; use a port above 1023 or grant CAP_NET_BIND_SERVICE: %w",
			name, address, err)
	case err != nil:
		return nil, fmt.Errorf("listen for %s: %w", name, err)
	}
	return &TCP{
		inner: inner, pool: pool{limit: limit, clients: map[netip.Prefix]*client{}}, evicted: m.evicted.WithLabelValues(name),
		open: m.open.WithLabelValues(name), accepted: m.accepted.WithLabelValues(name), refused: m.refused.WithLabelValues(name),
		held: make(chan *conn, maxHeld),
	}, nil
}

// Accept waits for a connection that is within the limit.
func (l *TCP) Accept() (net.Conn, error) {
	if c := l.nextHeld(); c != nil {
		return c, nil
	}
	c, err := l.accept()
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (l *TCP) accept() (*conn, error) {
	for {
		c, err := l.inner.Accept()
		if err != nil {
			return nil, err
		}
		accepted := &conn{TCPConn: c.(*net.TCPConn), listener: l}
		evicted, ok := l.pool.add(accepted, c.RemoteAddr())
		if !ok {
			l.refused.Inc()
			_ = c.Close()
			continue
		}
		if evicted != nil { // an idle connection that has lost its place to the new one
			l.evicted.Inc()
			_ = evicted.Close()
		}
		bbr.EnableIfRemote(c)
		l.accepted.Inc()
		l.open.Inc()
		// Check the filter only after the connection has joined the pool. A concurrent call of
		// Refuse then either finds the connection in the pool, or has already set the filter.
		if l.refuses(accepted) {
			_ = accepted.Close()
			continue
		}
		if observe := l.observe.Load(); observe != nil {
			(*observe)(accepted.TCPConn)
		}
		return accepted, nil
	}
}

// Observe makes the listener call f with each connection that it accepts. f must not block.
func (l *TCP) Observe(f func(*net.TCPConn)) { l.observe.Store(&f) }

// EvictIdle makes the listener close an idle connection to make room for a new connection. This
// happens when the listener is at its limit, or when the connecting client already has perClient
// idle connections. The server must report requests with its connections' AddBusy method. EvictIdle
// must be called before Accept.
func (l *TCP) EvictIdle(perClient int) { l.pool.maxIdlePerClient = perClient }

// SetLimits changes the connection limit and the limit of EvictIdle, also while the listener is in
// use. It closes no connection.
func (l *TCP) SetLimits(limit, idlePerClient int) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.pool.limit, l.pool.maxIdlePerClient = limit, idlePerClient
}

// Close stops listening. Accepted connections stay open.
func (l *TCP) Close() error {
	for c := l.nextHeld(); c != nil; c = l.nextHeld() {
		_ = c.Close()
	}
	return l.inner.Close()
}

// Addr returns the address that the listener is bound to.
func (l *TCP) Addr() net.Addr { return l.inner.Addr() }

// conn notifies its listener when it is closed. It embeds *net.TCPConn to keep sendfile, writev and
// CloseWrite.
type conn struct {
	*net.TCPConn
	once     sync.Once
	listener *TCP

	// Guarded by the pool's mutex.
	owner          *client // nil once the connection has left the pool
	element        *list.Element
	activeRequests int
	lastActive     time.Time
}

var (
	_ netconn.ActivityTracker   = (*conn)(nil)
	_ netconn.HalfCloser        = (*conn)(nil)
	_ netconn.LingerSetter      = (*conn)(nil)
	_ netconn.WriteBufferSetter = (*conn)(nil)
	_ io.ReaderFrom             = (*conn)(nil)
	_ syscall.Conn              = (*conn)(nil)
)

// AddBusy adds to the number of requests in progress. A connection with no request in progress can
// be evicted. A delta of 0 only records activity.
func (c *conn) AddBusy(delta int) { c.listener.pool.addBusy(c, delta) }

// Close closes the connection and frees its slot.
func (c *conn) Close() error {
	err := c.TCPConn.Close()
	c.once.Do(func() {
		c.listener.pool.remove(c)
		c.listener.open.Dec()
	})
	return err
}

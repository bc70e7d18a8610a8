package carrier

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/network/netconn"
	"shoal/internal/sys/retry"
)

const (
	dialStagger        = 50 * time.Millisecond
	defaultClusterPort = "4433"
)

// ErrHandshake means that a node answered, but one side rejected the other's TLS handshake.
var ErrHandshake = errors.New("TLS handshake failed")

// URLs returns where to look for the TCP carrier of a node, given its cluster addresses
// (host:port): on the usual web ports, and on an address's own port unless that is the default.
// Loopback addresses are skipped, because UDP always works there.
func URLs(addresses []string) (urls []string) {
	for _, address := range addresses {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			continue
		}
		ip := net.ParseIP(host)
		isLocal := host == "" || host == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
		if isLocal {
			continue
		}
		add := func(scheme, port string) {
			u := url.URL{Scheme: scheme, Host: net.JoinHostPort(host, port), Path: Path}
			if !slices.Contains(urls, u.String()) {
				urls = append(urls, u.String())
			}
		}
		// Plain HTTP comes first, because it avoids encrypting twice.
		add("ws", "80")
		add("ws", "8080")
		add("wss", "443")
		if !slices.Contains([]string{defaultClusterPort, "80", "8080", "443"}, port) {
			add("ws", port)
			add("wss", port)
		}
	}
	return urls
}

// Dial connects to a node through a WebSocket, for networks that block UDP. It tries all URLs in
// parallel, dialStagger apart, and returns the first connection whose handshake succeeds. The
// server is authenticated only by a TLS handshake inside the WebSocket, which uses config. The
// context applies only to dialing.
func Dial(ctx context.Context, urls []string, config *tls.Config, limits Limits) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	type result struct {
		conn Conn
		err  error
	}
	results := make(chan result)
	for i, u := range urls {
		go func() {
			r := result{err: retry.Sleep(ctx, time.Duration(i)*dialStagger)}
			if r.err == nil {
				r.conn, r.err = dialURL(ctx, u, config, limits)
			}
			results <- r
		}()
	}
	var winner Conn
	// If all attempts fail, report the one that got furthest.
	failure := errors.New("no answer on the web port")
	for range urls {
		switch r := <-results; {
		case r.err != nil:
			failure = furthestFailure(failure, r.err)
		case winner == nil:
			winner = r.conn
			cancel()
		default:
			_ = r.conn.CloseWithError(0, "") // another URL was faster
		}
	}
	if winner == nil {
		return nil, failure
	}
	return winner, nil
}

// furthestFailure returns the error of the attempt that got further: a failed TLS handshake with a
// node, or else a web server that refused the WebSocket. Any other latest error is ignored.
func furthestFailure(previous, latest error) error {
	if errors.Is(latest, ErrHandshake) {
		return latest
	}
	if errors.Is(latest, websocket.ErrBadHandshake) && !errors.Is(previous, ErrHandshake) {
		return latest
	}
	return previous
}

// dialURL opens a WebSocket to u, performs the cluster's own ("inner") TLS handshake inside it, and
// starts multiplexing streams on the result.
func dialURL(ctx context.Context, u string, config *tls.Config, limits Limits) (Conn, error) {
	// The socket is closed when this function returns or ctx ends, unless stopAutoClose is
	// called first.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stopAutoClose func() bool
	raw := &cappedConn{remaining: maxUntrustedBytes}
	dialer := websocket.Dialer{
		WriteBufferSize: maxMessageSize,
		// The outer certificate of a wss URL is not verified: it may come from a private CA or not
		// cover the dialed IP address, and this machine may have no clock. The inner handshake
		// authenticates the server. alpnMarker lets the server recognize that a node is calling.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1", alpnMarker}},
		NetDialContext: func(_ context.Context, network, address string) (_ net.Conn, err error) {
			if raw.Conn, err = new(net.Dialer).DialContext(ctx, network, address); err != nil {
				return nil, err
			}
			stopAutoClose = context.AfterFunc(ctx, func() { _ = raw.Close() })
			return raw, nil
		},
	}
	ws, response, err := dialer.DialContext(ctx, u, nil)
	if err != nil {
		if response != nil {
			err = fmt.Errorf("%s answered with status %d: %w", u, response.StatusCode, err)
		}
		return nil, err
	}
	raw.upgraded = true
	secure := tls.Client(newSocket(ws), config)
	err = secure.Handshake()
	// Check ctx first. Its end closes the socket, which must not count as a rejected handshake.
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	const isClient = true
	c, err := newTCPConn(ctx, secure, ws.RemoteAddr(), limits, isClient)
	if err != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	// Keep the socket open beyond this call. That fails if ctx has already closed it.
	if !stopAutoClose() {
		return nil, ctx.Err()
	}
	return c, nil
}

// cappedConn limits the size of the HTTP response, which the websocket package does not.
type cappedConn struct {
	net.Conn
	remaining int
	upgraded  bool
}

var _ netconn.Wrapper = (*cappedConn)(nil)

func (c *cappedConn) NetConn() net.Conn { return c.Conn }

func (c *cappedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.upgraded {
		c.remaining -= n
		if c.remaining < 0 {
			return 0, errUntrusted
		}
	}
	return n, err
}

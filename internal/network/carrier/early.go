package carrier

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"sync"

	"shoal/internal/network/listen"
	"shoal/internal/network/netconn"
)

// alpnMarker is offered to an HTTPS port but never selected. It lets ServeEarly recognize a node
// before the handshake.
const alpnMarker = "shoal-link"

// ServeEarly passes other nodes' connections to h until ctx ends, and leaves all other clients
// waiting for the listener's real server. A node that has just joined needs this, because it cannot
// start that server until it has copied the cluster's state. The certificate is nil for plain HTTP.
// For HTTPS, any certificate will do.
func ServeEarly(ctx context.Context, l *listen.TCP, cert *tls.Certificate, h http.Handler) {
	server := &http.Server{Handler: h, ReadTimeout: handshakeTimeout, MaxHeaderBytes: 8 << 10, ErrorLog: log.New(io.Discard, "", 0)}
	server.SetKeepAlivesEnabled(false)
	defer server.Close()
	l.Divert(ctx, func(c net.Conn, first []byte) bool {
		tracked := c.(netconn.ActivityTracker)
		// On an HTTPS port, another node shows itself by alpnMarker in its TLS ClientHello. On a
		// plain port, it does so by requesting Path.
		if cert != nil && bytes.Contains(first, []byte(alpnMarker)) {
			c = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{*cert}})
		} else if cert != nil || !bytes.HasPrefix(first, []byte("GET "+Path+" ")) {
			return false
		}
		tracked.AddBusy(1)                         // the listener must not evict it as idle
		_ = server.Serve(&singleListener{conn: c}) // returns at once
		return true
	})
}

// singleListener returns one connection and then fails.
type singleListener struct {
	conn net.Conn
	once sync.Once
}

func (l *singleListener) Accept() (c net.Conn, err error) {
	err = net.ErrClosed
	l.once.Do(func() { c, err = l.conn, nil })
	return c, err
}

func (l *singleListener) Close() error   { return nil }
func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }

// Package webtransport accepts WebTransport sessions on a UDP socket and hands them to relay/moq.
//
// It does not share the cluster's socket: WebTransport needs QUIC options that must be chosen
// before the handshake reveals the protocol, and viewers should not need access to that port.
package webtransport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	wt "github.com/quic-go/webtransport-go"
	"golang.org/x/time/rate"

	"shoal/internal/network/listen"
	"shoal/relay/moq"
)

// HashPattern is the route that serves the certificate's hash. A moq-lite client requests it when
// the client is given an http URL.
const HashPattern = "GET /certificate.sha256"

const (
	// sessionTimeout is how long a connection may stay open without starting a session.
	sessionTimeout = 10 * time.Second
	// closeTimeout lets the reason for closing a session arrive before its connection is closed.
	closeTimeout = time.Second
	// unverifiedRate is how many handshakes per second may start without address validation.
	// Further clients must first prove their address with a QUIC Retry, which costs a round trip.
	unverifiedRate = 4
)

// Options holds the dependencies of a Server.
type Options struct {
	Conn     *net.UDPConn
	Sessions *moq.Server
	// Places is the limiter for QUIC connections, including those still in their handshake.
	Places *listen.ConnLimiter
	// TLS, if set, supplies publicly trusted certificates through its GetCertificate.
	TLS *tls.Config
}

// Server is a node's WebTransport listener.
type Server struct {
	opts         Options
	certificates certificates
}

// New returns a server. Nothing is read from the socket before Run.
func New(o Options) *Server { return &Server{opts: o, certificates: certificates{trusted: o.TLS}} }

// Origin returns this server's origin (scheme, host and port) for the client of an HTTP request.
func (s *Server) Origin(r *http.Request) string {
	port := s.opts.Conn.LocalAddr().(*net.UDPAddr).Port
	return "https://" + net.JoinHostPort(hostname(r), strconv.Itoa(port))
}

// Hash returns the certificate hash that the client of an HTTP request must pin, as a hexadecimal
// SHA-256. It returns "" if the client will get a publicly trusted certificate.
func (s *Server) Hash(r *http.Request) string { return s.certificates.hash(hostname(r)) }

func hostname(r *http.Request) string { return (&url.URL{Host: r.Host}).Hostname() }

// ServeHash handles HashPattern.
func (s *Server) ServeHash(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cache-Control", "no-store")
	if hash := s.Hash(r); hash != "" {
		_, _ = io.WriteString(w, hash)
	} else {
		http.Error(w, "this host uses its HTTPS certificate; connect with an https URL", http.StatusNotFound)
	}
}

// Run serves connections until ctx ends, then closes them and returns nil.
func (s *Server) Run(ctx context.Context) error {
	unverified := rate.NewLimiter(unverifiedRate, unverifiedRate)
	transport := &quic.Transport{
		Conn: s.opts.Conn, ConnContext: s.admit,
		VerifySourceAddress: func(net.Addr) bool { return !unverified.Allow() },
	}
	defer transport.Close()
	const window = 64 << 10 // viewers send only small requests
	listener, err := transport.Listen(
		&tls.Config{GetCertificate: s.certificates.get, NextProtos: []string{http3.NextProtoH3}},
		&quic.Config{
			InitialPacketSize: listen.QUICPacketSize,
			EnableDatagrams:   true, EnableStreamResetPartialDelivery: true, RequireStreamCreditRelease: true,
			MaxIdleTimeout: 15 * time.Second, KeepAlivePeriod: 5 * time.Second,
			MaxIncomingStreams: 32, MaxIncomingUniStreams: 16,
			InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
		})
	if err != nil {
		return fmt.Errorf("listen for WebTransport: %w", err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	for {
		conn, err := listener.Accept(ctx)
		switch {
		case err == nil:
			running.Go(func() { s.serve(ctx, conn) })
		case ctx.Err() != nil:
			return nil
		default:
			return fmt.Errorf("accept WebTransport connection: %w", err)
		}
	}
}

func (s *Server) admit(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	release, ok := s.opts.Places.Take(client.RemoteAddr)
	if !ok {
		return nil, errors.New("too many connections")
	}
	context.AfterFunc(ctx, release)
	return ctx, nil
}

// serve runs one connection, which lives only as long as its session.
func (s *Server) serve(ctx context.Context, conn *quic.Conn) {
	disconnect := func() { _ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") }
	defer disconnect()
	defer context.AfterFunc(ctx, disconnect)()
	expiry := time.AfterFunc(sessionTimeout, disconnect)
	defer expiry.Stop()

	server := &wt.Server{
		H3: &http3.Server{MaxHeaderBytes: 8 << 10}, ApplicationProtocols: moq.Protocols(),
		CheckOrigin: func(*http.Request) bool { return true }, // access needs a token, not a cookie
	}
	server.H3.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.opts.Sessions.Accept(w, r, moq.WebTransport, func() (moq.Conn, error) {
			if err := checkProtocols(r); err != nil {
				return nil, err
			}
			upgraded, err := server.Upgrade(w, r)
			if err != nil {
				return nil, err
			}
			expiry.Stop()
			return session{
				wt:       upgraded,
				quic:     conn,
				protocol: upgraded.SessionState().ApplicationProtocol,
				expiry:   expiry,
			}, nil
		})
	})
	_ = server.ServeQUICConn(conn) // fails only if the client has already left
}

// checkProtocols returns moq.ErrVersion if the client offers no supported subprotocol. It runs
// before the upgrade, so that the client can still fall back to WebSocket. Firefox cannot offer
// subprotocols, so the query may name one instead. checkProtocols then copies that name into the
// request's header, where the upgrade reads it.
func checkProtocols(r *http.Request) error {
	const header = "WT-Available-Protocols"
	if r.Header.Get(header) == "" {
		r.Header.Set(header, strconv.Quote(r.URL.Query().Get("protocol")))
	}
	for _, protocol := range moq.Protocols() {
		if strings.Contains(r.Header.Get(header), strconv.Quote(protocol)) {
			return nil
		}
	}
	return moq.ErrVersion
}

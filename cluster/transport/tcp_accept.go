package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/netip"
	"slices"

	"shoal/internal/network/carrier"
	"shoal/internal/network/forwarded"
	"shoal/internal/network/listen"
)

// The TCP carrier is the fallback for networks on which QUIC is blocked or too slow. It carries the
// same streams through the node's web port; see package carrier.

// Limits of the TCP carrier.
const (
	maxHandshakesPerAddr = 16
	maxHandshakes        = 256
	// liveWindow is the receive window in bytes for live streams. It is large enough for the media
	// that has piled up when a stream resumes after a switch from QUIC to TCP.
	liveWindow = 1 << 20
)

// tcpLimits returns the limits of a TCP connection with the given protocol.
func tcpLimits(alpn string) carrier.Limits {
	switch {
	case alpn == kindLive.alpn():
		return carrier.Limits{Streams: maxStreams, Window: liveWindow}
	case slices.Contains(memberALPNs, alpn):
		return carrier.Limits{Streams: maxStreams}
	}
	// Allow other clients twice as many streams as over QUIC. QUIC delays a stream above the limit,
	// but yamux, which multiplexes the TCP connection, resets it.
	return carrier.Limits{Streams: 2 * maxGuestStreams}
}

// ServeHTTP accepts connections of the TCP carrier. It must be mounted at carrier.Path. A
// connection outlives its request, and ends with Run at the latest.
func (t *Transport) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !withinScope(listen.HostOf(t.opts.Conn.LocalAddr()), r) {
		http.NotFound(w, r)
		return
	}
	ctx, running := t.beginTask()
	if !running {
		http.Error(w, "the cluster transport is not running", http.StatusServiceUnavailable)
		return
	}
	defer t.wg.Done()
	if from := carrier.ClientAddr(r); !t.isMemberAddr(from) {
		release, ok := t.handshakeSlots.Take(from)
		if !ok {
			t.metrics.refused.WithLabelValues("busy").Inc()
			http.Error(w, errBusy.Error(), http.StatusTooManyRequests)
			return
		}
		defer release()
	}
	conn, err := carrier.Accept(ctx, w, r, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: t.tcpTLS}, tcpLimits)
	if err != nil {
		return // routine: a dialer abandons all but one of its attempts
	}
	t.wg.Go(func() { t.serveTCP(ctx, conn) })
}

// sharedAddressSpace (RFC 6598) is used by VPNs such as Tailscale.
var sharedAddressSpace = netip.MustParsePrefix("100.64.0.0/10")

func isInternal(a netip.Addr) bool {
	return a.IsLoopback() || a.IsPrivate() || a.IsLinkLocalUnicast() || sharedAddressSpace.Contains(a)
}

// withinScope reports whether a request to the web port may reach the cluster transport, whose UDP
// socket is bound to the given address. An operator who binds that socket to a private or loopback
// address wants to keep the Internet out. The client, and every address in the forwarding headers,
// must then be private or loopback too. For a loopback socket, all must be loopback. The headers can
// only deny access, so it does not matter if they are forged.
func withinScope(bound netip.Addr, r *http.Request) bool {
	if !isInternal(bound) {
		return true
	}
	client := listen.HostOf(carrier.ClientAddr(r))
	for _, a := range slices.AppendSeq([]netip.Addr{client}, forwarded.Hops(r.Header)) {
		if !isInternal(a) || bound.IsLoopback() && !a.IsLoopback() {
			return false
		}
	}
	return true
}

// beginTask returns Run's context and whether Run is running. If so, the caller must call
// t.wg.Done.
func (t *Transport) beginTask() (context.Context, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx == nil || t.ctx.Err() != nil {
		return nil, false
	}
	t.wg.Add(1)
	return t.ctx, true
}

// tcpTLS chooses the configuration for the handshake inside a TCP connection.
func (t *Transport) tcpTLS(h *tls.ClientHelloInfo) (*tls.Config, error) {
	if len(h.SupportedProtos) != 1 {
		return nil, errors.New("expected one ALPN protocol")
	}
	if p, ok := t.tcpGuests.Load(h.SupportedProtos[0]); ok {
		return p.(tcpGuestProtocol).config(h)
	}
	return t.clusterTLS(h)
}

// serveTCP serves an accepted TCP connection until it ends. A guest protocol is one for clients
// outside the cluster, whose connections count against a limit.
func (t *Transport) serveTCP(ctx context.Context, conn carrier.Conn) {
	closeConn := func() { _ = conn.CloseWithError(codeBye, "") }
	defer closeConn()
	defer context.AfterFunc(ctx, closeConn)()
	protocol, isGuestProtocol := t.tcpGuests.Load(conn.ConnectionState().TLS.NegotiatedProtocol)
	if !isGuestProtocol {
		t.serveCluster(ctx, conn)
		return
	}
	release, ok := t.guestSlots.Take(conn.RemoteAddr())
	if !ok {
		t.metrics.refused.WithLabelValues("busy").Inc()
		return
	}
	defer release()
	protocol.(tcpGuestProtocol).serve(conn)
}

package app

import (
	"context"
	"net"
	"net/http"
	"strconv"

	"shoal/federation/rest/shape"
	"shoal/internal/media"
	"shoal/relay/moq"
	"shoal/relay/webtransport"
	"shoal/segmenter/cmaf"
)

// spareQUICConnections is room for WebTransport connections that are opening or closing.
const spareQUICConnections = 64

// listenMoQ pushes live streams over WebSocket and, if configured, WebTransport.
func listenMoQ(ctx context.Context, n *Node) (func() error, error) {
	if n.cfg.MoQ.MaxConnections == 0 {
		return nil, nil
	}
	udp, err := n.listenWebTransport(ctx)
	if err != nil {
		return nil, err
	}
	return func() error {
		n.moq = moq.New(moq.Options{Config: n.cfg.MoQ, Source: &n.source, InitSegment: cmaf.Init, Log: n.log, Metrics: n.metrics})
		n.mux.Handle(moq.Prefix, n.moq)
		if udp != nil {
			n.attachWebTransport(udp)
		}
		n.serve(onStop("moq", n.moq.Close))
		return nil
	}, nil
}

// listenWebTransport returns nil if WebTransport is off. For port 0 it prefers the HTTP port's
// number, because other moq-lite players take one URL for both.
func (n *Node) listenWebTransport(ctx context.Context) (*net.UDPConn, error) {
	if n.cfg.WebTransport == "" {
		return nil, nil
	}
	if host, port, _ := net.SplitHostPort(n.cfg.WebTransport); port == "0" {
		if udp, err := n.listenUDP(ctx, "webtransport", net.JoinHostPort(host, strconv.Itoa(int(n.port("http"))))); err == nil {
			return udp, nil
		}
	}
	return n.listenUDP(ctx, "webtransport", n.cfg.WebTransport)
}

func (n *Node) attachWebTransport(udp *net.UDPConn) {
	limit := n.cfg.MoQ.MaxConnections + spareQUICConnections
	o := webtransport.Options{Conn: udp, Sessions: n.moq, Places: n.listenMetrics.Places("webtransport", limit, limit)}
	if !n.cfg.TLS.LocalCA { // Chromium's QUIC accepts only public certificate authorities
		o.TLS = n.tls
	}
	n.webtransport = webtransport.New(o)
	n.mux.Handle(webtransport.HashPattern, http.HandlerFunc(n.webtransport.ServeHash))
	n.serve(untilCanceled("webtransport", n.webtransport.Run))
}

// webTransportOrigin returns "" if WebTransport is off.
func (n *Node) webTransportOrigin(r *http.Request) string {
	if n.webtransport == nil {
		return ""
	}
	return n.webtransport.Origin(r)
}

// moqEndpoint implements rest.Options.MoQ.
func (n *Node) moqEndpoint(r *http.Request, id media.LiveID, query string) *shape.MoQ {
	if n.moq == nil || n.moq.Full() {
		return nil
	}
	e := &shape.MoQ{URL: moq.Prefix + string(id) + query}
	if n.webtransport != nil {
		e.WebTransportURL, e.CertificateHash = n.webtransport.Origin(r)+e.URL, n.webtransport.Hash(r)
	}
	return e
}

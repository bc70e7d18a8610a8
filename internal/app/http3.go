package app

import (
	"context"
	"crypto/tls"

	"shoal/cluster/transport"
	"shoal/internal/network/httpd"
)

// http3 accepts HTTP/3 connections on the cluster's socket or, on a standalone node, on its own.
type http3 struct {
	*httpd.HTTP3Acceptor
	network *transport.Transport // nil if the cluster's socket is shared
}

// newHTTP3 returns nil if HTTP/3 is disabled. It opens a socket unless it can share the cluster's.
func newHTTP3(ctx context.Context, n *Node) (*http3, error) {
	if !n.cfg.HTTP3 {
		return nil, nil
	}
	h := &http3{HTTP3Acceptor: httpd.NewHTTP3Acceptor(n.cfg.Listen.MaxConnections, n.listenMetrics)}
	if n.cfg.Cluster.Listen != "" {
		n.shareSocket = h.offer
		return h, nil
	}
	udp, err := n.listenUDP(ctx, "http3", n.cfg.HTTPS)
	if err != nil {
		return nil, err
	}
	o := transport.Options{ID: "alone", Conn: udp, Credentials: transport.NoCredentials{}, Metrics: n.metrics}
	h.offer(&o)
	h.network, err = transport.New(o)
	return h, err
}

// attach runs the dedicated socket, or records the address of the shared one.
func (h *http3) attach(n *Node) {
	if h.network == nil {
		n.addrs["http3"] = n.agent.Addr()
		return
	}
	n.serve(untilCanceled("http3 socket", h.network.Run))
}

// offer configures a transport to accept HTTP/3 clients.
func (h *http3) offer(o *transport.Options) {
	o.Public, o.ServePublic = &tls.Config{GetConfigForClient: h.ConfigForClient}, h.Serve
}

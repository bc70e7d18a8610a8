package app

import (
	"context"
	"crypto/tls"
	"net"

	"shoal/federation/rest"
	"shoal/ingest/rtmp"
	"shoal/internal/network/listen"
)

// listenRTMP is the protocol function for RTMP and, if configured, RTMPS.
func listenRTMP(ctx context.Context, n *core) (attachFunc, error) {
	// The RTMP server counts and limits connections itself, by address and by state.
	listener, err := n.listenTCP(ctx, "rtmp", n.cfg.RTMP, 2*n.cfg.Ingest.MaxConnections)
	if err != nil {
		return nil, err
	}
	var secure *listen.TCP
	if n.cfg.RTMPS != "" {
		if secure, err = n.listenTCP(ctx, "rtmps", n.cfg.RTMPS, 2*n.cfg.Ingest.MaxConnections); err != nil {
			return nil, err
		}
	}
	return func(n *site) error {
		server := rtmp.NewWith(n.cfg.Ingest, n.publish, n.log, n.metrics, rtmp.Options{Converter: n.converter, Mistakes: &n.mistakes})
		n.serve(actor{"rtmp", func() error { return server.Serve(listener) }, server.Shutdown})
		if secure != nil {
			n.advertise("rtmps", "rtmps", rest.Field{Name: "server", Value: "rtmps://{addr}/live"}, rest.Field{Name: "key", Value: "{key}"})
			tlsConfig := n.tls.Clone()
			// Clear the ALPN list of HTTPS, which would reject clients that offer other protocols.
			tlsConfig.NextProtos = nil
			n.serve(actor{"rtmps", func() error { return server.Serve(tls.NewListener(secure, tlsConfig)) }, server.Shutdown})
		}
		return nil
	}, nil
}

// rtmpAddresses returns the host:port addresses at which encoders can reach this node.
func (n *core) rtmpAddresses() []string {
	if n.cfg.Cluster.RTMP != "" {
		return []string{n.cfg.Cluster.RTMP}
	}
	addr := n.Addr("rtmp").(*net.TCPAddr)
	return listen.ReachableAddrs(addr.IP, addr.Port)
}

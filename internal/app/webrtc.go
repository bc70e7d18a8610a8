package app

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"

	"shoal/internal/network/webrtc"
)

// maxICETCPConnections allows for clients that try several of the node's addresses at once.
const maxICETCPConnections = 1024

// listenWebRTC opens the same port for UDP and TCP, and sets n.webrtc.
func listenWebRTC(ctx context.Context, n *Node) (func() error, error) {
	if n.cfg.WebRTC == "" {
		return nil, nil
	}
	host, _, _ := net.SplitHostPort(n.cfg.WebRTC)
	for attempt := 1; ; attempt++ {
		udp, err := n.listenUDP(ctx, "webrtc", n.cfg.WebRTC)
		if err != nil {
			return nil, err
		}
		_, port, _ := net.SplitHostPort(udp.LocalAddr().String())
		tcp, err := n.listenTCP(ctx, "webrtc", net.JoinHostPort(host, port), maxICETCPConnections)
		if errors.Is(err, syscall.EADDRINUSE) && strings.HasSuffix(n.cfg.WebRTC, ":0") && attempt < 10 {
			_ = udp.Close() // the kernel chose a port that is free only for UDP
			continue
		}
		if err != nil {
			return nil, err
		}
		n.webrtc = webrtc.New(udp, tcp, n.cfg.ICE, n.metrics)
		n.onClose(func() { _ = n.webrtc.Close() })
		return nil, nil
	}
}

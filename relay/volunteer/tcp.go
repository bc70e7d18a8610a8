package volunteer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
	"shoal/relay/volunteer/link"
)

// quicRetryTimeout limits the second attempt over QUIC, after a node has answered over TCP.
const quicRetryTimeout = 2 * time.Second

// dial connects to a node over QUIC or, if UDP is blocked, through the node's web port.
func (r *Relay) dial(ctx context.Context, config *tls.Config, target link.Peer) (link.Conn, error) {
	conn, udpErr := link.Dial(ctx, r.transport, config, target.ID, target.Addresses)
	urls := r.opts.WebURLs(target.Addresses)
	if udpErr == nil || errors.Is(udpErr, link.ErrKeyMismatch) || len(urls) == 0 {
		return conn, udpErr
	}
	tcp, err := dialTCP(ctx, config, link.ALPN, target.ID, urls)
	if err != nil {
		return conn, fmt.Errorf("%w; over TCP: %w", udpErr, err)
	}
	// TCP works, but try QUIC once more: it may have failed only because the node was still starting,
	// and only a relay on QUIC can take part in the tree of relays.
	ctx, cancel := context.WithTimeout(ctx, quicRetryTimeout)
	defer cancel()
	if conn, err = link.Dial(ctx, r.transport, config, target.ID, target.Addresses); err != nil {
		return tcp, nil
	}
	tcp.Close(link.CodeNoError, "")
	return conn, nil
}

func dialTCP(ctx context.Context, config *tls.Config, alpn, node string, urls []string) (link.Conn, error) {
	config = config.Clone()
	config.ServerName, config.NextProtos = node, []string{alpn}
	conn, err := carrier.Dial(ctx, urls, config, carrier.Limits{Streams: 2 * link.MaxSwarms, Window: 1 << 20})
	if err != nil {
		return link.Conn{}, err
	}
	carrier.Trust(conn) // config has checked the cluster's key
	return link.Conn{TCP: conn}, nil
}

// maintainMedia keeps a TCP connection for media open beside the QUIC connection to a node, until
// the QUIC connection ends. known lists the cluster's nodes, and supplies the addresses of n.
func (r *Relay) maintainMedia(n *node, config *tls.Config, known []link.Peer) {
	entriesOfNode := slices.DeleteFunc(slices.Clone(known), func(p link.Peer) bool { return p.ID != n.id })
	urls, ctx := r.opts.WebURLs(r.allAddresses(entriesOfNode)), n.conn.Context()
	for backoff := (retry.Backoff{Min: minRetryDelay, Max: otherNodesDelay}); len(urls) > 0 && ctx.Err() == nil; _ = backoff.Wait(ctx) {
		conn, err := dialTCP(ctx, config, link.MediaALPN, n.id, urls)
		if err != nil {
			r.opts.Log.Debug("failed to connect to the node's web port", "node", n.id, "error", err)
			continue
		}
		r.opts.Log.Info("packet loss limits QUIC; receiving media over TCP", "node", n.id)
		backoff.Reset()
		n.media.Store(&conn)
		select {
		case <-ctx.Done():
		case <-conn.Context().Done():
		}
		n.media.Store(nil)
		conn.Close(link.CodeNoError, "")
	}
}

// openMedia opens a stream for a request of package peer.
func (n *node) openMedia(ctx context.Context) (net.Conn, error) {
	if conn := n.media.Load(); conn != nil {
		return conn.Open(ctx)
	}
	stream, err := n.conn.Open(ctx)
	if err != nil {
		return nil, err
	}
	return sharedStream{Conn: stream, node: n}, nil
}

// sharedStream is a stream for media on the node's main connection (node.conn), which it shares
// with the control messages. It is used while there is no TCP connection for media.
type sharedStream struct {
	net.Conn
	node *node
}

var _ carrier.Supersedable = sharedStream{}

// Superseded tells package peer to reopen the stream once there is a connection for media.
func (s sharedStream) Superseded() bool { return s.node.media.Load() != nil }

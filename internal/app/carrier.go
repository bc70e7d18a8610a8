package app

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"shoal/cluster/ca"
	"shoal/cluster/transport"
	"shoal/firmware/update/rollout"
	"shoal/ingest/ladder"
	"shoal/internal/admin/streammon"
	"shoal/internal/network/carrier"
	"shoal/internal/network/forward"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/uploads"
	"shoal/relay/edge"
	"shoal/relay/peer"
)

// configureTransport adds HTTP/3 to the cluster's transport, and names the services that send much
// data. Over TCP, any other service shares its connection with the heartbeats.
func (n *sockets) configureTransport(o *transport.Options) {
	n.http.offerHTTP3(o)
	o.LiveServices = []string{peer.Service, ladder.Service, streammon.TestService}
	o.BulkServices = []string{replica.Service, uploads.Service, forward.Service, edge.Service, rollout.PeerService}
}

// carrierHandler accepts the TCP connections that other nodes and relays make through the web ports
// (see package carrier). A standalone node answers 404.
func (n *database) carrierHandler() http.Handler {
	if n.agent.Standalone() {
		return http.NotFoundHandler()
	}
	return n.agent.Transport()
}

// serveCarrierEarly lets other nodes connect through the web ports while this node waits for the
// cluster's state. The caller must call stop before the HTTP server starts.
func (n *database) serveCarrierEarly(ctx context.Context) (stop func(), err error) {
	// A node that is alone, and has not just joined a cluster, expects no connections.
	if !n.agent.Joined() && !n.agent.Several() {
		return func() {}, nil
	}
	cert, err := ca.Anonymous() // the real certificate may be in the state
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { carrier.ServeEarly(ctx, n.http.plain, nil, n.carrierHandler()) })
	if secure := n.http.secure.Get(); secure != nil {
		serving.Go(func() { carrier.ServeEarly(ctx, secure, cert, n.carrierHandler()) })
	}
	return func() {
		cancel()
		serving.Wait()
	}, nil
}

// classifyReplays gives forwarded requests for recorded media the lowest priority on the uplink.
func classifyReplays(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/static/") || strings.HasPrefix(r.URL.Path, "/download/") {
			// Classify fails while the node uses its spare Internet line. That line may be metered,
			// so replays are not sent over it.
			if err := uplink.Classify(forward.Conn(r), uplink.Replay); err != nil {
				w.Header().Set("Retry-After", "60")
				http.Error(w, "This recording has not been uploaded to the server yet.", http.StatusServiceUnavailable)
				return
			}
		}
		h.ServeHTTP(w, r)
	})
}

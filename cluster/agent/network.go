package agent

import (
	"context"
	"net"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"shoal/cluster"
	"shoal/cluster/join"
	"shoal/cluster/transport"
	"shoal/internal/network/listen"
)

// renewalService is the node-to-node service that renews certificates.
const renewalService = "renew"

// listen opens the socket and prepares the transport. The transport's callbacks do not run until
// the connect method has started it.
func (a *Agent) listen(ctx context.Context) error {
	id, generation, err := cluster.Identity(a.opts.Data)
	if err != nil {
		return err
	}
	if a.creds, err = join.Open(filepath.Join(a.opts.Data, "cluster")); err != nil {
		return err
	}
	if a.udp, err = listen.ListenUDP(ctx, "other nodes", a.opts.Listen); err != nil {
		return err
	}
	opts := transport.Options{
		ID: id, Conn: a.udp, Credentials: a.creds, Log: a.log, Metrics: a.opts.Metrics,
		// The generation is a number that increases with each restore from a backup and each forced
		// promotion, so that nodes from before that event can be rejected. The transport is created
		// before the Raft node. Until that node is open, use the generation stored on the disk.
		Generation: func() uint64 {
			if a.node != nil {
				return a.node.Generation()
			}
			return generation
		},
		Behind:  a.logLeftBehind,
		Refused: a.handleRefusal,
		Join:    func(c transport.JoinConn) { a.server.Serve(c) },
		Pair:    a.servePairing, PairCertificate: a.pairingCertificate,
	}
	opts.JoinAddress = a.Credentials().JoinAddress
	if a.opts.ShareSocket != nil {
		a.opts.ShareSocket(&opts)
	}
	a.network, err = transport.New(opts)
	return err
}

// connect starts the transport, which runs until Close. The transport must start before Run is
// called, because a starting node has to find the leader before it can create its other components.
func (a *Agent) connect() {
	a.creds.UseClusterTime(a.node.Now)
	a.server = join.NewServer(a.members, a.creds, a.node.Generation, a.log)
	a.network.Handle(renewalService, a.server.ServeRenewal)
	a.network.Handle(rotationService, a.serveRotation)
	ctx, cancel := context.WithCancel(context.Background())
	a.updatePeers(ctx)
	if hasState := a.node.Index() > 0; hasState {
		// Complete an interrupted replacement of the cluster's CA before accepting connections. The
		// error is ignored, because trackMembers tries again.
		_ = a.switchToCurrentCA(ctx)
	}
	done := make(chan error, 1)
	go func() { done <- a.network.Run(ctx) }()
	var discovery sync.WaitGroup
	discovery.Go(func() { a.runDiscovery(ctx) })
	a.stopNetwork = sync.OnceValue(func() error {
		cancel()
		discovery.Wait()
		return <-done
	})
}

// logLeftBehind logs that the other nodes have formed a newer cluster generation without this node.
// It logs once per generation.
func (a *Agent) logLeftBehind(generation uint64) {
	if a.newerGeneration.Swap(generation) == generation {
		return
	}
	a.log.Error("the cluster was restored or a standby was promoted while this node was offline; join it again", "generation", generation)
}

// renew requests a new certificate from another node. If no other node is reachable, this node
// signs the certificate itself.
func (a *Agent) renew(ctx context.Context) error {
	for _, p := range a.network.Status() {
		if !p.Alive {
			continue
		}
		c, err := a.network.Open(ctx, p.ID, renewalService)
		if err != nil {
			continue
		}
		err = a.creds.Renew(ctx, c)
		_ = c.Close()
		return err
	}
	return a.server.RenewSelf(ctx, a.id)
}

// links returns the status of each peer connection, by node ID.
func (a *Agent) links() map[string]transport.PeerStatus {
	all := map[string]transport.PeerStatus{}
	for _, s := range a.network.Status() {
		all[s.ID] = s
	}
	return all
}

// Addr returns the address of the cluster's socket, or nil on a standalone node.
func (a *Agent) Addr() *net.UDPAddr {
	if a.Standalone() {
		return nil
	}
	return a.udp.LocalAddr().(*net.UDPAddr)
}

// Transport returns the node-to-node transport, or nil on a standalone node.
func (a *Agent) Transport() *transport.Transport { return a.network }

// Open opens a stream to a service of another node.
func (a *Agent) Open(ctx context.Context, node, service string) (net.Conn, error) {
	if a.Standalone() {
		return nil, ErrStandalone
	}
	return a.network.Open(ctx, node, service)
}

// Handle registers a service for other nodes. The handler must close the stream.
func (a *Agent) Handle(service string, handler func(node string, c net.Conn)) {
	if !a.Standalone() {
		a.network.Handle(service, handler)
	}
}

// Alive reports whether node is this node or a connected peer.
func (a *Agent) Alive(node string) bool {
	return node == a.id || !a.Standalone() && a.network.Alive(node)
}

// raftLink implements cluster.Link.
type raftLink struct {
	*Agent
	layer *transport.Layer
}

func (l raftLink) RaftLayer() raft.StreamLayer { return l.layer }
func (l raftLink) Sever()                      { l.layer.Sever() }
func (l raftLink) Restore()                    { l.layer.Restore() }

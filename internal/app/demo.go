package app

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
)

// DemoPrefix is the path under which a node serves Demo.Handler.
const DemoPrefix = "/demo/api/"

// Demo makes a node part of "shoal demo". It serves the tour, its network settings are
// locked, and its viewers share with each other only if they choose to.
type Demo struct {
	// Encoder is the stream whose key the tour shows to a visitor who has logged in.
	Encoder rest.Encoder
	Handler http.Handler
	// Loops are the streams that the demo itself sends.
	Loops []media.LiveID
	// SkipDoctor is set on all nodes but one, because they would report the same computer's faults.
	SkipDoctor bool
}

// optInMesh offers P2P sharing without making it the default, because it adds latency.
type optInMesh struct{ rest.Mesh }

// Offer implements rest.Mesh.
func (m optInMesh) Offer(r *http.Request, id media.LiveID) (path string, preferred bool) {
	path, _ = m.Mesh.Offer(r, id)
	return path, false
}

// LogInRoot starts a session of the user root.
func (n *Node) LogInRoot(ctx context.Context, password string) (auth.TokenPair, error) {
	return n.auth.LogIn(ctx, "root", password, netip.IPv6Loopback())
}

// CreateNamedStreams creates streams at /w/NAME. Unlike those of a configuration file, they can be
// edited in the studio.
func (n *Node) CreateNamedStreams(ctx context.Context, streams ...catalog.Declared) error {
	// Only a configured stream gets a name, so declare the streams for a node "demo" that does not
	// exist. startup.Provision then turns them into ordinary streams, because their node is not a
	// member.
	if err := n.catalog.Provision(ctx, "demo", streams); err != nil {
		return err
	}
	return n.startup.Provision(ctx)
}

// IsLeader reports whether the node leads its cluster.
func (n *Node) IsLeader() bool {
	status := n.cluster.Status()
	return status.Leader == status.ID
}

// KeepPorts makes the next node in the same data directory reopen this node's ports.
func (n *Node) KeepPorts() { n.savePorts() }

// OwnStatus returns the node's ID, and the status that it reports to the other nodes.
func (n *Node) OwnStatus() (id string, status *nodes.SoftState) {
	return n.agent.ID(), n.statusBoard.Local()
}

// ServeListener serves HTTP on one more listener, until it is closed or the node stops.
func (n *Node) ServeListener(l net.Listener) error { return n.httpServer.Serve(l) }

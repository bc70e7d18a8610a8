// Package agent manages a node's membership of a cluster. It opens the replicated state and the
// node-to-node transport, renews certificates, and implements join, promote, drain and remove.
//
// # Terms
//
// A node with clustering disabled (a standalone node) has an agent too, with no socket and no
// peers. A media node serves encoders and viewers, and a witness only votes. A draining node
// accepts no new streams. An instance is the service that users see, whether one node or a cluster
// runs it.
package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/cluster"
	"shoal/cluster/autopilot"
	"shoal/cluster/discover"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/sys/damage"
)

// ErrStandalone is returned by operations that need other nodes when clustering is disabled.
var ErrStandalone = errors.New("clustering is disabled on this node: set cluster.listen and restart it")

// Options configures an Agent.
type Options struct {
	Data   string // data directory; it must exist, and the caller must hold its lock
	Listen string // UDP host:port for other nodes; "" disables clustering
	Timing cluster.Timing
	// Registry holds the commands and schemas of the replicated state, and the program's version.
	Registry *state.Registry
	// HoldVersions, if set, reports whether migrations of the replicated state must be postponed.
	// See cluster.Config.HoldVersions.
	HoldVersions func() bool
	// Now, if set, replaces the system clock. See cluster.Config.Now.
	Now func() time.Time

	Name string // display name; "" for the host name
	Site string // name of the node's local network
	URL  string // where viewers reach this node
	// Advertise lists the addresses at which other nodes can reach this node. It defaults to the
	// socket's addresses.
	Advertise []string
	// RTMP, if set, returns the addresses at which encoders can currently reach this node.
	RTMP func() []string

	// ShareSocket, if set, can add public QUIC protocols such as HTTP/3 to the cluster's socket.
	ShareSocket func(*transport.Options)

	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Agent manages one node's membership of a cluster. It is safe for concurrent use.
type Agent struct {
	// promoted is true if this start completes a forced promotion, in which a node makes itself
	// the only voter without a quorum.
	promoted        bool
	lostVoter       string // the node that the promotion replaced; see TakeOver
	opts            Options
	log             *slog.Logger
	id              string
	node            *cluster.Node
	members         *members.Members
	memberCache     atomic.Pointer[[]members.Node]
	isDraining      atomic.Bool                            // as of this node's latest member record, which a removal deletes
	voterChoice     func(context.Context) (*string, error) // reads voterSetting
	cachedVoter     atomic.Pointer[string]                 // its value as of the last poll
	newerGeneration atomic.Uint64                          // a newer generation that peers formed without this node, or 0
	pairing         atomic.Pointer[pairingOffer]
	joining         atomic.Bool // a join is in progress, or will complete at the next Open
	site            atomic.Pointer[func() discover.Site]
	// peersMu is held by updatePeers, so that a stale peer list never replaces a newer list.
	peersMu      sync.Mutex
	savedPeers   savedPeers
	peersUnsaved bool

	promotionRequested atomic.Bool

	removed     chan struct{} // see Removed
	removalOnce sync.Once

	// These are nil on a standalone node.
	udp         *net.UDPConn
	creds       *join.Store
	network     *transport.Transport
	server      *join.Server
	stopNetwork func() error
}

// Open completes a pending join or forced promotion, opens the replicated state and connects to
// the other nodes. The caller runs Node().Run and Run, and calls Close after both have returned.
func Open(ctx context.Context, opts Options) (_ *Agent, err error) {
	a := &Agent{opts: opts, log: opts.Log, removed: make(chan struct{})}
	defer func() {
		// If a file is damaged and the node has peers, set Member in the error. The operator is
		// then told to rejoin the cluster instead of restoring a backup.
		if e, ok := errors.AsType[*damage.Error](err); ok && len(a.savedPeers.Peers) > 0 {
			e.Member = true
		}
		if err != nil {
			err = errors.Join(err, a.Close())
		}
	}()
	c := cluster.Config{Data: opts.Data, Timing: opts.Timing, HoldVersions: opts.HoldVersions, Now: opts.Now}
	// completeJoin also reports whether the previous run requested a forced promotion.
	if c.Promote, err = completeJoin(opts.Data); err != nil {
		return nil, err
	}
	if err := a.repairFiles(); err != nil {
		return nil, err
	}
	if !a.Standalone() {
		if err := a.listen(ctx); err != nil {
			return nil, err
		}
		// Let Raft reach the other nodes through the transport that listen has prepared.
		c.Link, c.Joined = raftLink{a, a.network.RaftLayer()}, a.Credentials().Joined
		c.Reachable = a.network.Alive
	}
	if a.node, err = cluster.Open(c, opts.Registry, opts.Log, opts.Metrics); err != nil {
		return nil, err
	}
	a.markInitialized()
	// cluster.Open has carried out the promotion. Rename the request file, so that the next start
	// does not promote the node a second time.
	if c.Promote {
		if err := os.Rename(filepath.Join(opts.Data, promoteFile), filepath.Join(opts.Data, promotedFile)); err != nil {
			return nil, fmt.Errorf("complete forced promotion: %w", err)
		}
	}
	// The renamed file, promotedFile, exists until AwaitState has completed the set-up after the
	// promotion. The file holds the ID of the lost voter that this node replaces, or is empty.
	marker, markerErr := os.ReadFile(filepath.Join(opts.Data, promotedFile))
	a.promoted = !errors.Is(markerErr, fs.ErrNotExist)
	a.lostVoter = string(marker)
	// The Raft node is passed twice, because it both proposes changes and reads the state.
	a.id, a.members = a.node.Status().ID, members.New(a.node, a.node)
	a.voterChoice = siteconfig.Cached[string](siteconfig.New(a.node, a.node), voterSetting)
	if WasRemoved(opts.Data) {
		a.markRemoved()
	}
	if !a.Standalone() {
		a.connect()
	}
	return a, nil
}

// Run tracks the members, renews the node's certificate and, on the leader,
// adjusts the set of voters. It returns nil when ctx ends.
func (a *Agent) Run(ctx context.Context) error {
	if a.Standalone() {
		<-ctx.Done()
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return a.trackMembers(ctx) })
	g.Go(func() error { return autopilot.New(autopilotCluster{a}, autopilot.Patience, a.log).Run(ctx) })
	return g.Wait()
}

// Close closes the replicated state and then the connections to other nodes.
func (a *Agent) Close() (err error) {
	if a.node != nil {
		err = a.node.Close()
	}
	if a.stopNetwork != nil {
		err = errors.Join(err, a.stopNetwork())
	}
	if a.udp != nil {
		if closeErr := a.udp.Close(); !errors.Is(closeErr, net.ErrClosed) {
			err = errors.Join(err, closeErr)
		}
	}
	return err
}

// ID returns the node's ID.
func (a *Agent) ID() string { return a.id }

// Node returns the Raft node, which reads and changes the replicated state.
func (a *Agent) Node() *cluster.Node { return a.node }

// Standalone reports whether clustering is disabled.
func (a *Agent) Standalone() bool { return a.opts.Listen == "" }

// Credentials returns the node's credentials. It returns the zero value until the node creates or
// joins a cluster.
func (a *Agent) Credentials() (c join.Credentials) {
	if !a.Standalone() {
		c, _ = a.creds.Have()
	}
	return c
}

// Now returns the current time, but never a time before the last change to the replicated state or
// before the node's certificate was issued. These lower bounds are needed because a computer
// without a real-time clock can boot with the date set to 1970.
func (a *Agent) Now() time.Time {
	now := a.node.Now()
	if !a.Standalone() {
		if t := a.creds.Now(); t.After(now) {
			return t
		}
	}
	return now
}

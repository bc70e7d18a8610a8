package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/app"
	"shoal/internal/config"
	"shoal/internal/network/control"
)

// maxDowntime is how long a stopped node waits before it starts again by itself. Nodes must not
// stay stopped, because the RTMP URL that the demo prints leads only to the first node.
const maxDowntime = time.Minute

// withoutHash is the argument of Status that skips the checksum of the replicated state.
const withoutHash = false

// node is a node that can be stopped and started again, on the same ports.
type node struct {
	cfg      *config.Config
	current  atomic.Pointer[instance] // nil while the node is not running
	httpPort atomic.Int32
	resume   chan struct{} // asks a stopped node to start again
	// takeOver, if set, serves the HTTP address while the node is stopped.
	takeOver func(ctx context.Context, address string)
}

// instance is one run of a node.
type instance struct {
	*app.Node
	stop context.CancelFunc
}

// run runs the node until ctx ends or the node fails.
func (n *node) run(ctx context.Context, build func(*config.Config) (*app.Node, error)) error {
	cfg := *n.cfg
	for ctx.Err() == nil {
		built, err := build(new(cfg)) // each run gets its own copy of the configuration
		if err != nil {
			return err
		}
		cfg.RootPassword = "" // root exists now
		err = n.serve(ctx, built)
		if err != nil && !errors.Is(err, app.ErrRestart) {
			return err
		}
	}
	return nil
}

// serve runs the node once. If the node is stopped, serve returns when it should start again.
func (n *node) serve(ctx context.Context, built *app.Node) error {
	var takeover sync.WaitGroup
	defer takeover.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running, stop := context.WithCancel(ctx)
	defer stop()

	addr := built.Addr("http").(*net.TCPAddr)
	// As soon as the node is told to stop, let another node answer at its HTTP address. That ends
	// when serve returns and cancels ctx.
	takeover.Go(func() {
		<-running.Done()
		if n.takeOver != nil && ctx.Err() == nil {
			n.takeOver(ctx, addr.String())
		}
	})
	n.httpPort.Store(int32(addr.Port))
	n.current.Store(&instance{Node: built, stop: stop})
	err := built.Run(running)
	n.current.Store(nil)
	if err != nil {
		return err
	}
	// The node was stopped. Save its ports for the next run, and wait until it should start again.
	built.KeepPorts()
	select {
	case <-ctx.Done():
	case <-n.resume:
	case <-time.After(maxDowntime):
	}
	return nil
}

// stop begins to stop the node, if it is running.
func (n *node) stop() {
	running := n.current.Swap(nil)
	if running == nil {
		return
	}
	// Discard any start request that was made while the node was running, because that request would
	// restart the node at once.
	select {
	case <-n.resume:
	default:
	}
	running.stop()
}

// start begins to start the node, if it is stopped.
func (n *node) start() {
	select {
	case n.resume <- struct{}{}:
	default:
	}
}

// anyNode returns the first running node.
func (d *demo) anyNode() (*app.Node, error) {
	for _, n := range d.nodes {
		if running := n.current.Load(); running != nil {
			return running.Node, nil
		}
	}
	return nil, errors.New("no node is running")
}

// awaitRunning waits until the node accepts commands.
func (n *node) awaitRunning(ctx context.Context) (built *app.Node, err error) {
	client := control.Dial(n.cfg.Data)
	err = await(ctx, func() error {
		running := n.current.Load()
		if running == nil {
			return errors.New("a node has not started")
		}
		built = running.Node
		_, err := client.Status(ctx, withoutHash)
		return err
	})
	return built, err
}

// formCluster joins the other nodes to the first, and makes them voters.
func (d *demo) formCluster(ctx context.Context) error {
	first := control.Dial(d.nodes[0].cfg.Data)
	var joined []*control.Client
	for _, n := range d.nodes[1:] {
		if _, err := n.awaitRunning(ctx); err != nil {
			return err
		}
		client := control.Dial(n.cfg.Data)
		if err := join(ctx, client, first); err != nil {
			return fmt.Errorf("add %s to the cluster: %w", n.cfg.Cluster.Name, err)
		}
		joined = append(joined, client)
	}
	for _, client := range joined {
		if err := await(ctx, func() error { return promote(ctx, client, first) }); err != nil {
			return fmt.Errorf("form the cluster: %w", err)
		}
	}
	return nil
}

func join(ctx context.Context, newcomer, member *control.Client) error {
	token, err := member.Token(ctx, control.TokenRequest{Role: "media"})
	if err != nil {
		return err
	}
	// Discard sets aside the state that the new node created when it first started on its own.
	return newcomer.Join(ctx, control.JoinRequest{Token: token.Token, Addresses: token.Addresses, Discard: true})
}

// promote asks the leader to let a new node vote, which would otherwise take 30 s. It returns nil
// once the node knows that it votes.
func promote(ctx context.Context, newcomer, leader *control.Client) error {
	status, err := newcomer.Status(ctx, withoutHash)
	if err != nil {
		return err
	}
	// Until it has restarted as a member, the new node lists only itself, and is its own voter.
	if len(status.Nodes) < 2 {
		return errors.New("a node has not joined yet")
	}
	for _, member := range status.Nodes {
		if member.ID == status.Node && member.Voter {
			return nil
		}
	}
	// Return an error even if the request succeeds, so that the caller checks again.
	return errors.Join(errors.New("a node does not vote yet"), leader.Promote(ctx, status.Node))
}

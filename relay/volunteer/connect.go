package volunteer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
	"shoal/relay/volunteer/link"
)

// A relay connects to every node of the cluster that it can reach. On each connection's control
// stream, the relay sends status reports, and the node sends directives, which list the other nodes
// and the streams that the relay may serve. The node that was connected first is the primary node.

const (
	checkInterval = 250 * time.Millisecond
	helloTimeout  = 10 * time.Second
	// Delays between attempts to connect. Once the relay is connected to one node, it dials the
	// other nodes less often. Those connections are less urgent, and a node behind NAT never
	// answers.
	minRetryDelay   = 500 * time.Millisecond
	maxRetryDelay   = 8 * time.Second
	otherNodesDelay = 20 * time.Second
)

var errRevoked = errors.New("the invitation has been revoked: ask the instance's administrator for a new one")

// node is the relay's connection to one node of the cluster.
type node struct {
	id        string
	conn      link.Conn
	control   *rpc.Conn
	directive link.Directive            // guarded by Relay.mu
	media     atomic.Pointer[link.Conn] // a second connection, over TCP, for media; nil if there is none
}

func (n *node) stream(id media.LiveID) (link.Stream, bool) {
	for _, s := range n.directive.Streams {
		if s.ID == id {
			return s, true
		}
	}
	return link.Stream{}, false
}

func (r *Relay) node(id string) *node {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.id == id }); i >= 0 {
		return r.nodes[i]
	}
	return nil
}

// maintainNodes keeps the relay connected until ctx ends. While there is no connection, it dials
// all known addresses and takes the first node that answers. After that, it dials each remaining
// node.
func (r *Relay) maintainNodes(ctx context.Context, config *tls.Config) {
	backoff := retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	dialedAt := map[string]time.Time{} // by node ID
	var lastAttempt time.Time
	for range retry.Poll(ctx, checkInterval) {
		r.mu.Lock()
		known, connected := r.knownNodes, len(r.nodes) > 0
		r.mu.Unlock()
		if connected {
			r.dialOtherNode(ctx, config, known, dialedAt)
			continue
		}
		// If the last attempt was long ago, the relay has been connected since, so dial at once.
		if time.Since(lastAttempt) > 2*maxRetryDelay {
			backoff.Reset()
		} else if backoff.Wait(ctx) != nil {
			return
		}
		lastAttempt = time.Now()
		clear(dialedAt)
		err := r.connect(ctx, config, link.Peer{Addresses: r.allAddresses(known)})
		r.noteProblem(ctx, err)
	}
}

// dialOtherNode dials the first known node that is neither connected nor recently dialed, if any.
func (r *Relay) dialOtherNode(ctx context.Context, config *tls.Config, known []link.Peer, dialedAt map[string]time.Time) {
	due := func(p link.Peer) bool { return r.node(p.ID) == nil && time.Since(dialedAt[p.ID]) > otherNodesDelay }
	if i := slices.IndexFunc(known, due); i >= 0 {
		err := r.connect(ctx, config, known[i])
		r.opts.Log.Debug("dialed another node", "node", known[i].ID, "error", err)
		dialedAt[known[i].ID] = time.Now()
	}
}

func (r *Relay) allAddresses(known []link.Peer) []string {
	all := slices.Clone(r.opts.Invitation.Addresses)
	for _, p := range known {
		all = append(all, p.Addresses...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// noteProblem records why a connection failed or ended. It logs the error if it is new and no node
// is connected. It also drops the streams that the relay may no longer serve, as after a revocation.
func (r *Relay) noteProblem(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok && closed.ErrorCode == link.CodeRevoked {
		err = errRevoked
	} else if ok && closed.ErrorMessage != "" {
		err = fmt.Errorf("disconnected: %.200s", closed.ErrorMessage)
	}
	r.mu.Lock()
	isNew := len(r.nodes) == 0 && (r.problem == nil || r.problem.Error() != err.Error())
	r.problem = err
	r.mu.Unlock()
	r.forgetWithdrawn()
	if isNew {
		r.opts.Log.Warn("relay is not connected; retrying", "error", err)
	}
}

// connect dials a node, and returns once the node has sent its first directive. If target.ID is "",
// any node may answer. It then starts the tasks that join swarms of viewers, send reports and read
// further directives, which run until the connection ends.
func (r *Relay) connect(ctx context.Context, config *tls.Config, target link.Peer) error {
	conn, err := r.dial(ctx, config, target)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close(link.CodeNoError, "") })
	n := &node{conn: conn}
	if err := r.greet(n); err != nil {
		stop()
		conn.Close(link.CodeNoError, "")
		return err
	}
	r.mu.Lock()
	r.nodes = append(r.nodes, n)
	r.knownNodes, r.problem = n.directive.Nodes, nil
	r.mu.Unlock()
	r.opts.Log.Info("relay connected", "node", n.id, "address", conn.RemoteAddr().String())
	r.tasks.Go(func() { r.acceptSwarms(n) })
	r.tasks.Go(func() {
		for range retry.Poll(conn.Context(), link.ReportInterval) {
			// After a failure, readDirectives fails too and cleans up.
			_ = n.control.Send(r.report(n))
		}
	})
	r.tasks.Go(func() {
		defer stop()
		err := r.readDirectives(n, config)
		conn.Close(link.CodeNoError, "")
		r.mu.Lock()
		r.nodes = slices.DeleteFunc(r.nodes, func(other *node) bool { return other == n })
		r.mu.Unlock()
		r.noteProblem(ctx, err)
	})
	return nil
}

// greet opens the control stream, sends the first report and waits for the first directive.
func (r *Relay) greet(n *node) (err error) {
	defer time.AfterFunc(helloTimeout, func() { n.conn.Close(link.CodeNoError, "the node did not answer") }).Stop()
	stream, err := n.conn.Open(n.conn.Context())
	if err != nil {
		return context.Cause(n.conn.Context()) // Open fails only if the connection has ended
	}
	n.control = rpc.Service{MaxSize: link.MaxDirectiveSize}.Attach(context.Background(), stream)
	if err := n.control.Send(r.report(n)); err != nil {
		return err
	}
	n.directive, err = link.ReadMessage(n.conn, n.control, link.ParseDirective)
	n.id = n.directive.Node
	return err
}

// readDirectives applies a node's directives until the connection fails. After each one, it drops
// the streams that are no longer allowed and updates the caption languages. The first directive
// that reports packet loss starts a TCP connection for the media.
func (r *Relay) readDirectives(n *node, config *tls.Config) error {
	var useTCP sync.Once
	for {
		r.forgetWithdrawn()
		listed := n.directive.Streams
		r.declareCaptions(listed) // copies these streams' caption languages from the current directive
		d, err := link.ReadMessage(n.conn, n.control, link.ParseDirective)
		if err != nil {
			return err
		}
		r.mu.Lock()
		n.directive, r.knownNodes = d, d.Nodes
		r.mu.Unlock()
		// Go through the previous directive's streams again, which clears the caption language of those
		// that are no longer listed. The next iteration covers the new directive's streams.
		r.declareCaptions(listed)
		if d.Lossy {
			useTCP.Do(func() { r.tasks.Go(func() { r.maintainMedia(n, config, d.Nodes) }) })
		}
	}
}

// report builds the relay's status report for a node.
func (r *Relay) report(n *node) link.Report {
	failed := r.parents.failures()
	report := link.Report{
		Version:      r.opts.Version,
		UploadLimit:  r.opts.UploadLimit,
		Dialed:       n.conn.RemoteAddr().String(),
		Places:       r.places(),
		Failed:       failed[:min(len(failed), link.MaxFailed)],
		Usage:        r.usage(),
		Reachability: r.port.reachability(),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Without any connected node, n is the first one and is about to become the primary.
	report.Primary = len(r.nodes) == 0 || r.nodes[0] == n
	return report
}

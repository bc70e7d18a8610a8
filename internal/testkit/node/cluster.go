package node

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/control"
	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

// Shoal runs a CLI command on the node's data directory and returns its output.
func (n *Node) Shoal(ctx context.Context, args ...string) (string, error) {
	n.tb.Helper()
	c := exec.CommandContext(ctx, Binary(n.tb), append(args, "--data", n.Data)...)
	var out, errOut bytes.Buffer
	c.Stdout, c.Stderr = &out, &errOut
	if err := c.Run(); err != nil {
		return out.String(), fmt.Errorf("shoal %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(errOut.String()))
	}
	return out.String(), nil
}

// ClusterStatus returns what "shoal cluster status --json --hash" prints. Tests poll it, so it uses
// the control socket instead of starting a process.
func (n *Node) ClusterStatus(ctx context.Context) (control.Status, error) {
	const withHash = true
	return control.Dial(n.Data).Status(ctx, withHash)
}

// Join makes the node join the other node's cluster through the CLI, and waits until the node
// listens again.
func (n *Node) Join(ctx context.Context, other *Node, role string) {
	n.tb.Helper()
	token, err := other.Shoal(ctx, "cluster", "token", "--role", role)
	assert.NoError(n.tb, err)
	began := time.Now()
	_, err = n.Shoal(ctx, "cluster", "join", strings.TrimSpace(token), other.Cluster)
	assert.NoError(n.tb, err)
	n.awaitRestart(began)
}

// Pair makes this node join the cluster of member. Unlike in Join, the member opens the connection,
// with a pairing code from this node.
func (n *Node) Pair(ctx context.Context, member *Node) {
	n.tb.Helper()
	code, err := n.Shoal(ctx, "cluster", "pair")
	assert.NoError(n.tb, err)
	began := time.Now()
	_, err = member.Shoal(ctx, "cluster", "add", strings.TrimSpace(code), n.Cluster)
	assert.NoError(n.tb, err)
	n.awaitRestart(began)
	member.AwaitVoter(ctx)
}

// AwaitVoter waits until the cluster has quorum and its only voter is the node that was chosen for
// that (control.Status.ChosenVoter). If none was chosen, it waits only for n to respond.
func (n *Node) AwaitVoter(ctx context.Context) {
	n.tb.Helper()
	if err := assert.Await(ctx, "the vote has moved", func() error {
		const withHash = false
		s, err := control.Dial(n.Data).Status(ctx, withHash)
		for _, m := range s.Nodes {
			shouldVote := m.ID == s.ChosenVoter
			if s.ChosenVoter != "" && (!s.Quorum || m.Voter != shouldVote) {
				return fmt.Errorf("%+v", s)
			}
		}
		return err
	}); err != nil {
		n.tb.Fatalf("%v\n%s", err, n.log)
	}
}

// awaitRestart waits until the node has written its addresses file after began, which shows that it
// has restarted and listens. It then updates the node's addresses.
func (n *Node) awaitRestart(began time.Time) {
	n.tb.Helper()
	hasNewAddresses := func() bool {
		file, err := os.Stat(filepath.Join(n.Data, listen.AddressesFile))
		return err == nil && file.ModTime().After(began)
	}
	restart := assert.Poller{Timeout: startTimeout, Interval: 5 * time.Millisecond}
	if !restart.Wait(hasNewAddresses) {
		n.tb.Fatalf("the node did not restart\n%s", n.log)
	}
	addrs := n.awaitAddresses(began)
	n.HTTP, n.RTMP, n.Cluster = addrs["http"], addrs["rtmp"], addrs["cluster"]
}

// PromoteAlone makes the node the only voter, and waits until it listens again.
func (n *Node) PromoteAlone(ctx context.Context) error {
	n.tb.Helper()
	began := time.Now()
	if _, err := n.Shoal(ctx, "cluster", "promote", "--force"); err != nil {
		return err
	}
	n.awaitRestart(began)
	return nil
}

// NeverStarted returns a Node that has never run, for running commands on a new data directory.
func NeverStarted(tb testing.TB) *Node {
	tb.Helper()
	return &Node{tb: tb, Data: filepath.Join(tb.TempDir(), "data")}
}

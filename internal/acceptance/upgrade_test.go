//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// nextVersion is the version that the simulated next release reports.
const nextVersion = "v2.0.0"

// nextProgram builds a simulated next release, with a new command, a new table and a new cluster
// protocol version.
func nextProgram(t *testing.T) string {
	t.Helper()
	began := time.Now()
	more, err := os.ReadFile("testdata/next/trial.go")
	assert.NoError(t, err)
	binary := node.Variant(t, nextVersion, map[string]node.Edit{
		"internal/app/trial.go":        func(testing.TB, string) string { return string(more) },
		"internal/app/commands.go":     node.ReplaceOnce("\treturn reg\n", "\tregisterTrial(reg)\n\treturn reg\n"),
		"internal/app/protocol.go":     node.ReplaceOnce("\tlistenRTMP,\n", "\twithoutSocket(attachTrial),\n\tlistenRTMP,\n"),
		"cluster/transport/options.go": node.ReplaceOnce("\tWireMax = 2\n", "\tWireMax = 3\n"),
	})
	t.Logf("built the next version in %v", time.Since(began).Round(100*time.Millisecond))
	return binary
}

// rollingUpgrade is a faultRun whose nodes are upgraded one by one.
type rollingUpgrade struct {
	*faultRun
	next       string // path of the new binary
	done       []int  // upgraded nodes
	ingestNode int    // the encoder's node
	base       int    // command set version before the upgrade
	stop       func() // ends the encoder
}

// TestUpgrade upgrades three nodes under an encoder, viewers and writers. The leader goes last; the
// soak suite tries every order. The new command set must activate automatically, and only after the
// last upgrade.
func TestUpgrade(t *testing.T) {
	next := nextProgram(t) // before the pooled tests start
	parallel(t, testenv.Scale(40*time.Second, 4*time.Minute))
	orders := [][]int{{2, 1, 0}}
	if testenv.Soak() {
		orders = [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	}
	for _, order := range orders {
		t.Run(strings.Trim(fmt.Sprint(order), "[]"), func(t *testing.T) { upgradeInTurn(t, next, order) })
	}
}

func upgradeInTurn(t *testing.T, next string, order []int) {
	began := time.Now()
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true, Args: []string{"--broadcast.grace", "20s"}})
	u := &rollingUpgrade{faultRun: c.startFaultRun("stage"), next: next, ingestNode: 1, base: c.status(0).Commands}
	_, u.stop = u.startEncoder(u.ingestNode)
	for i := range c.nodes {
		u.watch(i)
	}
	c.awaitSequence("all viewers receive the stream", 20*time.Second, func(top uint64, _ string) bool { return top >= 2 }, u.viewers...)
	for _, i := range order {
		u.upgrade(i)
		u.checkMixedVersions()
	}
	last := time.Now()
	c.await(c.within(20*time.Second), "the new command set is active on all nodes", func() error { return u.checkActiveVersion(u.base + 1) })
	t.Logf("activated %v after the last node started", time.Since(last).Round(10*time.Millisecond))
	var want string
	for i, n := range c.nodes {
		if err := u.addNote(i); err != nil {
			t.Errorf("new command through n%d: %v", i, err)
		}
		want += fmt.Sprintln("note of", i)
		if status, text, err := n.Get(waitContext(t), n.URL("/trial")); err != nil || status != http.StatusOK || string(text) != want { // a node reads its own writes
			t.Errorf("n%d has the notes %q (%d, %v), want %q", i, text, status, err, want)
		}
	}
	u.awaitNextSegment()
	u.stop()
	u.finish()
	u.checkOldBinaryRefused()
	t.Logf("the upgrade took %v", time.Since(began).Round(100*time.Millisecond))
	if t.Failed() {
		for i := range c.nodes {
			t.Log(fmt.Sprint("n", i, " says:\n", c.nodes[i].Log()))
		}
	}
}

// upgrade stops node i cleanly and starts it with the next version. Its encoder moves to another
// node.
func (u *rollingUpgrade) upgrade(i int) {
	u.t.Helper()
	u.stopNode(i)
	if i == u.ingestNode {
		u.stop()
		u.ingestNode = u.other(i)
		_, u.stop = u.startEncoder(u.ingestNode)
	}
	u.startBinary(i, u.next)
	u.done = append(u.done, i)
	u.await(u.within(20*time.Second), "the node has rejoined", func() error { return u.checkVoters(3) })
	u.awaitNextSegment()
}

// stopNode stops node i cleanly.
func (u *rollingUpgrade) stopNode(i int) {
	u.t.Helper()
	u.at[i].Store(nil)
	u.nodes[i].Stop() // transfers leadership
	u.nodes[i] = nil
	u.before[i] = usage{}
}

// startBinary restarts node i with the given binary.
func (u *rollingUpgrade) startBinary(i int, binary string) {
	u.t.Helper()
	o := u.restartOptions(i, "--cluster.name", fmt.Sprint("n", i))
	o.Binary = binary
	u.nodes[i] = node.Start(u.t, o)
	u.at[i].Store(u.nodes[i])
}

// awaitNextSegment waits until every viewer has seen a new segment.
func (u *rollingUpgrade) awaitNextSegment() {
	u.t.Helper()
	u.awaitProgress("the stream continues", u.viewers...)
}

// checkActiveVersion checks that a command set is active on all nodes and that none has failed.
func (u *rollingUpgrade) checkActiveVersion(commands int) error {
	u.t.Helper()
	for _, i := range u.running() {
		if s := u.status(i); s.Commands != commands || s.Error != "" || !s.Quorum {
			return fmt.Errorf("n%d has command set %d active (quorum %v) %s", i, s.Commands, s.Quorum, s.Error)
		}
	}
	return nil
}

// checkMixedVersions checks that a partly upgraded cluster is healthy and does not use the new
// command set.
func (u *rollingUpgrade) checkMixedVersions() {
	u.t.Helper()
	if len(u.done) == len(u.nodes) {
		return
	}
	u.await(u.within(10*time.Second), "all nodes have a quorum at the old version", func() error { return u.checkActiveVersion(u.base) })
	for _, i := range u.done {
		var status *node.StatusError
		if err := u.addNote(i); !errors.As(err, &status) || status.Status != http.StatusConflict || !strings.Contains(status.Body, "Upgrade all nodes") {
			u.t.Errorf("new command through n%d: %v", i, err)
		}
	}
	// The status shows each node's version once the upgraded nodes have announced it.
	u.await(u.within(10*time.Second), "the nodes' versions are known", func() error {
		var seen []int
		for _, m := range u.status(u.running()[0]).Nodes {
			if m.Commands == u.base+1 && m.Version == nextVersion {
				var i int
				if _, err := fmt.Sscanf(m.Name, "n%d", &i); err != nil {
					return err
				}
				seen = append(seen, i)
			}
		}
		if len(seen) != len(u.done) {
			return fmt.Errorf("nodes reported as upgraded = %v, want %v", seen, u.done)
		}
		return nil
	})
	out, err := u.nodes[u.done[0]].Shoal(u.within(10*time.Second), "cluster", "status")
	if err != nil || !strings.Contains(out, fmt.Sprintf("Cluster version %d is active. To activate version %d", u.base, u.base+1)) {
		u.t.Errorf("cluster status printed %s (%v)", out, err)
	}
	var list struct {
		Commands int `json:"commands"`
	}
	if err := u.nodes[u.done[0]].Root(waitContext(u.t)).Call(waitContext(u.t), http.MethodGet, "/api/v1/shoal/nodes", nil, &list); err != nil || list.Commands != u.base {
		u.t.Errorf("the API reports command set %d (%v)", list.Commands, err)
	}
}

// addNote runs the new command through node i.
func (u *rollingUpgrade) addNote(i int) error {
	return u.nodes[i].Anonymous().Call(waitContext(u.t), http.MethodPost, "/trial", []byte(fmt.Sprint("note of ", i)), nil)
}

// checkOldBinaryRefused runs the old binary on upgraded data and as a joining node. Both must fail
// with advice and do no harm.
func (u *rollingUpgrade) checkOldBinaryRefused() {
	u.t.Helper()
	i := u.other(u.leader())
	u.stopNode(i)
	output := node.StartExpectingFailure(u.t, node.Options{Data: u.data[i], Args: []string{"--cluster.name", fmt.Sprint("n", i)}})
	if !strings.Contains(output, "Install Shoal "+nextVersion+" or later") {
		u.t.Errorf("output of the old binary: %s", output)
	}
	by := u.other(i)
	token, err := u.nodes[by].Shoal(waitContext(u.t), "cluster", "token")
	assert.NoError(u.t, err)
	oldNode := node.Start(u.t, node.Options{Args: []string{"--cluster.name", "old"}})
	_, err = oldNode.Shoal(waitContext(u.t), "cluster", "join", strings.TrimSpace(token), u.nodes[by].Cluster)
	if err == nil || !strings.Contains(err.Error(), "Install Shoal "+nextVersion+" or later") {
		u.t.Errorf("join with the old binary: %v", err)
	}
	if err := u.setDisplayName(by, "after the old program"); err != nil {
		u.t.Error(err)
	}
	u.startBinary(i, u.next)
	u.await(u.within(20*time.Second), "all nodes keep working", func() error {
		if got := u.displayName(i); got != "after the old program" {
			return errors.New(got)
		}
		return u.checkActiveVersion(u.base + 1)
	})
	u.awaitConverged()
}

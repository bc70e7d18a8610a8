//go:build linux

package acceptance

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/updatetest"
)

// boardOnTrial returns a board that has booted an update. Its helper has not started, and will not
// commit the update until commitTrial.
func boardOnTrial(t *testing.T) *updatetest.Board {
	signer := updatetest.NewSigner(t)
	board, bundle := signer.NewBoard("pi", "1"), signer.Bundle("pi", "2", 20_000)
	board.TrialSettle = board.TrialTimeout / 2
	board.Boot()
	board.Install(bundle)
	board.BootWithoutHelper()
	return board
}

func commitTrial(board *updatetest.Board) {
	board.TrialSettle = 0
	board.StartHelper()
}

func startOnBoard(t *testing.T, board *updatetest.Board, data string) *node.Node {
	return node.Start(t, node.Options{Data: data, Args: []string{
		"--public-url", "https://" + fixtureHost, "--cluster.name", "fixture", "--appliance.helper", board.Socket,
	}})
}

// storedSchema returns the definition of every table of a stopped node, and its schema versions.
func storedSchema(t *testing.T, data string) (text string) {
	db, err := sql.Open("sqlite", filepath.Join(data, "cluster", "state.db"))
	assert.NoError(t, err)
	defer db.Close()
	assert.NoError(t, db.QueryRow(`SELECT (SELECT group_concat(sql ORDER BY name) FROM sqlite_schema) ||
		(SELECT group_concat(package || version ORDER BY package) FROM schema) || (SELECT commands FROM active)`).Scan(&text))
	return text
}

func awaitStatus(t *testing.T, n *node.Node, what string, done func(control.Status) bool) {
	t.Helper()
	assert.NoError(t, assert.Await(waitContext(t), what, func() error {
		s, err := n.ClusterStatus(waitContext(t))
		if err == nil && !done(s) {
			return fmt.Errorf("status is %+v", s)
		}
		return err
	}))
}

// currentCommandSet returns this tree's command set. It equals the last release's until a command
// is added.
func currentCommandSet(t *testing.T) int {
	n := node.Start(t, node.Options{})
	defer n.Stop()
	s, err := n.ClusterStatus(waitContext(t))
	assert.NoError(t, err)
	return s.Commands
}

// TestTrialKeepsReleasedData runs this version on trial with a release's data. It must serve that
// data and accept changes, and migrate only once the slot is marked good.
func TestTrialKeepsReleasedData(t *testing.T) {
	parallel(t, 20*time.Second)
	current := currentCommandSet(t)
	forEachRelease(t, func(t *testing.T, r release) { testTrialKeepsData(t, r, current) })
}

func testTrialKeepsData(t *testing.T, r release, current int) {
	dir, manifest := unpackFixture(t, r)
	data, board := filepath.Join(dir, "data"), boardOnTrial(t)
	released := storedSchema(t, data)

	h := logInAsRoot(t, startOnBoard(t, board, data))
	board.StartHelper() // only after the node, which must not migrate while it cannot ask
	(&fixtureNode{h, map[string]*node.Account{"root": h.Account, "": h.node.Anonymous()}, manifest.IDs}).verify(manifest)
	h.node.Stop()
	if storedSchema(t, data) != released {
		t.Fatal("the schema changed during the trial")
	}
	t.Run("rollback", func(t *testing.T) {
		old := startFixture(t, r.binary(t), data, manifest.IDs)
		old.recordReplay("public")
		old.node.Stop()
	})

	n := startOnBoard(t, board, data)
	commitTrial(board)
	awaitStatus(t, n, "the data is migrated", func(s control.Status) bool { return s.Commands == current })
}

// TestTrialHoldsClusterMigration checks that a leader that is not on trial waits for a node that is.
func TestTrialHoldsClusterMigration(t *testing.T) {
	parallel(t, 15*time.Second)
	released, current := lastRelease.commands, currentCommandSet(t)
	dir, _ := unpackFixture(t, lastRelease)
	leaderBoard, followerBoard := boardOnTrial(t), boardOnTrial(t)
	followerBoard.StartHelper()
	leader := startOnBoard(t, leaderBoard, filepath.Join(dir, "data"))
	follower := startOnBoard(t, followerBoard, "")
	follower.Join(waitContext(t), leader, "media")
	announced := func(s control.Status, n *node.Node) int {
		self, err := n.ClusterStatus(waitContext(t))
		assert.NoError(t, err)
		for _, m := range s.Nodes {
			if m.ID == self.Node {
				return m.Commands
			}
		}
		return 0
	}
	awaitStatus(t, leader, "the follower announces the old version", func(s control.Status) bool { return announced(s, follower) == released })

	commitTrial(leaderBoard)
	awaitStatus(t, leader, "only the leader announces the new version", func(s control.Status) bool {
		return announced(s, leader) == current && announced(s, follower) == released && s.Commands == released
	})
	commitTrial(followerBoard)
	awaitStatus(t, follower, "the data is migrated", func(s control.Status) bool { return s.Commands == current })
}

//go:build linux

package acceptance

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestCompatRollingUpgrade upgrades a released cluster node by node while an encoder publishes and
// every node has a viewer and a writer. Playback must continue, no acknowledged write may be lost,
// and the broadcast must leave one replay. New features must wait for the last node.
func TestCompatRollingUpgrade(t *testing.T) {
	parallel(t, testenv.Scale(50*time.Second, 3*time.Minute))
	released := lastRelease.binary(t)
	// Node 0 leads at first and node 1 ingests, so each version gets to relay to the other.
	t.Run("leader first", func(t *testing.T) { upgradeFromRelease(t, released, 0, 1, 2) })
	t.Run("leader last", func(t *testing.T) {
		testenv.SoakOnly(t)
		upgradeFromRelease(t, released, 2, 1, 0)
	})
}

func upgradeFromRelease(t *testing.T, released string, order ...int) {
	c := startCluster(t, 3, node.Options{
		Binary: released, Lives: []string{"stage"}, Replay: true, Args: []string{"--broadcast.grace", "20s"},
	})
	before := c.status(0)
	u := &rollingUpgrade{faultRun: c.startFaultRun("stage"), next: node.Binary(t), ingestNode: 1}
	features := prepareNewFeatures(u, order[0])
	_, u.stop = u.startEncoder(u.ingestNode)
	for i, n := range c.nodes {
		n.AllowDroppedRequests()
		u.watch(i)
	}
	u.awaitNextSegment()
	last := order[len(order)-1]
	for _, i := range order {
		// The released command set stays active while any released node remains.
		c.await(waitContext(t), "the cluster is healthy", func() error { return u.checkActiveVersion(before.Commands) })
		u.upgrade(i)
		if i != last {
			features.checkMixed(i, last)
		}
	}
	c.await(c.within(90*time.Second), "the upgrade is complete", func() error {
		members := c.status(0).Nodes
		for _, m := range members {
			if m.Version == before.Nodes[0].Version {
				return fmt.Errorf("%s still reports version %s", m.Name, m.Version)
			}
		}
		return u.checkActiveVersion(members[0].Commands)
	})
	t.Logf("upgraded from %s: command set %d to %d", before.Nodes[0].Version, before.Commands, c.status(0).Commands)
	features.checkUpgraded()
	u.awaitNextSegment()
	u.stop()
	u.finish()
}

//go:build linux

package acceptance

import (
	"testing"
	"time"

	"shoal/internal/testkit/node"
)

// TestClusterUnderRaceDetector takes three nodes built with -race through joining, relaying and
// recording a stream, concurrent writes, a restart of the leader, and shutdown. Package node fails
// the test if a node's log contains a race report.
func TestClusterUnderRaceDetector(t *testing.T) {
	binary := node.RaceBinary(t) // before the pooled tests start
	parallelHeavy(t, 30*time.Second)
	c := startCluster(t, 3, node.Options{Binary: binary, Lives: []string{"stage"}, Replay: true})
	r := c.startFaultRun("stage")
	clear(r.before) // memory use under the race detector says nothing about leaks
	leader := c.leader()
	_, stop := r.startEncoder(c.other(leader))
	for i := range c.nodes {
		r.watch(i)
	}
	c.awaitProgress("every node relays the stream", r.viewers...)

	// The node starts up while its peers are already sending to it.
	r.at[leader].Store(nil)
	c.nodes[leader].Stop()
	r.restart(leader)
	r.timeToNextWrite(time.Now(), waitTimeout, leader)
	c.awaitProgress("the stream continues after the restart", r.viewers...)
	stop()
	r.finish()
}

//go:build linux

package acceptance

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

// ethernetCluster is a cluster on a testnet.LAN. Its nodes listen on the default ports of all
// their addresses, as installed nodes do. The test reaches each over its own loopback interface.
type ethernetCluster struct {
	*cluster
	lan    *testnet.LAN
	hosts  []*testnet.Host // by node
	client *testnet.Host   // for encoders and browsers
}

// newEthernetCluster starts and joins count nodes. All get o.Args, and the first gets o.Lives.
func newEthernetCluster(t *testing.T, count int, o node.Options) *ethernetCluster {
	t.Helper()
	c := &ethernetCluster{
		cluster: &cluster{t: t, ids: map[string]string{}, keys: map[string]string{}, first: o},
		lan:     testnet.NewLAN(t),
	}
	c.nodes, c.data = make([]*node.Node, count), make([]string, count)
	for i := range count {
		c.hosts = append(c.hosts, c.lan.Host(fmt.Sprint("n", i)))
		c.start(i)
	}
	c.client = c.lan.Host("client")
	for _, l := range o.Lives {
		c.ids[l], c.keys[l] = c.nodes[0].ID(l), c.nodes[0].Key(l)
	}
	t.Cleanup(func() {
		for _, i := range c.running() {
			if t.Failed() {
				t.Logf("log of n%d:\n%s", i, c.nodes[i].Log())
			}
		}
	})
	for i := 1; i < count; i++ {
		c.join(i)
	}
	if count > 2 {
		for i := 1; i < count; i++ {
			c.promote(c.within(time.Minute), 0, i)
		}
		c.await(c.within(time.Minute), "all nodes vote", func() error { return c.checkVoters(count) })
	}
	return c
}

// start starts or restarts a node on its host.
func (c *ethernetCluster) start(i int) {
	c.t.Helper()
	o := node.Options{Data: c.data[i], Binary: c.first.Binary, Env: c.first.Env, HTTP: c.hosts[i].HTTP()}
	if i == 0 {
		o.Lives, o.Replay = c.first.Lives, c.first.Replay
	}
	o.HTTP.Timeout = 30 * time.Second
	o.Args = slices.Concat([]string{
		"--cluster.name", fmt.Sprint("n", i), "--http", ":8080", "--rtmp", ":1935", "--cluster.listen", ":4433",
	}, c.first.Args)
	var started *node.Node
	if err := c.hosts[i].Do(func() { started = node.Start(c.t, o) }); err != nil || started == nil {
		c.t.Fatalf("n%d did not start: %v", i, err)
	}
	c.nodes[i], c.data[i] = started, started.Data
}

// join is like node.Node.Join, but also waits for quorum.
func (c *ethernetCluster) join(i int) {
	c.t.Helper()
	ctx := c.within(time.Minute)
	token, err := c.nodes[0].Shoal(ctx, "cluster", "token")
	if err == nil {
		_, err = c.nodes[i].Shoal(ctx, "cluster", "join", strings.TrimSpace(token), net.JoinHostPort(c.hosts[0].Addr.String(), "4433"))
	}
	assert.NoError(c.t, err)
	c.await(ctx, "the node has joined", func() error {
		s, err := c.nodes[i].ClusterStatus(ctx)
		if err == nil && (len(s.Nodes) <= i || !s.Quorum) {
			err = fmt.Errorf("n%d has %d members, quorum %t", i, len(s.Nodes), s.Quorum)
		}
		return err
	})
}

// powerOff unplugs and kills a node, so that its clients get no TCP reset.
func (c *ethernetCluster) powerOff(i int) {
	c.t.Helper()
	c.lan.Unplug(c.hosts[i])
	c.kill(i)
}

// url returns the URL of a path on a node's own address.
func (c *ethernetCluster) url(i int, path string) string {
	return "http://" + c.hosts[i].Addr.String() + ":8080" + path
}

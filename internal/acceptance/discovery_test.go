//go:build linux

package acceptance

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// lan is a local network on which nodes find each other.
type lan struct {
	*cluster
	net *testnet.Network
}

// node starts a node on its own host.
func (l *lan) node(name string) *node.Node {
	l.t.Helper()
	h := l.net.Host(l.t, name)
	o := node.Options{HTTP: h.HTTP(), Args: []string{"--cluster.name", name, "--cluster.listen", netip.AddrPortFrom(h.Addr, 1945).String()}}
	var started *node.Node
	if err := h.Do(func() { started = node.Start(l.t, o) }); err != nil || started == nil {
		l.t.Fatalf("%s failed to start: %v", name, err)
	}
	return started
}

func (l *lan) token(n *node.Node) string {
	l.t.Helper()
	out, err := n.Shoal(l.within(20*time.Second), "cluster", "token")
	assert.NoError(l.t, err)
	return strings.TrimSpace(out)
}

// TestJoinByDiscovery joins nodes with only a token, on a network with two clusters and a
// standalone node. The token selects the cluster. If that cluster does not answer, the join fails
// within seconds and gives advice.
func TestJoinByDiscovery(t *testing.T) {
	parallel(t, 10*time.Second)
	l := &lan{&cluster{t: t}, testnet.New(t, 5)}
	alone := l.node("alone") // also answers discovery queries
	join := func(n *node.Node, token string) (time.Duration, error) {
		began := time.Now()
		_, err := n.Shoal(l.within(20*time.Second), "cluster", "join", token)
		return time.Since(began).Round(10 * time.Millisecond), err
	}
	red, blue := l.node("red"), l.node("blue")
	redToken := l.token(red)
	otherLAN := &lan{l.cluster, testnet.New(t, 6)}
	took, err := join(otherLAN.node("far"), redToken)
	if err == nil || !strings.Contains(err.Error(), "no cluster found on the local network: pass the host:port") {
		t.Errorf("join on an empty network returned after %v: %v", took, err)
	}
	testenv.Within(t, "reporting an empty network", took, 5*time.Second)

	blueToken := l.token(blue)
	joined := map[string]*node.Node{}
	for _, j := range []struct {
		name, token string
		first       *node.Node
	}{{"two", blueToken, blue}, {"three", redToken, red}} {
		n := l.node(j.name)
		took, err := join(n, j.token)
		if err != nil {
			t.Fatalf("%s: %v\n%s", j.name, err, n.Log())
		}
		t.Logf("%s has joined after %v", j.name, took)
		joined[j.name] = n
	}
	for first, want := range map[*node.Node]string{red: "red three", blue: "blue two", alone: ""} {
		l.await(l.within(10*time.Second), "each node is in its token's cluster", func() error {
			if got := l.names(first); got != want && want != "" || strings.Contains(got, " ") != (want != "") {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}

	// The token's cluster is gone. The other cluster answers, but must not admit the node.
	blueToken = l.token(blue)
	blue.Kill()
	joined["two"].Kill()
	took, err = join(alone, blueToken)
	if err == nil || !strings.Contains(err.Error(), "belongs to the cluster that issued this token") {
		t.Errorf("join without the token's cluster returned after %v: %v", took, err)
	}
	testenv.Within(t, "reporting that the cluster is gone", took, 10*time.Second)
	if got := l.names(red); got != "red three" {
		t.Errorf("the other cluster's members changed to %q", got)
	}
}

// names returns the sorted names of the members that n knows.
func (l *lan) names(n *node.Node) string {
	s, err := n.ClusterStatus(l.within(10 * time.Second))
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, m := range s.Nodes {
		all = append(all, m.Name)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

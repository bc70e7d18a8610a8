//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// clusterFile returns a file from a node's cluster directory, or nil.
func (c *cluster) clusterFile(i int, name string) []byte {
	text, _ := os.ReadFile(filepath.Join(c.data[i], "cluster", name))
	return text
}

// awaitRevoked waits until the kept nodes are the only members, share a CA other than oldCA, and
// accept changes.
func (c *cluster) awaitRevoked(oldCA []byte, kept ...int) {
	c.t.Helper()
	ctx := c.within(time.Minute)
	for _, i := range kept {
		c.await(ctx, "the revocation is complete", func() error {
			s, err := c.nodes[i].ClusterStatus(ctx)
			if err != nil || s.Error != "" || !s.Quorum || len(s.Nodes) != len(kept) {
				return fmt.Errorf("n%d reports %+v, %w", i, s, err)
			}
			if ca := c.clusterFile(i, "ca.pem"); bytes.Equal(ca, oldCA) || !bytes.Equal(ca, c.clusterFile(kept[0], "ca.pem")) {
				return fmt.Errorf("n%d has the wrong CA", i)
			}
			return nil
		})
	}
	for _, i := range kept {
		c.await(ctx, "the node can use the new CA's key", func() error {
			_, err := control.Dial(c.data[i]).Token(ctx, control.TokenRequest{})
			return err
		})
	}
}

// TestVenueAddsServers lets a board behind NAT add a public server, which then adds a neighbor that
// it finds through mDNS. The board is revoked while it is still running.
func TestVenueAddsServers(t *testing.T) {
	parallel(t, 10*time.Second)
	const board, server, neighbor = 0, 1, 2
	network, c := testnet.New(t, 1), &cluster{t: t}
	hosts := []*testnet.Host{network.NAT(t, "board"), network.Host(t, "server"), network.Host(t, "neighbor")}
	for i, h := range hosts {
		o := node.Options{HTTP: h.HTTP(), Args: []string{"--cluster.name", fmt.Sprint("n", i), "--cluster.listen", ":4433", "--http", h.Addr.String() + ":8080"}}
		if i == board {
			o.Lives = []string{"stage"}
		}
		assert.NoError(t, h.Do(func() { c.nodes = append(c.nodes, node.Start(t, o)) }))
		c.data = append(c.data, c.nodes[i].Data)
	}
	shoal := func(i int, args ...string) (out string) {
		t.Helper()
		c.await(waitContext(t), strings.Join(args, " "), func() (err error) {
			out, err = c.nodes[i].Shoal(waitContext(t), append([]string{"cluster"}, args...)...)
			return err
		})
		return strings.TrimSpace(out)
	}
	shoal(board, "add", shoal(server, "pair"), hosts[server].Addr.String())

	newcomer := logInAsRoot(t, c.nodes[neighbor])
	c.await(waitContext(t), "the cluster is found", func() error {
		var nearby struct{ Instances []struct{ URL string } }
		newcomer.mustCall(http.MethodGet, "/api/v1/shoal/cluster/nearby", nil, &nearby)
		if len(nearby.Instances) != 1 || nearby.Instances[0].URL != c.nodes[server].URL("") {
			return fmt.Errorf("found %+v", nearby)
		}
		return nil
	})
	shoal(server, "add", shoal(neighbor, "pair"))
	shoal(board, "promote", "n1")
	c.await(waitContext(t), "the servers see three voters", func() error {
		s, err := c.nodes[server].ClusterStatus(waitContext(t))
		if err == nil && len(s.Nodes) < len(hosts) {
			return fmt.Errorf("the server knows only %+v", s.Nodes)
		}
		for _, m := range s.Nodes {
			if !m.Voter || !m.Alive {
				shoal(board, "promote", m.Name)
				return fmt.Errorf("%+v", m)
			}
		}
		return err
	})

	oldCA, oldSession := c.clusterFile(board, "ca.pem"), logInAsRoot(t, c.nodes[server])
	if out := shoal(server, "revoke", "n0"); !strings.Contains(out, "Remaining nodes: n") || !strings.Contains(out, "Change all passwords") {
		t.Errorf("revoke printed:\n%s", out)
	}
	c.awaitRevoked(oldCA, server, neighbor)
	oldSession.expectStatus(oldSession.Account, http.StatusUnauthorized, http.MethodGet, "/api/v1/users/me", nil)
	var stream struct{ StreamKey string }
	logInAsRoot(t, c.nodes[server]).mustCall(http.MethodGet, "/api/v1/videos/live/"+c.nodes[board].ID("stage"), nil, &stream)
	if stream.StreamKey == "" || stream.StreamKey == c.nodes[board].Key("stage") {
		t.Errorf("the stream from the board's configuration has the key %q", stream.StreamKey)
	}
}

// TestRevokeWithCrashes kills remaining nodes just after each write of a revocation. It must then
// complete by itself, and the cluster must keep its data and accept a new node.
func TestRevokeWithCrashes(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 3*time.Minute)
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	const stolen, revoker, other = 0, 1, 2
	for _, step := range []struct {
		size, at int
		file     string
	}{
		{3, revoker, "revocation.json"},
		{3, revoker, "next.json"},
		{3, other, "next.json"},
		{3, revoker, "ca.pem"},
		{3, other, "ca.pem"},
		{2, revoker, "../promote"}, // the only voter is stolen
		{2, revoker, "node.json"},
		{2, revoker, "next.json"},
		{2, revoker, "secret"},
	} {
		kept, victims := []int{revoker, other}[:step.size-1], []int{revoker}
		if step.size == 3 {
			victims = [][]int{{revoker}, {other}, kept}[random.IntN(3)]
		}
		t.Run(fmt.Sprintf("%d nodes, kill %v after %s of %d", step.size, victims, filepath.Base(step.file), step.at), func(t *testing.T) {
			c := startCluster(t, 1, node.Options{})
			for i := 1; i < step.size; i++ {
				n := node.Start(t, node.Options{Args: []string{"--cluster.name", fmt.Sprint("n", i)}})
				c.nodes, c.data = append(c.nodes, n), append(c.data, n.Data)
			}
			if step.size == 3 {
				c.joinAll()
			} else {
				c.nodes[revoker].Join(waitContext(t), c.nodes[stolen], "media")
			}
			assert.NoError(t, c.setDisplayName(stolen, "before the theft"))
			c.awaitConverged()
			// Two nodes that have just joined take a moment to connect to each other.
			c.await(waitContext(t), "the revoker is connected to every node", func() error {
				for _, m := range c.status(revoker).Nodes {
					if !m.Alive {
						return fmt.Errorf("%s is unreachable", m.Name)
					}
				}
				return nil
			})
			oldCA, before := c.clusterFile(stolen, "ca.pem"), c.clusterFile(step.at, step.file)
			request := control.RevokeRequest{Nodes: []string{c.status(stolen).Node}}
			ctx, cancel := context.WithCancelCause(waitContext(t))
			var calling sync.WaitGroup
			calling.Go(func() {
				// The call is cut off when the revoker is killed, so only an earlier error ends the test.
				if _, err := control.Dial(c.data[revoker]).Revoke(ctx, request); err != nil {
					cancel(err)
				}
			})
			for ; ; time.Sleep(200 * time.Microsecond) {
				assert.NoError(t, context.Cause(ctx))
				if now := c.clusterFile(step.at, step.file); !bytes.Equal(now, before) || (now == nil) != (before == nil) ||
					!bytes.Equal(c.clusterFile(step.at, "ca.pem"), oldCA) { // a temporary file was missed
					break
				}
			}
			for _, i := range victims {
				c.nodes[i].Signal(os.Kill)
			}
			cancel(nil)
			calling.Wait()
			for _, i := range victims {
				address := c.nodes[i].Cluster
				c.kill(i)
				c.restart(i, "--cluster.listen", address)
			}
			c.awaitRevoked(oldCA, kept...)

			c.kill(stolen)
			c.nodes[revoker].Stop()
			c.restart(revoker, "--cluster.listen", c.nodes[revoker].Cluster)
			c.awaitRevoked(oldCA, kept...)
			c.nodes[stolen] = node.Start(t, node.Options{})
			c.nodes[stolen].Join(waitContext(t), c.nodes[revoker], "media")
			c.awaitConverged()
			if got := c.displayName(stolen); got != "before the theft" {
				t.Errorf("a new node got the name %q", got)
			}
		})
	}
}

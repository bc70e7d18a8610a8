//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const serversPath = "/api/v1/shoal/servers"

type serverList struct {
	Node    string
	Servers []struct{ URL string }
}

// awaitServers waits until every node offers all nodes to players.
func (c *cluster) awaitServers() {
	c.t.Helper()
	c.await(c.within(20*time.Second), "all nodes are offered", func() error {
		for i, n := range c.nodes {
			var list serverList
			if err := n.Anonymous().Call(waitContext(c.t), http.MethodGet, serversPath, nil, &list); err != nil || len(list.Servers) != len(c.nodes) {
				return fmt.Errorf("n%d offers %v (%w)", i, list.Servers, err)
			}
		}
		return nil
	})
}

func sendHeartbeat(ctx context.Context, n *node.Node, uuid string, viewer int) error {
	body := map[string]any{"currentTime": 0, "sessionId": fmt.Sprint("viewer-", viewer)}
	return n.Anonymous().Call(ctx, http.MethodPost, "/api/v1/videos/"+uuid+"/views", body, nil)
}

// arrive makes the requests of a player that is opened at the first node. It returns the node that
// the player is assigned.
func (c *cluster) arrive(ctx context.Context, uuid, query string) (int, error) {
	var list serverList
	entry := c.nodes[0].Anonymous()
	if err := entry.Call(ctx, http.MethodGet, serversPath, nil, &list); err != nil {
		return 0, err
	}
	var reachable []string
	byID := map[string]int{}
	for _, s := range list.Servers {
		i := slices.IndexFunc(c.nodes, func(n *node.Node) bool { return n.URL("") == s.URL })
		if i < 0 {
			return 0, fmt.Errorf("no node listens at %s", s.URL)
		}
		var reply serverList
		if err := c.nodes[i].Anonymous().Call(ctx, http.MethodGet, serversPath, nil, &reply); err != nil {
			return 0, err
		}
		reachable, byID[reply.Node] = append(reachable, reply.Node), i
	}
	var choice struct{ Node string }
	err := entry.Call(ctx, http.MethodPost, "/api/v1/shoal/lives/"+uuid+"/server"+query, map[string]any{"reachable": reachable}, &choice)
	return byID[choice.Node], err
}

func TestViewersSpread(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallel(t, 10*time.Second)
	const viewers = 300
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}})
	c.awaitServers()
	ctx, uuid := waitContext(t), c.id("stage")

	swarms := map[int]bool{}
	for range 3 {
		i, err := c.arrive(ctx, uuid, "?sharing=true")
		assert.NoError(t, err)
		swarms[i] = true
	}
	if len(swarms) != 1 {
		t.Errorf("viewers who share were sent to nodes %v, want one node", swarms)
	}

	assigned := make([]int, viewers)
	var wg sync.WaitGroup
	for i := range viewers {
		wg.Go(func() {
			var err error
			if assigned[i], err = c.arrive(ctx, uuid, ""); err == nil {
				err = sendHeartbeat(ctx, c.nodes[assigned[i]], uuid, i)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	counts := make([]int, len(c.nodes))
	for _, i := range assigned {
		counts[i]++
	}
	t.Logf("viewers per node: %v", counts)
	// On an overloaded machine, viewers and assignments can expire before all have arrived.
	if least, most := slices.Min(counts), slices.Max(counts); least == 0 || testenv.Bench() && 5*most > 6*least {
		t.Errorf("viewers per node: %v, want them within 20 %% of each other", counts)
	}

	// Neither the list nor the page reveals a node's address to a viewer behind a proxy.
	for _, path := range []string{serversPath, "/w/" + uuid} {
		for proxy, want := range map[string]bool{"": true, "198.51.100.7": false} {
			res, err := c.nodes[0].Anonymous().Send(waitContext(t), http.MethodGet, path, http.Header{"X-Forwarded-For": {proxy}}, nil, 0)
			assert.NoError(t, err)
			var reply bytes.Buffer
			assert.NoError(t, res.Write(&reply))
			if got := strings.Contains(reply.String(), c.nodes[1].HTTP); got != want {
				t.Errorf("%s with X-Forwarded-For %q names another node: %t", path, proxy, got)
			}
		}
	}
}

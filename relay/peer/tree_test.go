package peer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay/fanout"
)

// machine describes a node. Nodes behind different routers cannot reach each other.
type machine struct {
	name, router, site string
	uplink             int64
}

func nodeID(name string) string { return fmt.Sprintf("%-8s", name) }

// topologyAt returns what one machine learns of a cluster that carries a 2 Mbit/s stream.
func topologyAt(self machine, all []machine) (vertices []nodes.Vertex) {
	linked := func(a, b machine) bool { return a.router == "" || b.router == "" || a.router == b.router }
	for _, m := range all {
		v := nodes.Vertex{ID: nodeID(m.name), Site: m.site}
		if linked(self, m) {
			v.Connectivity = &nodes.Connectivity{Uplink: m.uplink, Ingest: 2e6}
			for _, other := range all {
				link := nodes.Neighbor{Key: nodeID(other.name), RTT: 20 * time.Millisecond, BehindNAT: other.router != ""}
				if m.router != "" && m.router == other.router {
					link.RTT, link.BehindNAT = 0, false
				}
				if other != m && linked(m, other) {
					v.Neighbors = append(v.Neighbors, link)
				}
			}
		}
		vertices = append(vertices, v)
	}
	return vertices
}

// routesOf returns the route that each node chooses, from its own view, when the first one ingests.
func routesOf(shadow string, all []machine) map[string][]string {
	routes := map[string][]string{}
	for _, m := range all[1:] {
		routes[m.name] = strings.Fields(strings.Join(treeRoute(id, nodeID(m.name), nodeID(all[0].name), nodeID(shadow), topologyAt(m, all)), " "))
	}
	return routes
}

func TestTreeRoute(t *testing.T) {
	type parents = map[string]string
	venue, a, b, c := machine{name: "venue", router: "hall"}, machine{name: "a"}, machine{name: "b"}, machine{name: "c"}
	for name, tt := range map[string]struct {
		all  []machine
		want parents
	}{
		"public nodes":         {[]machine{a, b, c}, parents{"b": "a", "c": "a"}},
		"venue behind NAT":     {[]machine{venue, a, b, c}, parents{"a": "b", "b": "venue", "c": "b"}},
		"two nodes at a venue": {[]machine{venue, {name: "foyer", router: "hall"}, a, b}, parents{"foyer": "venue", "a": "b", "b": "venue"}},
		"two venues":           {[]machine{venue, {name: "b", router: "home"}, a}, parents{"b": "a", "a": "venue"}},
		"into a venue":         {[]machine{a, {name: "b", router: "hall", site: "hall"}, venue}, parents{"b": "venue", "venue": "a"}},
		"narrow uplink":        {[]machine{{name: "a", uplink: 5e6}, b, c}, parents{"b": "a", "c": "b"}},
		"narrow shadow":        {[]machine{venue, a, {name: "b", uplink: 1e6}}, parents{"a": "venue", "b": "a"}},
		"site":                 {[]machine{a, {name: "b", site: "cloud"}, {name: "c", site: "cloud"}}, parents{"b": "a", "c": "b"}},
		"site across routers":  {[]machine{{name: "venue", router: "hall", site: "x"}, {name: "a", site: "x"}, b}, parents{"a": "venue", "b": "venue"}},
	} {
		got := parents{}
		for node, route := range routesOf("b", tt.all) {
			got[node] = route[0]
		}
		if name == "into a venue" && got["b"] == "a" { // either may be the entry
			tt.want = parents{"b": "a", "venue": "b"}
		}
		if !maps.Equal(got, tt.want) {
			t.Errorf("%s: parents = %v, want %v", name, got, tt.want)
		}
	}
}

// Each node plans alone. Together they must form one tree, and know their place after a failure.
func TestNodesAgreeOnTheTree(t *testing.T) {
	all := []machine{{name: "venue", router: "hall"}}
	for i := range 24 {
		m := machine{name: fmt.Sprint("n", i)}
		if i%3 == 2 {
			m.router = m.name
		}
		all = append(all, m)
	}
	routes, children := routesOf("n0", all), map[string]int{}
	for node, route := range routes {
		children[route[0]]++
		for at, depth := node, 0; at != "venue"; at = routes[at][0] {
			if depth++; depth > fanout.MaxDepth {
				t.Fatalf("%s does not reach the ingest node: %v", node, routes)
			}
		}
	}
	if children["venue"] != 1 || slices.Max(slices.Collect(maps.Values(children))) > fanout.MaxChildren {
		t.Errorf("children per node: %v", children)
	}
	for node, after := range routesOf("n0", slices.Delete(all, 1, 2)) {
		if before := routes[node]; before[0] == "n0" && before[1] != after[0] {
			t.Errorf("%s falls back to %s, but its next parent is %s", node, before[1], after[0])
		}
	}
}

func TestRouterWaitsForOlderNodes(t *testing.T) {
	all, upgraded, index := []machine{{name: "venue", router: "hall"}, {name: "a"}, {name: "b"}}, false, uint64(0)
	r := &Router{
		Self: nodeID("a"), Online: func() []Node { return nil }, Index: func() uint64 { index++; return index },
		Owners:   func() map[media.LiveID]string { return map[media.LiveID]string{id: nodeID("venue")} },
		Shadow:   func(media.LiveID) string { return nodeID("b") },
		Topology: func() ([]nodes.Vertex, bool) { return topologyAt(all[1], all), upgraded },
	}
	for _, want := range []string{"venue", "b"} {
		if got, _ := r.Source(id); got != nodeID(want) {
			t.Errorf("upgraded = %t: source is %q, want %q", upgraded, got, want)
		}
		upgraded = true
	}
}

// A parent that has lost power accepts requests and never answers, so it must not be tried first.
func TestSilentParentIsReplacedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, _, child := w.node("a", ""), w.node("parent", ""), w.node("child", "parent", "a")
		w.own("a")
		f := a.begin(t, one)
		f.frames(60)
		follow1(t, child)
		w.silence("parent")
		f.frames(50)
		time.Sleep(readTimeout + retryDelay)
		synctest.Wait()
		if a.lists() != child.lists() {
			t.Errorf("the child is behind, and relays from %q", child.Following()[id])
		}
	})
}

// A missed heartbeat can change the tree while the current source works.
func TestSourceIsKeptUntilTheNewParentHasTheStream(t *testing.T) {
	for _, silent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestCluster(t)
			defer w.close()
			a, _, child := w.node("a", ""), w.node("parent", ""), w.node("child", "", "a")
			w.own("a")
			f := a.begin(t, one)
			f.frames(60)
			follow1(t, child)
			want := "parent"
			if silent {
				w.silence("parent")
				want = "a"
			}
			w.mu.Lock()
			w.parents = map[string]string{"child": "parent"}
			w.mu.Unlock()
			for i := range 20 {
				f.frames(5)
				time.Sleep(200 * time.Millisecond)
				if synctest.Wait(); a.lists() != child.lists() {
					t.Fatalf("silent = %t: the child is behind after %d parts", silent, i+1)
				}
			}
			if got := child.Following()[id]; got != want {
				t.Errorf("silent = %t: the source is %q, want %q", silent, got, want)
			}
		})
	}
}

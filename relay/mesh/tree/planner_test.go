package tree

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
	"shoal/relay/mesh/wire"
)

// TestInvariants checks the routes that peers hold after random joins, departures, reports and drops.
func TestInvariants(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	var p Planner
	routes, slots := map[wire.PeerID]wire.Route{}, map[wire.PeerID]int{}
	apart := func(id wire.PeerID) string { return []string{"proxy", "", ""}[id%3] }
	for step := range testenv.Scale(1000, 50_000) {
		now, id := time.Duration(step)*PlanInterval, wire.PeerID(1+random.IntN(60))
		route, present := routes[id]
		var dropped wire.PeerID
		switch action := random.IntN(6); {
		case !present:
			p.Join(id, apart(id))
			p.SetNetwork(id, []string{"", "office", "school", "home"}[random.IntN(4)])
			p.SetRTT(id, time.Duration(random.IntN(200))*time.Millisecond)
			routes[id], slots[id] = wire.Route{}, 0
		case action == 0:
			p.Leave(id)
			delete(routes, id)
		case action == 1:
			dropped = route[0].Parent
			p.Drop(now, id, dropped)
		default:
			slots[id] = random.IntN(1 + random.IntN(wire.MaxSlots+1))
			p.Report(id, wire.Report{Slots: slots[id], Received: 1})
		}
		for _, change := range p.Plan(now) {
			routes[change.Peer] = change.Route
		}
		if route = routes[id]; slices.Contains(route.Neighbors(), dropped) {
			t.Fatalf("step %d: a dropped link was assigned again", step)
		}
		for id, route := range routes {
			used := 0
			for tree, at := range route {
				used += len(at.Children)
				ok := at.Depth <= wire.MaxDepth && (at.Parent == 0 || slices.Contains(routes[at.Parent][tree].Children, id))
				for _, child := range at.Children {
					below := routes[child][tree]
					ok = ok && below.Parent == id && below.Depth == at.Depth+1 && (apart(id) == "" || apart(child) == "")
				}
				if !ok || used > slots[id] {
					t.Fatalf("step %d: peer %d with %d slots has route %+v", step, id, slots[id], route)
				}
			}
		}
	}
}

func TestOnlyProvenPeersDemoteAParent(t *testing.T) {
	for received, wantChild := range []bool{true, false} {
		var p Planner
		p.Join(1, "")
		p.Report(1, wire.Report{Slots: wire.MaxSlots})
		linked := false
		for id := range wire.PeerID(maxChildDrops + 1) {
			p.Join(id+2, "")
			p.Report(id+2, wire.Report{Received: received})
			p.Plan(0)
			linked = p.Drop(0, id+2, 1)
		}
		if linked != wantChild {
			t.Errorf("after complaints from peers that received %d bytes: new child = %v", received, linked)
		}
	}
}

func TestExcusedLinksCountAgainstNobody(t *testing.T) {
	var p Planner
	p.Join(1, "")
	p.Report(1, wire.Report{Slots: wire.MaxSlots})
	p.Join(2, "")
	p.Report(2, wire.Report{Received: 1})
	for i := range 2 * maxFailures {
		now := time.Duration(i) * relayDropTTL
		p.Plan(now)
		if !p.Excuse(now, 2, 1) {
			t.Fatalf("the peers were not linked again after %d excused drops", i)
		}
	}
}

// TestPlanLimited checks that a departure near the root replaces few links at a time, and that the
// trees still become as shallow as they were.
func TestPlanLimited(t *testing.T) {
	var p Planner
	var now time.Duration
	routes := map[wire.PeerID]wire.Route{}
	plan := func() (newParents int) {
		now += PlanInterval
		for _, change := range p.PlanLimited(now, 1) {
			for tree, at := range change.Route {
				if at.Parent != 0 && at.Parent != routes[change.Peer][tree].Parent {
					newParents++
				}
			}
			routes[change.Peer] = change.Route
		}
		return newParents
	}
	for id := wire.PeerID(1); id <= 50; id++ {
		p.Join(id, "")
		p.Report(id, wire.Report{Slots: int(id % 2 * 9)})
		for range 5 {
			plan()
		}
	}
	const leaver, orphans = 3, 9
	p.Leave(leaver)
	delete(routes, leaver)
	// Each orphan, and the one peer that moves, may displace a peer that does not upload.
	for range 40 {
		if n := plan(); n > 2*(orphans+1) {
			t.Fatalf("%d links were replaced at once", n)
		}
	}
	for id, route := range routes {
		for _, at := range route {
			if at.Depth > 5 || at.Parent == 0 && id != 1 {
				t.Errorf("peer %d is left at %+v", id, at)
			}
		}
	}
}

package tree

import (
	"testing"
	"time"

	"shoal/relay/mesh/wire"
)

func TestRelayIsARootForViewersWhoCannotUpload(t *testing.T) {
	const viewers, uploader, relay = 20, 21, 22
	var p Planner
	for id := range wire.PeerID(viewers) {
		p.Join(id+1, "")
		p.Report(id+1, wire.Report{Received: 1})
	}
	p.Join(uploader, "")
	p.Report(uploader, wire.Report{Slots: wire.MaxSlots})
	if p.Plan(0); p.CopiesFromNode() != viewers+1-wire.MaxSlots/wire.Trees {
		t.Errorf("%d copies without a relay", p.CopiesFromNode())
	}
	p.Join(relay, "")
	p.SetRelay(relay)
	p.Report(relay, wire.Report{Slots: 30 * wire.Trees})
	if p.Plan(0); p.CopiesFromNode() != 0 || !p.HasChildren(relay) {
		t.Errorf("%d copies with a relay", p.CopiesFromNode())
	}
	for _, position := range p.byID[relay].route {
		if position.Parent != 0 {
			t.Errorf("the relay has a parent: %+v", position)
		}
	}

	// It survives as many complaints as would demote a viewer, but not those of most children.
	dropped := 0
	for id := wire.PeerID(1); id <= viewers; id++ {
		if p.Drop(0, id, relay) {
			dropped++
		}
		if p.Plan(0); dropped == maxChildDrops && !p.HasChildren(relay) {
			t.Fatalf("demoted after %d complaints", dropped)
		}
	}
	if p.byID[relay].slots != 0 {
		t.Errorf("not demoted after %d complaints", dropped)
	}
}

func TestViewersReturnToARelay(t *testing.T) {
	const relay, viewers = 1, 6
	var p Planner
	for id := range wire.PeerID(viewers + 1) {
		p.Join(id+1, "")
		p.Report(id+1, wire.Report{Received: 1})
	}
	p.SetRelay(relay)
	p.Report(relay, wire.Report{Slots: viewers * wire.Trees})
	var now time.Duration
	p.Plan(now)
	for _, seconds := range []time.Duration{4, 8, 16, 32, 60, 60} {
		for id := range wire.PeerID(viewers) {
			p.Drop(now, id+2, relay)
		}
		dropped := now
		for ; p.CopiesFromNode() > 0 && now-dropped < time.Hour; p.Plan(now) {
			now += PlanInterval
		}
		if now-dropped != seconds*time.Second {
			t.Fatalf("the viewers returned after %v, want %v", now-dropped, seconds*time.Second)
		}
	}
}

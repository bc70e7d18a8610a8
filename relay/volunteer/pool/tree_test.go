package pool

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"shoal/relay/fanout"
	"shoal/relay/volunteer/link"
)

const stream = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

var streams = []link.Stream{{ID: stream}}

func newCandidates(count, slots int) (all []candidate) {
	for i := range count {
		all = append(all, candidate{
			id: fmt.Sprint("r", i), address: netip.AddrPortFrom(netip.AddrFrom4([4]byte{203, 0, 113, byte(i)}), 4000),
			rtt: time.Duration(10+i) * time.Millisecond, report: &link.Report{Places: []link.Place{{Stream: stream, Slots: slots}}},
		})
	}
	return all
}

// fedByNode checks every relay's directive, and lists the relays without a parent.
func fedByNode(t *testing.T, plan trees, all []candidate) (ids []string) {
	t.Helper()
	for _, c := range all {
		line, _ := json.Marshal(plan.directiveFor(c.id, link.Directive{Node: "a", Streams: streams}))
		d, err := link.ParseDirective(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		s := d.Streams[0]
		if len(s.Children) > c.report.Places[0].Slots {
			t.Errorf("%s has %d children", c.id, len(s.Children))
		}
		if s.Parent == nil {
			ids = append(ids, c.id)
		} else if p := plan[stream][s.Parent.ID]; p.depth != s.Depth-1 || !slices.ContainsFunc(p.children, func(p link.Peer) bool { return p.ID == c.id }) {
			t.Errorf("%s at depth %d has the parent %+v", c.id, s.Depth, p)
		}
	}
	return ids
}

func TestThirtyRelaysCostThreeCopies(t *testing.T) {
	all := newCandidates(30, 2)
	var plan trees
	for joined := range all {
		plan = plan.next(streams, all[:joined+1])
	}
	if direct := fedByNode(t, plan, all); len(direct) != rootSlots {
		t.Errorf("the node feeds %v", direct)
	}
	if again := plan.next(streams, all); !reflect.DeepEqual(again, plan) {
		t.Error("the tree changes by itself")
	}

	repaired := plan.next(streams, all[1:])
	if direct := fedByNode(t, repaired, all[1:]); len(direct) != rootSlots {
		t.Errorf("after a failure, the node feeds %v", direct)
	}
	for id, p := range repaired[stream] {
		if old := plan[stream][id].parent; !reflect.DeepEqual(old, p.parent) && (old == nil || old.ID != "r0") {
			t.Errorf("%s moved from %v to %v, although its parent has not failed", id, old, p.parent)
		}
	}
}

func TestComplaints(t *testing.T) {
	all := newCandidates(16, fanout.MaxChildren)
	plan := trees{}.next(streams, all)
	complain := func(child link.Peer) {
		c := all[slices.IndexFunc(all, func(c candidate) bool { return c.id == child.ID })]
		c.report.Failed = append(c.report.Failed, "r0")
	}
	children := plan[stream]["r0"].children
	for _, child := range children[:maxComplaints] {
		complain(child)
	}
	plan = plan.next(streams, all)
	now := plan[stream]["r0"].children
	if !reflect.DeepEqual(children[maxComplaints:], slices.DeleteFunc(slices.Clone(children), func(p link.Peer) bool {
		return !slices.ContainsFunc(now, func(q link.Peer) bool { return p.ID == q.ID })
	})) {
		t.Errorf("children went from %v to %v, want only the content one kept", children, now)
	}
	for _, child := range now {
		complain(child)
	}
	if plan = plan.next(streams, all); len(plan[stream]["r0"].children) > 0 || len(fedByNode(t, plan, all)) > rootSlots {
		t.Errorf("after all children complained: %+v", plan)
	}
}

func TestComplaintsDoNotLoadTheNode(t *testing.T) {
	all := newCandidates(30, fanout.MaxChildren)
	plan := trees{}.next(streams, all)
	for range 2 * maxComplaints {
		for _, c := range all[20:] {
			if parent := plan[stream][c.id].parent; parent != nil {
				c.report.Failed = append(c.report.Failed, parent.ID)
			}
		}
		plan = plan.next(streams, all)
		if direct := fedByNode(t, plan, all); len(direct) > rootSlots {
			t.Fatalf("the node feeds %v", direct)
		}
	}
}

func TestRelaysThatCannotHaveAParent(t *testing.T) {
	all := newCandidates(10, fanout.MaxChildren)
	all[7].address = netip.MustParseAddrPort("192.168.1.7:4000")
	all[8].address = netip.MustParseAddrPort("[2001:db8::8]:4000")
	all[9].report.Failed = []string{"r0", "r1", "r2", "r3", "r4", "r5", "r6"}
	direct := fedByNode(t, trees{}.next(streams, all), all)
	if !slices.Equal(direct[len(direct)-3:], []string{"r7", "r8", "r9"}) {
		t.Errorf("the node feeds %v", direct)
	}
}

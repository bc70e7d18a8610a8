package floating

import (
	"cmp"
	"net/netip"
)

// report is the status that a node sends to the others for the election. Fields may be added, but
// not changed.
type report struct {
	Address netip.Addr `json:"address"`
	// Holder is the node that holds the address, as far as the sender knows.
	Holder   string  `json:"holder,omitempty"`
	Eligible bool    `json:"eligible,omitempty"` // whether the sender can hold the address
	Problem  Problem `json:"problem,omitzero"`
	Activity
}

// Activity describes a node's health and load, which determine its rank in the election.
type Activity struct {
	// Healthy is false for a node that should hold the address only if no other node can.
	Healthy bool `json:"healthy,omitempty"`
	// Streams counts the encoders that are sending to the node.
	Streams int  `json:"streams,omitempty"`
	Viewers bool `json:"viewers,omitempty"` // whether the node has any viewers
	// Ports describes the listeners, which should be the same on all nodes.
	Ports string `json:"ports,omitempty"`
}

// reports holds the reports of all reachable nodes, including this one, by node ID.
type reports map[string]report

// best returns the highest ranked node for which match returns true, or "" if there is none. Nodes
// are ranked by number of streams, then health, then having viewers, and finally by lowest ID.
func (all reports) best(match func(id string, r report) bool) (best string) {
	for id, r := range all {
		b := all[best]
		outranksBest := cmp.Or(
			cmp.Compare(r.Streams, b.Streams),
			compareBool(r.Healthy, b.Healthy),
			compareBool(r.Viewers, b.Viewers),
			cmp.Compare(best, id), // reversed, so that the lower ID wins
		) > 0
		if match(id, r) && (best == "" || outranksBest) {
			best = id
		}
	}
	return best
}

// holder returns the node that holds the address. If several nodes hold it, holder returns the one
// with the highest rank. Only that node may keep the address.
func (all reports) holder() string {
	return all.best(func(id string, r report) bool { return r.Holder == id })
}

// shouldHold reports whether this node, whose ID is self, must take or keep the address. A node
// never takes the address from another holder. An unhealthy holder without streams gives the
// address up if a healthy node is eligible. If there is no holder, the best healthy node takes the
// address, or the best eligible node if none is healthy.
func (all reports) shouldHold(self string) bool {
	local, holder := all[self], all.holder()
	isHeldByOther := holder != "" && holder != self
	if !local.Eligible || isHeldByOther {
		return false
	}
	if holder == self && (local.Healthy || local.Streams > 0) {
		return true
	}
	bestHealthy := all.best(func(_ string, r report) bool { return r.Eligible && r.Healthy })
	if holder == self {
		return bestHealthy == "" // this node is unhealthy and has no streams
	}
	bestEligible := all.best(func(_ string, r report) bool { return r.Eligible })
	return self == cmp.Or(bestHealthy, bestEligible)
}

// hasOtherHolder reports whether any node knows of a holder other than self.
func (all reports) hasOtherHolder(self string) bool {
	return all.best(func(_ string, r report) bool { return r.Holder != "" && r.Holder != self }) != ""
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

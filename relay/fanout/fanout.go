// Package fanout arranges the machines that carry a stream into a tree. It has no I/O, clock or
// randomness, so machines that know the same members compute the same tree. A member's slots are
// the number of copies of the stream that it can send.
package fanout

import (
	"cmp"
	"slices"
	"time"
)

const (
	// MaxChildren is the highest recommended value for Member.Slots.
	MaxChildren = 4
	// MaxDepth is the maximum number of hops between the root and any member.
	MaxDepth = 8
	// None is the parent of the root, and of members that cannot be reached.
	None = -1

	// maxLocalChildren limits a member's children on its own network. They do not use its slots.
	maxLocalChildren = 8
	// hopCost is added to the round-trip time of each link, so that a path with more hops is chosen
	// only if it is clearly faster.
	hopCost = 30 * time.Millisecond
)

// Member is a machine that can receive the stream.
type Member struct {
	// Network names the member's local network. It is empty if no other member shares that network.
	// The stream enters each network only once.
	Network string
	// Slots is how many children the member can feed outside its network.
	Slots int
	// Spare is how many additional children the member accepts when no member has a free slot.
	Spare int
	// Early marks a member that receives the stream even without viewers, such as a standby node.
	// If such a member has slots, it is placed before all other members.
	Early bool
}

// RTT returns the round-trip time between two members, or false if parent cannot feed child.
type RTT func(parent, child int) (time.Duration, bool)

// Slots returns how many copies of a stream fit into an uplink, up to MaxChildren. Both rates are
// in bit/s, and zero stands for no limit.
func Slots(uplink, stream int64) int {
	if uplink <= 0 || stream <= 0 {
		return MaxChildren
	}
	return int(min(uplink/stream, MaxChildren))
}

// Plan returns the index of each member's parent. The first member is the root, and the order of
// the other members breaks ties.
//
// Members with more slots are placed first. Each member gets the parent through which the stream
// reaches it soonest. The root exceeds its slots only for members that no other member can feed.
func Plan(members []Member, rtt RTT) (parents []int) { return plan(members, rtt, nil) }

// Replan is like Plan, but members keep their previous parents if they can, because a member needs
// its own copy from the root while it switches parents. If the root would exceed its slots, Replan
// moves members anyway. It first tries moving only the members that have no slots.
func Replan(members []Member, rtt RTT, previous []int) (parents []int) {
	// uploaderParents keeps the previous parents of only those members that can feed others.
	uploaderParents := slices.Clone(previous)
	for i, m := range members {
		if m.Slots == 0 {
			uploaderParents[i] = None
		}
	}
	parents = plan(members, rtt, previous)
	// While the root has too many children, try plans that keep fewer of the previous parents:
	// first only those of members that can feed others, and then none (nil).
	for _, keptParents := range [][]int{uploaderParents, nil} {
		if rootChildren(parents) <= members[0].Slots {
			break
		}
		alternative := plan(members, rtt, keptParents)
		if rootChildren(alternative) < rootChildren(parents) {
			parents = alternative
		}
	}
	return parents
}

// rootChildren counts the members whose parent is the root, which is member 0.
func rootChildren(parents []int) (n int) {
	for _, p := range parents {
		if p == 0 {
			n++
		}
	}
	return n
}

// plan builds the tree. If previous is not nil, members keep those parents where they can.
func plan(members []Member, rtt RTT, previous []int) (parents []int) {
	t := tree{members: members, rtt: rtt, positions: make([]position, len(members)), placed: []int{0}}
	for i := range t.positions {
		t.positions[i].parent = None
	}
	waiting := t.order()
	if previous != nil {
		t.restore(waiting, previous)
	}
	limit := slotVacancy
	for len(waiting) > 0 && limit <= overflowVacancy {
		waitingBefore := len(waiting)
		waiting = t.placeAll(waiting, limit)
		// After any progress, start again with the best kind of vacancy. A newly placed member may
		// be the only possible parent of a member that is still waiting.
		if len(waiting) < waitingBefore {
			limit = slotVacancy
		} else {
			limit++
		}
	}
	for _, p := range t.positions {
		parents = append(parents, p.parent)
	}
	return parents
}

// restore rebuilds as much of the previous tree as fits, and places the members that are new.
func (t *tree) restore(waiting, previous []int) {
	for _, child := range waiting {
		if parent := previous[child]; parent != None {
			t.positions[parent].previousChildren = append(t.positions[parent].previousChildren, child)
		}
	}
	t.reattach(0) // start from the root
	// Place the members that have no previous parent first. Placing a member also reattaches
	// its previous descendants.
	newMembers := slices.DeleteFunc(slices.Clone(waiting), func(i int) bool { return previous[i] != None })
	t.placeAll(newMembers, slotVacancy)
}

// vacancy classifies how a parent can accommodate another child. Lower values are better.
type vacancy int

const (
	localVacancy    vacancy = iota // the child is on the parent's network
	slotVacancy                    // the parent has a free slot
	spareVacancy                   // the parent has spare room; see Member.Spare
	overflowVacancy                // the root exceeds its slots
	noVacancy                      // there is no room
)

// position is a member's place in the tree, and the number of children that it feeds.
type position struct {
	parent, depth        int
	delay                time.Duration // sum of the links' costs from the root
	localUsed, slotsUsed int
	previousChildren     []int // children in the previous tree
}

// tree is the state of a tree while it is being planned. Members are identified by their index.
type tree struct {
	members   []Member
	rtt       RTT
	positions []position
	placed    []int // members that have a position, starting with the root
}

// order returns the members other than the root, in the order in which they choose parents.
func (t *tree) order() []int {
	var all []int
	distance := make([]time.Duration, len(t.members))
	for i := 1; i < len(t.members); i++ {
		all = append(all, i)
		var ok bool
		if distance[i], ok = t.rtt(0, i); !ok {
			distance[i] = time.Hour // the root cannot feed this member, so it sorts as the farthest
		}
	}
	rank := func(m Member) int {
		if m.Early && m.Slots > 0 {
			return 1 << 30 // more than any number of slots
		}
		return m.Slots
	}
	slices.SortStableFunc(all, func(a, b int) int {
		return cmp.Or(cmp.Compare(rank(t.members[b]), rank(t.members[a])), cmp.Compare(distance[a], distance[b]))
	})
	return all
}

// placeAll places members in vacancies no worse than limit, and returns the members that are still
// unplaced. It stops as soon as a placement exceeds a parent's slots, because the newly placed
// member may have free slots for the remaining members.
func (t *tree) placeAll(waiting []int, limit vacancy) (unplaced []int) {
	for i, child := range waiting {
		if t.positions[child].parent != None {
			continue
		}
		if !t.place(child, limit, t.placed) {
			unplaced = append(unplaced, child)
		} else if limit > slotVacancy {
			return append(unplaced, waiting[i+1:]...)
		}
	}
	return unplaced
}

// reattach gives a member its previous children, as long as it has room for them.
func (t *tree) reattach(parent int) {
	for _, child := range t.positions[parent].previousChildren {
		if t.positions[child].parent == None {
			t.place(child, slotVacancy, []int{parent})
		}
	}
}

// place attaches a child to the best candidate parent, and reports whether it found one. It skips
// candidates whose vacancy is worse than the limit.
func (t *tree) place(child int, limit vacancy, candidates []int) bool {
	best, bestVacancy, bestDelay := None, limit, time.Duration(0)
	for _, parent := range candidates {
		k := t.vacancy(parent, child)
		if k > bestVacancy {
			continue
		}
		rtt, ok := t.rtt(parent, child)
		d := t.positions[parent].delay + rtt + hopCost
		isBetter := best == None || k < bestVacancy || d < bestDelay
		if ok && isBetter {
			best, bestVacancy, bestDelay = parent, k, d
		}
	}
	if best == None {
		return false
	}
	if bestVacancy == localVacancy {
		t.positions[best].localUsed++
	} else {
		t.positions[best].slotsUsed++
	}
	p := &t.positions[child]
	p.parent, p.depth, p.delay = best, t.positions[best].depth+1, bestDelay
	t.placed = append(t.placed, child)
	t.reattach(child)
	return true
}

// vacancy returns the best kind of room that parent has for child.
func (t *tree) vacancy(parent, child int) vacancy {
	m, p := &t.members[parent], &t.positions[parent]
	switch {
	case p.depth == MaxDepth:
		return noVacancy
	case m.Network != "" && m.Network == t.members[child].Network && p.localUsed < maxLocalChildren:
		return localVacancy
	case p.slotsUsed < m.Slots:
		return slotVacancy
	case parent == 0: // the root
		return overflowVacancy
	case p.slotsUsed < m.Slots+m.Spare:
		return spareVacancy
	}
	return noVacancy
}

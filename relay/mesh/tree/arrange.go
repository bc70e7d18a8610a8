package tree

import (
	"cmp"
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

// This file arranges one distribution tree. A root is a peer without a parent, which gets its parts
// from the node (the server). A slot is room for one child, and an uploader is a peer with at least
// one slot in this tree. A peer with seeksLocal set prefers a parent on its own network.

const (
	// Moving to another parent costs a new connection. A peer that has a parent therefore moves at
	// most once per moveInterval, and only if it gets at least minGain levels closer to the root.
	moveInterval = 4 * time.Second
	minGain      = 2 // levels
	// maxCandidates bounds the search on each level, which keeps planning linear.
	maxCandidates = 32
)

// vertex is a member's place in one tree.
type vertex struct {
	*member
	tree     int
	parent   *vertex
	children []*vertex
	moveAt   time.Duration // earliest time of a voluntary move
}

// capacity returns how many children v can have in this tree. The member's slots are divided evenly
// among the trees. The peer ID decides which trees get the remainder, so that no tree is favored.
func (v *vertex) capacity() int {
	roundUp := (int(v.id%wire.Trees) + v.tree) % wire.Trees // each of 0 to Trees-1 in exactly one tree
	return (v.slots + roundUp) / wire.Trees
}

func (v *vertex) hasRoom() bool { return len(v.children) < v.capacity() }

// nonUploadingChild returns a child that cannot take children, or nil.
func (v *vertex) nonUploadingChild() *vertex {
	for _, child := range v.children {
		if child.capacity() == 0 {
			return child
		}
	}
	return nil
}

func (v *vertex) depth() (n int) {
	for ; v.parent != nil; v = v.parent {
		n++
	}
	return n
}

func (v *vertex) height() (n int) {
	for _, child := range v.children {
		n = max(n, child.height()+1)
	}
	return n
}

func (v *vertex) size() int {
	n := 1
	for _, child := range v.children {
		n += child.size()
	}
	return n
}

func (v *vertex) detach() {
	if v.parent != nil {
		v.parent.children = slices.DeleteFunc(v.parent.children, func(c *vertex) bool { return c == v })
		v.parent = nil
	}
}

// trimChildren detaches the newest children until at most the given number remain.
func (v *vertex) trimChildren(keep int) {
	for len(v.children) > keep {
		v.children[len(v.children)-1].detach()
	}
}

// mayHaveParent reports whether v may become a child of parent. That must not form a cycle, restore
// a dropped link or join peers with the same exclusion key.
func (v *vertex) mayHaveParent(parent *vertex) bool {
	for ancestor := parent; ancestor != nil; ancestor = ancestor.parent {
		if ancestor == v {
			return false
		}
	}
	d, dropped := v.drops[parent.id] // a drop records that one of the two peers closed their link
	isBarredByDrop := dropped && !d.expired
	sharesExclusionKey := v.exclusionKey != "" && v.exclusionKey == parent.exclusionKey
	return !isBarredByDrop && !sharesExclusionKey
}

// isChildOf reports whether m is a child of parent in any tree.
func (m *member) isChildOf(parent *member) bool {
	for tree := range m.vertices {
		if m.vertices[tree].parent == &parent.vertices[tree] {
			return true
		}
	}
	return false
}

// arrange rearranges one tree. It gives each root a parent if the depth limit allows, because every
// root costs the node a copy of the stream. It also moves up to maxMoves other peers closer to a
// root, and returns their number.
func arrange(now time.Duration, vertices []*vertex, maxMoves int) (moves int) {
	for _, v := range vertices {
		v.trimChildren(v.capacity())
		if v.seeksLocal {
			v.network.vacancies = vacancies{} // left over from the previous tree; offer refills it
		}
	}
	var open vacancies
	for _, v := range vertices {
		open.offer(v)
	}
	// Strong uploaders choose first. Among equal uploaders, the newest peers choose first, so that
	// the oldest peers remain roots.
	slices.SortFunc(vertices, func(a, b *vertex) int {
		return cmp.Or(cmp.Compare(b.capacity(), a.capacity()), cmp.Compare(b.id, a.id))
	})
	for _, v := range vertices {
		// This first pass places the roots that have no children. The second pass places the other
		// roots with their subtrees, and moves peers that already have a parent.
		if v.parent == nil && len(v.children) == 0 {
			open.improve(now, v)
		}
	}
	for _, v := range vertices {
		former := v.parent
		mayMove := now >= v.moveAt && moves < maxMoves
		if former == nil || mayMove {
			open.improve(now, v)
		}
		if former != nil && v.parent != former {
			moves++
		}
	}
	return moves
}

// vacancies lists possible parents, indexed by their depth. Entries go stale as peers move, and
// chooseParent removes them.
type vacancies struct {
	free         [wire.MaxDepth][]*vertex
	displaceable [wire.MaxDepth][]*vertex // parents of a child that does not upload
}

// offer adds v as a possible parent, both to this list and to the list of v's own network.
func (vs *vacancies) offer(v *vertex) {
	vs.add(v)
	if v.seeksLocal {
		v.network.vacancies.add(v)
	}
}

// improve gives v a parent if it has none. If v has a parent, improve may move it to a parent on
// its own network or to a parent much closer to the root.
func (vs *vacancies) improve(now time.Duration, v *vertex) {
	parent := vs.findBetterParent(v)
	if parent == nil {
		return
	}
	if !parent.hasRoom() {
		// Non-uploaders choose last, so this pass finds the detached child a new parent.
		parent.nonUploadingChild().detach()
	}
	v.detach()
	v.parent = parent
	v.moveAt = now + moveInterval
	parent.children = append(parent.children, v)
	vs.offer(v)
}

// findBetterParent returns the parent to which v should move, or nil if v should stay.
func (vs *vacancies) findBetterParent(v *vertex) *vertex {
	if v.isolated || v.isRelay {
		return nil // an isolated peer has lost too many parents, and a relay already has the stream
	}
	// maxDepth is the deepest level to which v may move. A peer with a parent must gain minGain
	// levels. A root may go to any level at which its subtree stays within wire.MaxDepth.
	maxDepth := v.depth() - minGain
	if v.parent == nil {
		maxDepth = wire.MaxDepth - v.height()
	}
	if !v.seeksLocal {
		return vs.find(v, maxDepth)
	}
	if v.hasLocalParent() {
		return v.network.vacancies.find(v, maxDepth)
	}
	// A first parent on v's own network is worth a move even to a deeper level. Leave room below v
	// for its subtree, and at least one level if v can upload. If there is no such parent, search
	// all networks.
	levelsBelow := max(v.height(), min(v.capacity(), 1))
	if parent := v.network.vacancies.find(v, wire.MaxDepth-levelsBelow); parent != nil {
		return parent
	}
	return vs.find(v, maxDepth)
}

func (vs *vacancies) add(v *vertex) {
	depth := v.depth()
	if depth < wire.MaxDepth && v.hasRoom() {
		vs.free[depth] = append(vs.free[depth], v)
	}
	if v.nonUploadingChild() != nil {
		vs.displaceable[depth] = append(vs.displaceable[depth], v)
	}
}

// find returns the shallowest possible parent for v, or nil. As its child, v would have a depth of
// at most maxDepth. An uploading peer may displace a peer that does not upload.
func (vs *vacancies) find(v *vertex, maxDepth int) (parent *vertex) {
	for depth := 0; depth < maxDepth && parent == nil; depth++ {
		parent = chooseParent(&vs.free[depth], v, func(p *vertex) bool { return p.hasRoom() && p.depth() == depth })
		if parent == nil && v.capacity() > 0 {
			canDisplace := func(p *vertex) bool { return p.nonUploadingChild() != nil && p.depth() == depth }
			parent = chooseParent(&vs.displaceable[depth], v, canDisplace)
		}
	}
	return parent
}

// chooseParent returns a parent for v, or nil. It prefers a peer that is not v's parent in any
// other tree, so that the other parents can supply missing parts if this parent fails. Among such
// peers, the shortest round-trip time wins. It also removes stale entries from the list.
func chooseParent(list *[]*vertex, v *vertex, valid func(*vertex) bool) (found *vertex) {
	foundIsParentElsewhere := false // found is already v's parent in another tree
	for i := 0; i < min(len(*list), maxCandidates); {
		p := (*list)[i]
		if !valid(p) {
			// Remove entry i by moving the first entry into its place and dropping the front.
			(*list)[i] = (*list)[0]
			*list = (*list)[1:]
			continue
		}
		isParentElsewhere := v.isChildOf(p.member)
		isBetter := found == nil ||
			foundIsParentElsewhere && !isParentElsewhere ||
			foundIsParentElsewhere == isParentElsewhere && p.rtt < found.rtt
		if isBetter && v.mayHaveParent(p) {
			found, foundIsParentElsewhere = p, isParentElsewhere
		}
		i++
	}
	return found
}

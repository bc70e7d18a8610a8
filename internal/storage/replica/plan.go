package replica

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/network/rendezvous"
)

// standing is a member and its liveness.
type standing struct {
	Node
	alive  bool
	lately bool // alive now or within grace, so it may just be restarting
}

// counts reports whether a replica on this node counts toward the target.
func (s *standing) counts() bool { return s.Media && !s.Draining && s.lately }

// view is one node's knowledge of a recording and its possible holders.
type view struct {
	self    string
	want    int
	nodes   []standing
	session string
	copies  []Copy               // replicas on nodes
	bucket  *Copy                // the bucket's replica, or nil
	here    bool                 // this node has files of the recording
	looked  map[string]time.Time // Copy.At of each remote replica already compared
}

// act is the action that a node takes for a recording.
type act uint8

const (
	nothing act = iota
	// lost: this node has a registered replica but no files.
	lost
	// settle: compare the local replica with the others, complete it and register it.
	settle
	// fetch: there are too few replicas, so create one, unless the nodes in step.before can.
	fetch
	// surplus: there are too many replicas, so remove the local one after verifying step.keep.
	surplus
)

// step is the next action for a recording.
type step struct {
	session string
	act     act
	lacking int      // number of replicas below the target
	bytes   int64    // size of the largest replica
	before  []string // fetch: nodes that rank before this one
	from    []string // settle, fetch: registered holders, best first, the bucket last
	keep    []string // surplus: holders whose replicas remain
}

// plan chooses this node's next step. It is deterministic, so nodes with the same knowledge agree.
func (v *view) plan() step {
	s := step{session: v.session}
	me := v.node(v.self)
	if me == nil || !me.Media {
		return s
	}
	own := v.of(v.self)
	whole := 0
	for i := range v.copies {
		s.bytes = max(s.bytes, v.copies[i].Bytes)
		if n := v.node(v.copies[i].Node); n != nil && n.counts() && v.copies[i].Whole {
			whole++
		}
	}
	if v.archived() {
		whole++
	}
	s.lacking = max(0, v.want-whole)
	s.from = v.sources()
	if v.archived() && (own == nil || !own.Whole) {
		s.from = append(s.from, Archive)
	}
	switch {
	case own != nil && !v.here:
		s.act = lost
	case v.here && (own == nil || !me.Draining && (!own.Whole || v.news(own))):
		s.act = settle
	case v.here:
		v.surplus(&s)
	case s.lacking > 0 && len(s.from) > 0 && !me.Draining:
		s.act = fetch
		for _, n := range v.ranked(func(n *standing) bool {
			o := v.of(n.ID)
			return n.alive && n.counts() && (o == nil || !o.Whole)
		}) {
			if n == v.self {
				break
			}
			s.before = append(s.before, n)
		}
	}
	return s
}

// archived reports whether the bucket has a complete replica.
func (v *view) archived() bool { return v.bucket != nil && v.bucket.Whole }

func (v *view) node(id string) *standing {
	for i := range v.nodes {
		if v.nodes[i].ID == id {
			return &v.nodes[i]
		}
	}
	return nil
}

// of returns a node's replica, or nil.
func (v *view) of(node string) *Copy {
	for i := range v.copies {
		if v.copies[i].Node == node {
			return &v.copies[i]
		}
	}
	return nil
}

// sources returns the other reachable nodes with a replica: complete ones first, then the largest.
func (v *view) sources() []string {
	var all []Copy
	for _, c := range v.copies {
		if n := v.node(c.Node); n != nil && n.alive && c.Node != v.self {
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b Copy) int {
		switch {
		case a.Whole != b.Whole && a.Whole:
			return -1
		case a.Whole != b.Whole:
			return 1
		}
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Node, b.Node))
	})
	var ids []string
	for _, c := range all {
		ids = append(ids, c.Node)
	}
	return ids
}

// news reports whether a reachable node has a replica that has not been compared yet and is newer
// than own. A larger replica counts too: its node may have been offline when own was registered.
func (v *view) news(own *Copy) bool {
	return slices.ContainsFunc(v.copies, func(c Copy) bool {
		n := v.node(c.Node)
		return n != nil && n.alive && c.Node != v.self && (c.At.After(own.At) || c.Bytes > own.Bytes) && !v.looked[c.Node].Equal(c.At)
	})
}

// surplus sets s to remove the local replica if it is not needed.
func (v *view) surplus(s *step) {
	holders := v.ranked(func(n *standing) bool {
		c := v.of(n.ID)
		return n.alive && n.counts() && c != nil && c.Whole
	})
	want := v.want
	if v.archived() {
		want = max(1, want-1) // the bucket counts, but one replica always stays on a node
	}
	if len(holders) <= want || !slices.Contains(holders[want:], v.self) {
		return
	}
	s.act, s.keep = surplus, slices.Clone(holders[:want])
	if v.archived() {
		s.keep = append(s.keep, Archive)
	}
}

// ranked returns the nodes for which f is true, in order of preference for this recording.
func (v *view) ranked(f func(*standing) bool) []string {
	var all []string
	for i := range v.nodes {
		if n := &v.nodes[i]; f(n) {
			all = append(all, n.ID)
		}
	}
	return rendezvous.Rank(v.session, all)
}

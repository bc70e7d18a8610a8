package nodes

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Picture is how all nodes are, as one of them sees it.
type Picture struct {
	Self       string
	Leader     string // "" while there is none
	Quorum     bool   // this node hears a majority
	Generation uint64
	Commands   int    // the version of the set of commands in force
	Nodes      []Node // by ID
	Links      []Reach
	Lives      []Live // by ID
}

// Node is one of them.
type Node struct {
	Member
	Vote   Vote
	Leader bool
	Alive  bool
	Heard  time.Time // when it was last heard; zero for this node and for one that never was
	// Soft is what it told last; nil if it told nothing.
	Soft *Soft
}

// Vote is a node's part in keeping the replicated state.
type Vote string

// The parts.
const (
	Voter   Vote = "voter"
	Standby Vote = "standby" // has the state, but no vote
	NoVote  Vote = "none"    // not yet, or no longer
)

// Reach is a link with what goes over it.
type Reach struct {
	Link
	SentRate, ReceivedRate float64 // bytes per second
}

// Live is a live that is in the memory of some node.
type Live struct {
	ID            string
	Owner, Shadow string // IDs of nodes; "" for none
	Holders       []Holder
	Viewers       int // on all nodes that are alive
}

// Holder is a node that has a live in its memory.
type Holder struct {
	Node    string
	From    string // the node from which it takes it; "" for the one that the encoder sends to, and where that is not known
	Viewers int    // who watch through it
}

// maxLives bounds the lives of a picture.
const maxLives = 1000

// Picture gives how the nodes are now. It reads the members anew; if that fails, the last list stays.
func (b *Board) Picture(ctx context.Context) (Picture, error) {
	members := *b.members.Load()
	if b.o.Members != nil {
		if all, err := b.o.Members(ctx); err == nil {
			members = all
			b.members.Store(&all)
		} else if len(members) == 0 {
			return Picture{}, err
		}
	}
	p := Picture{Self: b.o.Self, Leader: b.o.Self, Quorum: true}
	q := Quorum{Leader: b.o.Self, Servers: []Server{{b.o.Self, true}}}
	if b.o.Quorum != nil {
		q = b.o.Quorum()
		p.Leader, p.Quorum, p.Generation, p.Commands = q.Leader, q.Reached, q.Generation, q.Commands
	}
	for _, m := range b.withSelf(members) {
		p.Nodes = append(p.Nodes, b.node(m, &q))
	}
	if b.o.Links != nil {
		for _, l := range b.o.Links() {
			out, in := b.rates.get(l.ID)
			p.Links = append(p.Links, Reach{l, out, in})
		}
		slices.SortFunc(p.Links, func(x, y Reach) int { return cmp.Compare(x.ID, y.ID) })
	}
	p.Lives = b.lives(p.Nodes)
	return p, nil
}

// withSelf gives the members by ID, with this node among them: one that is alone has none.
func (b *Board) withSelf(members []Member) []Member {
	all := slices.Clone(members)
	if !slices.ContainsFunc(all, func(m Member) bool { return m.ID == b.o.Self }) {
		all = append(all, Member{ID: b.o.Self, Name: b.o.Name, Role: Media, URL: b.o.URL, Version: b.o.Version})
	}
	slices.SortFunc(all, func(x, y Member) int { return cmp.Compare(x.ID, y.ID) })
	return all
}

func (b *Board) node(m Member, q *Quorum) Node {
	n := Node{Member: m, Vote: NoVote, Leader: m.ID == q.Leader, Alive: b.alive(m.ID)}
	if i := slices.IndexFunc(q.Servers, func(s Server) bool { return s.ID == m.ID }); i >= 0 {
		n.Vote = Standby
		if q.Servers[i].Voter {
			n.Vote = Voter
		}
	}
	if s, ok := b.soft(m.ID); ok {
		n.Soft = &s
	}
	if m.ID != b.o.Self && b.o.Network != nil {
		_, n.Heard = b.o.Network.Soft(m.ID)
	}
	return n
}

// lives gathers what the living nodes hold.
func (b *Board) lives(all []Node) []Live {
	by := map[string]*Live{}
	for i := range all {
		n := &all[i]
		if n.Soft == nil || !n.Alive {
			continue
		}
		for _, h := range n.Soft.Held {
			l := by[h.Live]
			if l == nil {
				if len(by) == maxLives {
					continue
				}
				l = &Live{ID: h.Live}
				by[h.Live] = l
			}
			l.Viewers += h.Viewers
			l.Holders = append(l.Holders, Holder{n.ID, h.From, h.Viewers})
			if h.Owned {
				l.Owner = n.ID
			}
		}
	}
	lives := make([]Live, 0, len(by))
	for _, l := range by {
		if b.o.Claim != nil {
			if owner, shadow, ok := b.o.Claim(l.ID); ok {
				l.Owner, l.Shadow = owner, shadow
			}
		}
		lives = append(lives, *l)
	}
	slices.SortFunc(lives, func(x, y Live) int { return cmp.Compare(x.ID, y.ID) })
	return lives
}

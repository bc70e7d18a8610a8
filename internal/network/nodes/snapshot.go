package nodes

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Picture is a snapshot of the cluster as one node sees it.
type Picture struct {
	Self       string
	Leader     string // "" while there is none
	Quorum     bool   // this node is in contact with a majority
	Generation uint64
	Commands   int    // active command set version
	Nodes      []Node // sorted by ID
	Links      []LinkStats
	Lives      []Live // the live streams, sorted by ID
}

// Node is the status of one cluster member.
type Node struct {
	Member
	Vote        Vote
	Leader      bool
	Alive       bool
	LastContact time.Time // zero for this node or if there was none
	// Soft is the node's latest self-reported status, or nil.
	Soft *SoftState
}

// Vote is a node's role in Raft.
type Vote string

// Raft roles.
const (
	Voter   Vote = "voter"
	Standby Vote = "standby" // replicates the state, but does not vote
	NoVote  Vote = "none"    // not in the Raft configuration
)

// LinkStats is a Link with its throughput.
type LinkStats struct {
	Link
	SentRate, ReceivedRate float64 // bytes per second
}

// Live is a stream that at least one node has in memory.
type Live struct {
	ID            string
	Owner, Shadow string // IDs of the ingest node and its standby; "" for none
	Holders       []Holder
	Viewers       int // summed over all reachable nodes
}

// Holder is a node that has a stream in memory.
type Holder struct {
	Node    string
	From    string // upstream node; "" on the ingest node or if unknown
	Viewers int    // viewers on this node
}

// maxStreams limits the streams in a Picture.
const maxStreams = 1000

// Picture returns a current snapshot of the cluster. It rereads the members, and falls back to the
// previous list if that fails.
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
	// A standalone node has no Quorum function, and counts as its own leader and only voter.
	p := Picture{Self: b.o.Self, Leader: b.o.Self, Quorum: true}
	q := Quorum{Leader: b.o.Self, Servers: []Server{{ID: b.o.Self, Voter: true}}}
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
			p.Links = append(p.Links, LinkStats{l, out, in})
		}
		slices.SortFunc(p.Links, func(x, y LinkStats) int { return cmp.Compare(x.ID, y.ID) })
	}
	p.Lives = b.collectStreams(p.Nodes)
	return p, nil
}

// withSelf returns members sorted by ID, and adds this node if it is missing. A standalone node is
// never in the member list.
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
	if s, ok := b.statusOf(m.ID); ok {
		n.Soft = &s
	}
	if m.ID != b.o.Self && b.o.Network != nil {
		_, n.LastContact = b.o.Network.Soft(m.ID)
	}
	return n
}

// collectStreams collects the streams that the reachable nodes hold.
func (b *Board) collectStreams(all []Node) []Live {
	byID := map[string]*Live{}
	for i := range all {
		n := &all[i]
		if n.Soft == nil || !n.Alive {
			continue
		}
		for _, h := range n.Soft.Held {
			l := byID[h.Live]
			if l == nil {
				if len(byID) == maxStreams {
					continue
				}
				l = &Live{ID: h.Live}
				byID[h.Live] = l
			}
			l.Viewers += h.Viewers
			l.Holders = append(l.Holders, Holder{n.ID, h.From, h.Viewers})
			if h.Owned {
				l.Owner = n.ID
			}
		}
	}
	lives := make([]Live, 0, len(byID))
	for _, l := range byID {
		// The stream's claim, which names its ingest node, overrides what the nodes have reported.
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

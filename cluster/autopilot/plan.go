package autopilot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// mostVoters is how many nodes have a vote at most: more make every change slower and survive little more.
const mostVoters = 5

// Member is a node as the planner sees it.
type Member struct {
	ID       string
	Name     string
	Witness  bool
	Draining bool
	// Healthy is how long the node has been in reach without a break; 0 for one that is not. This node is always in reach.
	Healthy time.Duration
	// Gone is how long one has not been in reach; the Pilot knows.
	Gone time.Duration
}

// Server is a node as raft counts it.
type Server struct {
	ID    string
	Voter bool
}

// Act is what a step does.
type Act string

// The acts.
const (
	Nothing  Act = ""
	Add      Act = "add"      // as one without a vote
	Promote  Act = "promote"  // give it a vote
	Demote   Act = "demote"   // take its vote
	Remove   Act = "remove"   // take it out
	Transfer Act = "transfer" // give leadership to it
)

// Step is what to do next.
type Step struct {
	Act  Act
	Node string
}

// Plan gives the next step. self leads. patience is how long a node must have been healthy to get a vote, and gone to be
// replaced: one that only starts anew keeps its vote.
func Plan(self string, all []Member, servers []Server, patience time.Duration) Step {
	all, servers = slices.Clone(all), slices.Clone(servers)
	slices.SortFunc(all, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	slices.SortFunc(servers, func(a, b Server) int { return strings.Compare(a.ID, b.ID) })
	member := map[string]Member{}
	for _, m := range all {
		if m.ID == self {
			m.Healthy = max(m.Healthy, patience, 1)
		}
		member[m.ID] = m
	}
	if len(member) == 0 {
		return Step{} // a node alone, that has made no cluster
	}
	vote := map[string]bool{}
	var voters, strangers, dead []string
	lost := false // a voter is to be replaced
	alive := 0
	for _, s := range servers {
		m, known := member[s.ID]
		vote[s.ID] = s.Voter
		switch {
		case !known && s.ID != self:
			strangers = append(strangers, s.ID)
		case s.Voter && m.Healthy == 0 && s.ID != self:
			dead = append(dead, s.ID)
			lost = lost || m.Gone >= patience
		}
		if s.Voter {
			voters = append(voters, s.ID)
			if known && m.Healthy > 0 || s.ID == self {
				alive++
			}
		}
	}
	for _, m := range all {
		if _, counted := vote[m.ID]; !counted && m.ID != "" {
			return Step{Add, m.ID}
		}
	}
	// Who was removed by an operator goes; one with a vote when the others are a majority without it.
	for _, id := range strangers {
		if !vote[id] || alive > len(voters)/2 {
			return Step{Remove, id}
		}
	}
	var ready []string // could be given a vote
	for _, m := range all {
		m = member[m.ID]
		if !vote[m.ID] && !m.Draining && m.Healthy >= max(patience, 1) {
			ready = append(ready, m.ID)
		}
	}
	// Who has been gone for longest is demoted first.
	slices.SortStableFunc(dead, func(a, b string) int { return cmp.Compare(member[b].Gone, member[a].Gone) })
	// Media nodes first, then by ID.
	slices.SortStableFunc(ready, func(a, b string) int { return rank(member[a]) - rank(member[b]) })
	switch n := len(voters); {
	case alive <= n/2: // nothing can be changed safely
	case n%2 == 0 && len(ready) > 0 && n < mostVoters:
		return Step{Promote, ready[0]} // on the way to an odd number
	case n%2 == 0 && n > 1 && len(dead) > 0:
		return Step{Demote, dead[0]} // nobody can replace it: it must not count
	case n%2 == 0 && n > 1:
		// Nobody makes the number odd: one gives its vote back.
		if id := spare(voters, self, member); id != "" {
			return Step{Demote, id}
		}
	case lost && len(ready) > 0 && n <= mostVoters:
		return Step{Promote, ready[0]} // the dead one goes in the step after
	case n+2 <= mostVoters && len(ready) >= 2:
		return Step{Promote, ready[0]}
	}
	if m, known := member[self]; !known || m.Witness || m.Draining {
		for _, id := range voters {
			if o := member[id]; id != self && o.Healthy > 0 && !o.Witness && !o.Draining {
				return Step{Transfer, id}
			}
		}
	}
	return Step{}
}

// rank orders those who can be given a vote.
func rank(m Member) int {
	if m.Witness {
		return 1
	}
	return 0
}

// spare is the voter that can best be done without: not this one; a draining one first, then a witness, since it should not lead.
func spare(voters []string, self string, member map[string]Member) string {
	worth := func(id string) int {
		switch m := member[id]; {
		case m.Draining:
			return 0
		case m.Witness:
			return 1
		}
		return 2
	}
	best := ""
	for _, id := range voters {
		if id != self && (best == "" || worth(id) < worth(best)) {
			best = id
		}
	}
	return best
}

// Advice says what is missing until the loss of any node is survived; "" if nothing is.
func Advice(all []Member, servers []Server) string {
	voters, gone := 0, []string(nil)
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if i := slices.IndexFunc(all, func(m Member) bool { return m.ID == s.ID }); i >= 0 && all[i].Healthy == 0 {
			gone = append(gone, cmp.Or(all[i].Name, all[i].ID))
		}
	}
	switch media := len(all); {
	case voters >= 3 && len(gone) > 0 && voters-len(gone) == voters/2+1:
		return fmt.Sprintf("The cluster has %d voters and cannot reach %d (%s). One more failure will break quorum and block all changes. Bring unreachable nodes back online. "+
			"To replace a node permanently, join a new node, then remove the old one (shoal cluster remove).", voters, len(gone), strings.Join(gone, ", "))
	case media <= 1:
		return ""
	case media == 2 && voters < 3:
		return "This cluster has one voter and one standby. If the voter fails, live streams continue, but changes are blocked until you run " +
			"\"shoal cluster promote --force\" on the standby. A second voter would not help, because quorum would need both. Add a third node for automatic failover; " +
			"a small witness node is enough (shoal cluster token --role witness)."
	case voters < 3:
		return fmt.Sprintf("The cluster has one voter and %d nodes awaiting promotion. Promotion starts once two of them have been reachable for 30 seconds.", media-1)
	}
	return ""
}

// Promotion says which nodes are to be given a vote so that one has it, in this order, without waiting for Patience; or, in
// words for a person, why it cannot be.
func Promotion(node string, all []Member, servers []Server) (nodes []string, why string) {
	voters, others := 0, []string(nil)
	for _, s := range servers {
		m := Member{}
		if i := slices.IndexFunc(all, func(m Member) bool { return m.ID == s.ID }); i >= 0 {
			m = all[i]
		}
		switch {
		case s.Voter && s.ID == node:
			return nil, ""
		case s.Voter:
			voters++
		case s.ID == node && m.Healthy == 0:
			return nil, "The node is unreachable."
		case s.ID == node:
			nodes = append(nodes, node)
		case m.Healthy > 0 && !m.Draining:
			others = append(others, s.ID)
		}
	}
	switch {
	case len(nodes) == 0:
		return nil, "The node is not in the Raft configuration yet: it has just joined or is not connected. Try again in a few seconds."
	case voters >= mostVoters:
		return nil, "The cluster already has the maximum of five voters. More voters would slow down every change."
	case voters%2 == 0:
		return nodes, ""
	case len(others) == 0:
		return nil, fmt.Sprintf("Cannot have %d voters: an even number needs a larger quorum and tolerates no more failures. Add one more node "+
			"(a small witness node is enough), and both will be promoted.", voters+1)
	}
	return append(nodes, others[0]), ""
}

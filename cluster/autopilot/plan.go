package autopilot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxVoters is the maximum number of voters. More voters would slow every change and add little
// fault tolerance.
const maxVoters = 5

// Member is the planner's view of a cluster member.
type Member struct {
	ID       string
	Name     string
	Witness  bool // the node votes but handles no media
	Draining bool // the node accepts no new streams
	// Healthy is how long the node has been continuously reachable, or 0 if it is unreachable. The
	// local node is always reachable.
	Healthy time.Duration
	// Gone is the downtime: how long the node has been unreachable. The Pilot fills it in.
	Gone time.Duration
	// Chosen is set if an administrator wants this node to be the only voter.
	Chosen bool
}

// Server is a node in Raft's configuration.
type Server struct {
	ID    string
	Voter bool
}

// Act is the action of a Step.
type Act string

// The actions.
const (
	Nothing  Act = ""
	Add      Act = "add"      // add as a non-voter
	Promote  Act = "promote"  // make a voter
	Demote   Act = "demote"   // make a non-voter
	Remove   Act = "remove"   // remove from Raft's configuration
	Transfer Act = "transfer" // transfer leadership to the node
)

// Step is one change to Raft's configuration or leadership.
type Step struct {
	Act  Act
	Node string
}

// Plan returns the next step that the leader should take, or the zero Step if none is needed. Its
// aim is that every member is in Raft's configuration (servers), and that an odd number of them, at
// most maxVoters, are voters. Each call plans one change, so replacing a voter takes two calls.
//
// self is the leader's node ID. replaceAfter is how long a node must be healthy before it is
// promoted, and how long a voter must be unreachable before it is replaced, so that a restarting
// node keeps its vote.
func Plan(self string, members []Member, servers []Server, replaceAfter time.Duration) Step {
	members, servers = slices.Clone(members), slices.Clone(servers)
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	slices.SortFunc(servers, func(a, b Server) int { return strings.Compare(a.ID, b.ID) })
	byID := map[string]Member{}
	for _, m := range members {
		if m.ID == self {
			// The leader always counts as healthy for long enough. The 1 covers a replaceAfter of
			// 0, because a Healthy of 0 means unreachable.
			m.Healthy = max(m.Healthy, replaceAfter, 1)
		}
		byID[m.ID] = m
	}
	if len(byID) == 0 {
		return Step{} // a single node that has not created a cluster
	}
	r := newRoster(self, byID, servers, replaceAfter)
	for _, m := range members {
		if _, inConfig := r.isVoter[m.ID]; !inConfig && m.ID != "" {
			return Step{Add, m.ID}
		}
	}
	// Remove servers that are no longer members. Remove a voter only if the remaining reachable
	// voters are a majority.
	for _, id := range r.nonMembers {
		if !r.isVoter[id] || r.hasQuorum() {
			return Step{Remove, id}
		}
	}
	// If an administrator has chosen a reachable node as the only voter, the rules below do not
	// apply.
	for _, m := range members {
		if m.Chosen && byID[m.ID].Healthy > 0 {
			return handOver(self, m.ID, r.voters, r.unreachableVoters)
		}
	}
	if step := r.adjustVoters(r.candidates(members, replaceAfter)); step.Act != Nothing {
		return step
	}
	return r.moveLeadership()
}

// roster compares Raft's configuration with the members. Its lists hold node IDs, sorted by ID.
type roster struct {
	self              string
	byID              map[string]Member
	isVoter           map[string]bool // has an entry for every server in Raft's configuration
	voters            []string
	unreachableVoters []string // only those that are still members
	nonMembers        []string // servers that are no longer members
	reachableVoters   int
	needsReplacement  bool // a voter has been unreachable for at least replaceAfter
}

func newRoster(self string, byID map[string]Member, servers []Server, replaceAfter time.Duration) *roster {
	r := &roster{self: self, byID: byID, isVoter: map[string]bool{}}
	for _, s := range servers {
		r.isVoter[s.ID] = s.Voter
		m, isMember := byID[s.ID]
		if !isMember && s.ID != self {
			r.nonMembers = append(r.nonMembers, s.ID)
		}
		if !s.Voter {
			continue
		}
		r.voters = append(r.voters, s.ID)
		switch {
		case s.ID == self || m.Healthy > 0:
			r.reachableVoters++
		case isMember && m.Healthy == 0:
			r.unreachableVoters = append(r.unreachableVoters, s.ID)
			r.needsReplacement = r.needsReplacement || m.Gone >= replaceAfter
		}
	}
	return r
}

// hasQuorum reports whether the reachable voters are a majority.
func (r *roster) hasQuorum() bool { return r.reachableVoters > len(r.voters)/2 }

// candidates returns the non-voters that could be promoted. Media nodes come before witnesses, and
// otherwise the order of members is kept.
func (r *roster) candidates(members []Member, replaceAfter time.Duration) []string {
	var ids []string
	for _, m := range members {
		// Use the copy in byID, in which Plan has raised the leader's Healthy.
		m = r.byID[m.ID]
		if !r.isVoter[m.ID] && !m.Draining && m.Healthy >= max(replaceAfter, 1) {
			ids = append(ids, m.ID)
		}
	}
	slices.SortStableFunc(ids, func(a, b string) int { return promotionRank(r.byID[a]) - promotionRank(r.byID[b]) })
	return ids
}

// adjustVoters returns the next promotion or demotion, or the zero Step if none is needed or safe.
func (r *roster) adjustVoters(candidates []string) Step {
	voterCount := len(r.voters)
	switch {
	case !r.hasQuorum(): // no change is safe
		return Step{}
	case voterCount%2 == 0:
		return r.reachOddCount(candidates)
	case r.needsReplacement && len(candidates) > 0 && voterCount <= maxVoters:
		return Step{Promote, candidates[0]} // the next step demotes the unreachable voter
	case voterCount+2 <= maxVoters && len(candidates) >= 2:
		// Grow by two voters. The next step promotes the second.
		return Step{Promote, candidates[0]}
	}
	return Step{}
}

// reachOddCount returns the step that makes an even number of voters odd. If no candidate can be
// promoted, it demotes the voter with the longest downtime, or else a healthy one.
func (r *roster) reachOddCount(candidates []string) Step {
	if len(candidates) > 0 && len(r.voters) < maxVoters {
		return Step{Promote, candidates[0]}
	}
	if len(r.unreachableVoters) > 0 {
		byDowntime := func(a, b string) int { return cmp.Compare(r.byID[a].Gone, r.byID[b].Gone) }
		return Step{Demote, slices.MaxFunc(r.unreachableVoters, byDowntime)}
	}
	// The leader keeps its vote, so first move the leadership to a node that should have one.
	if step := r.moveLeadership(); step.Act != Nothing {
		return step
	}
	if id := pickDemotion(r.voters, r.self, r.byID); id != "" {
		return Step{Demote, id}
	}
	return Step{}
}

// moveLeadership makes a leader that is a witness, a draining node or a non-member hand leadership
// to a healthy media voter. It returns the zero Step if the leader stays.
func (r *roster) moveLeadership() Step {
	shouldLead := func(m Member) bool { return !m.Witness && !m.Draining }
	if leader, isMember := r.byID[r.self]; isMember && shouldLead(leader) {
		return Step{}
	}
	for _, id := range r.voters {
		target := r.byID[id]
		if id != r.self && target.Healthy > 0 && shouldLead(target) {
			return Step{Transfer, id}
		}
	}
	return Step{}
}

// handOver returns the next step toward making the chosen node the only voter. That node demotes the
// others once it leads, because Raft shuts down a leader that demotes itself.
func handOver(self, chosen string, voters, unreachableVoters []string) Step {
	switch {
	case !slices.Contains(voters, chosen):
		return Step{Act: Promote, Node: chosen}
	case self != chosen:
		return Step{Act: Transfer, Node: chosen}
	}
	// Demote unreachable voters first, so that the reachable ones remain a majority.
	for _, id := range slices.Concat(unreachableVoters, voters) {
		if id != self {
			return Step{Act: Demote, Node: id}
		}
	}
	return Step{}
}

// promotionRank orders candidates for promotion, lowest first.
func promotionRank(m Member) int {
	if m.Witness {
		return 1
	}
	return 0
}

// pickDemotion returns the best voter to demote, other than self. It prefers a draining node, then
// a witness, since neither should lead.
func pickDemotion(voters []string, self string, byID map[string]Member) string {
	keepScore := func(id string) int {
		switch m := byID[id]; {
		case m.Draining:
			return 0
		case m.Witness:
			return 1
		}
		return 2
	}
	best := ""
	for _, id := range voters {
		if id != self && (best == "" || keepScore(id) < keepScore(best)) {
			best = id
		}
	}
	return best
}

// Advice tells the operator what the cluster needs in order to survive the loss of any node. It
// returns "" if nothing is needed.
func Advice(members []Member, servers []Server) string {
	voterCount, unreachable := 0, []string(nil)
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voterCount++
		if i := slices.IndexFunc(members, func(m Member) bool { return m.ID == s.ID }); i >= 0 && members[i].Healthy == 0 {
			unreachable = append(unreachable, cmp.Or(members[i].Name, members[i].ID))
		}
	}
	hasBareMajority := voterCount-len(unreachable) == voterCount/2+1
	switch nodeCount := len(members); {
	case voterCount >= 3 && len(unreachable) > 0 && hasBareMajority:
		return fmt.Sprintf("The cluster has %d voters and cannot reach %d (%s). "+
			"One more failure will break quorum and block all changes. Bring unreachable nodes back online. "+
			"To replace a node permanently, join a new node, then remove the old one (shoal cluster remove).",
			voterCount, len(unreachable), strings.Join(unreachable, ", "))
	case nodeCount <= 1:
		return ""
	case slices.ContainsFunc(members, func(m Member) bool { return m.Chosen }):
		return "One node was chosen as the only voter under Admin > System > Servers, so the others may be switched off. " +
			"If it is lost for good, choose \"The server is gone for good\" on that page of another node, " +
			"or run \"shoal cluster promote --force\" there."
	case nodeCount == 2 && voterCount < 3:
		return "This cluster has one voter and one standby. " +
			"If the voter fails, live streams continue, but changes are blocked until you run " +
			"\"shoal cluster promote --force\" on the standby. " +
			"A second voter would not help, because quorum would need both. Add a third node for automatic failover; " +
			"a small witness node is enough (shoal cluster token --role witness)."
	case voterCount < 3:
		return fmt.Sprintf("The cluster has one voter and %d nodes awaiting promotion. "+
			"Promotion starts once two of them have been reachable for 30 seconds.", nodeCount-1)
	}
	return ""
}

// Promotion returns the nodes to promote, in order, so that the given node becomes a voter without
// waiting for the Patience delay. If that is impossible, it returns an explanation for the
// operator. Both results are empty if the node is a voter already.
func Promotion(node string, members []Member, servers []Server) (nodes []string, reason string) {
	voterCount, otherCandidates := 0, []string(nil)
	for _, s := range servers {
		m := Member{}
		if i := slices.IndexFunc(members, func(m Member) bool { return m.ID == s.ID }); i >= 0 {
			m = members[i]
		}
		switch {
		case s.Voter && s.ID == node:
			return nil, ""
		case s.Voter:
			voterCount++
		case s.ID == node && m.Healthy == 0:
			return nil, "The node is unreachable."
		case s.ID == node:
			nodes = append(nodes, node)
		case m.Healthy > 0 && !m.Draining:
			otherCandidates = append(otherCandidates, s.ID)
		}
	}
	switch {
	case len(nodes) == 0:
		return nil, "The node is not in the Raft configuration yet: it has just joined or is not connected. Try again in a few seconds."
	case voterCount >= maxVoters:
		return nil, "The cluster already has the maximum of five voters. More voters would slow down every change."
	case voterCount%2 == 0:
		return nodes, ""
	case len(otherCandidates) == 0:
		return nil, fmt.Sprintf("Cannot have %d voters: "+
			"an even number needs a larger quorum and tolerates no more failures. Add one more node "+
			"(a small witness node is enough), and both will be promoted.", voterCount+1)
	}
	// Promote a second node too, to keep the number of voters odd.
	return append(nodes, otherCandidates[0]), ""
}

package pool

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"shoal/relay/mesh"
	"shoal/relay/mesh/wire"
	"shoal/relay/volunteer/link"
)

// A swarm is the set of viewers who share one rendition with each other. If they cannot upload
// enough, the node recruits volunteers' relays to join the swarm. A session is the node's
// connection to one relay.
//
// Need.Copies is how many copies of the stream the node itself uploads to a swarm, one for each
// viewer that a relay could take over. A relay's bandwidth is counted in slots. The stream is split
// over wire.Trees distribution trees and a viewer takes a slot in each, so slots divided by
// wire.Trees gives viewers.

const (
	// recruitInterval gives newly added relays time to get children before their swarm gets more
	// relays.
	recruitInterval = 3 * time.Second
	// rejoinDelay gives other relays a turn before a relay that has left a swarm is added to it
	// again.
	rejoinDelay = 10 * time.Second
	// minViewers is the smallest number of viewers for which adding a relay is worthwhile, because
	// feeding the relay costs the node one copy of the stream.
	minViewers = 2
)

func joinOf(n mesh.Need) link.Join { return link.Join{Stream: n.Stream, Rendition: n.Rendition} }

// recruit adds relays to each swarm that lacks uploaders, until the swarm's need is covered. It
// chooses relays with an open port first, and among those the ones with the most capacity.
func (p *Pool) recruit(sessions []*session) {
	now := time.Now()
	maps.DeleteFunc(p.recruitedAt, func(_ link.Join, at time.Time) bool { return now.Sub(at) > recruitInterval })
	for _, need := range p.opts.Mesh.Needs() {
		if _, recently := p.recruitedAt[joinOf(need)]; !recently {
			p.recruitFor(need, sessions, now)
		}
	}
}

// recruitFor asks relays to join one swarm. It reorders sessions.
func (p *Pool) recruitFor(need mesh.Need, sessions []*session, now time.Time) {
	join := joinOf(need)
	capacity := sortBestFirst(sessions, need, now)
	for _, s := range sessions {
		if need.Copies < minViewers || capacity[s] < minViewers {
			break
		}
		select {
		case s.joins <- need:
			s.swarms.Store(join, time.Time{}) // the zero time means that the relay is in the swarm
			p.recruitedAt[join] = now
			// However large its capacity is, a relay takes on only so many viewers at once.
			const maxNewViewers = wire.MaxRelaySlots / wire.Trees
			need.Copies -= min(capacity[s], maxNewViewers)
		default: // the relay cannot take the request now
		}
	}
}

// sortBestFirst sorts the relays in the order in which they are recruited for a swarm, and returns
// each one's capacity.
func sortBestFirst(sessions []*session, need mesh.Need, now time.Time) map[*session]int {
	capacity := make(map[*session]int, len(sessions))
	rank := make(map[*session]int, len(sessions))
	for _, s := range sessions {
		capacity[s] = s.capacity(need, now)
		if s.report.Load().IPv4 == link.PortOpen && capacity[s] >= minViewers {
			rank[s] = 1 // sorts before the other relays, whose rank is 0
		}
	}
	slices.SortFunc(sessions, func(a, b *session) int {
		return cmp.Or(cmp.Compare(rank[b], rank[a]), cmp.Compare(capacity[b], capacity[a]))
	})
	return capacity
}

// capacity returns how many viewers the relay could serve if it joined a swarm now. A relay divides
// its upload evenly among its swarms. The result is 0 if the relay is in this swarm, has recently
// left it, has no CPU to spare, or is in too many swarms.
func (s *session) capacity(need mesh.Need, now time.Time) int {
	report := s.report.Load()
	swarmCount, excluded := 0, false
	// Each value is the time until which the relay may not rejoin a swarm, or zero while it is in it.
	for join, value := range s.swarms.Range {
		switch until := value.(time.Time); {
		case until.IsZero():
			swarmCount++
		case now.After(until):
			s.swarms.Delete(join)
			continue
		}
		excluded = excluded || join == joinOf(need)
	}
	swarmCount = max(swarmCount, report.Swarms)
	if excluded || report.CPULimited || swarmCount >= link.MaxSwarms {
		return 0
	}
	return link.Slots(report.UploadLimit/int64(swarmCount+1), need.BitRate) / wire.Trees
}

package session

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rendezvous"
)

// mourning is how long a shadow must be unreachable before it is replaced. A shadow that is only
// restarting still has most of the stream.
const mourning = 5 * time.Second

// rows caches claim rows until the state's index changes.
type rows struct {
	index uint64
	known map[media.LiveID]row
}

// row returns a stream's claim row from the local state.
func (s *Store) row(ctx context.Context, live media.LiveID) (row, error) {
	index := s.reader.Index()
	s.mu.Lock()
	r, ok := s.rows.known[live]
	ok = ok && s.rows.index == index
	s.mu.Unlock()
	if ok {
		return r, nil
	}
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		r, err = read(ctx, q, live)
		return err
	})
	if err != nil {
		return row{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rows.index != index || s.rows.known == nil {
		s.rows = rows{index, map[media.LiveID]row{}}
	}
	s.rows.known[live] = r
	return r, nil
}

// Owner implements broadcast.Cluster.
func (s *Store) Owner(ctx context.Context, live media.LiveID) (broadcast.Owner, error) {
	r, err := s.row(ctx, live)
	if err != nil {
		return broadcast.Owner{}, err
	}
	return broadcast.Owner{Node: r.owner, Shadow: r.shadow, Epoch: media.Epoch{N: r.Epoch}}, nil
}

// Index implements broadcast.Cluster.
func (s *Store) Index() uint64 { return s.reader.Index() }

// Certain implements broadcast.Cluster.
func (s *Store) Certain(ctx context.Context) error { return s.certain(ctx) }

// Self implements broadcast.Cluster.
func (s *Store) Self() string { return s.self }

// Alone implements broadcast.Cluster.
func (s *Store) Alone() bool { return s.peers == nil || !s.peers.Several() }

// Alive implements broadcast.Cluster.
func (s *Store) Alive(node string) bool {
	return node == s.self || s.peers != nil && s.peers.Alive(node)
}

// Media implements broadcast.Cluster.
func (s *Store) Media() []string {
	all := s.others()
	if s.peers == nil || s.peers.Carries() {
		all = append(all, s.self)
	}
	slices.Sort(all)
	return all
}

// others lists the reachable nodes that can be a shadow for this one.
func (s *Store) others() []string {
	if s.peers == nil {
		return nil
	}
	var all []string
	for _, node := range s.peers.Nodes() {
		if node != s.self && s.peers.Alive(node) {
			all = append(all, node)
		}
	}
	return all
}

// Dead implements broadcast.Cluster.
func (s *Store) Dead(ctx context.Context, node string) bool {
	return !s.Alive(node) && !s.look(ctx, question{Node: node}).hears
}

// shadowOf chooses the shadow for a stream that this node owns or is about to claim. It prefers
// nodes that already have the stream: the current shadow, then the previous owner.
func (s *Store) shadowOf(live media.LiveID, r *row) string {
	nodes := s.others()
	for _, node := range []string{r.shadow, r.owner} {
		if slices.Contains(nodes, node) {
			return node
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return rendezvous.Rank(string(live), nodes)[0]
}

// Tend implements broadcast.Cluster.
func (s *Store) Tend(ctx context.Context, live media.LiveID) error {
	r, err := s.row(ctx, live)
	if err != nil || r.owner != s.self {
		return err
	}
	nodes := s.others()
	if slices.Contains(nodes, r.shadow) || len(nodes) == 0 || s.mourn(live, r.shadow) {
		return nil
	}
	_, err = s.proposer.Propose(ctx, follow{Live: live, Epoch: r.Epoch, Shadow: s.shadowOf(live, &r)})
	return err
}

// mourn reports whether to keep waiting for an unreachable shadow.
func (s *Store) mourn(live media.LiveID, shadow string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	// a reachable shadow gets here only if it is draining
	if shadow == "" || s.peers.Alive(shadow) {
		delete(s.dead, live)
		return false
	}
	since, ok := s.dead[live]
	if !ok {
		s.dead[live] = time.Now()
		return true
	}
	if time.Since(since) < mourning {
		return true
	}
	delete(s.dead, live)
	return false
}

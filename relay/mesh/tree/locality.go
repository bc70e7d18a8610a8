package tree

import (
	"time"

	"shoal/relay/mesh/wire"
)

const (
	// rttStep is the smallest difference in round-trip time that affects the choice of a parent.
	rttStep    = 20 * time.Millisecond
	unknownRTT = 5 * rttStep
)

// network holds the peers behind one router.
type network struct {
	name      string
	size      int
	vacancies vacancies // in the tree that is being arranged
}

// SetNetwork records which network a peer is on. Peers prefer parents on their own network, so that
// the stream enters it only once. The empty name stands for an unknown network.
func (p *Planner) SetNetwork(id wire.PeerID, name string) {
	if m := p.byID[id]; m != nil {
		p.setNetwork(m, name)
	}
}

func (p *Planner) setNetwork(m *member, name string) {
	if old := m.network; old != nil {
		if old.size--; old.size == 0 {
			delete(p.networks, old.name)
		}
	}
	m.network = nil
	if name == "" {
		return
	}
	if p.networks == nil {
		p.networks = map[string]*network{}
	}
	if p.networks[name] == nil {
		p.networks[name] = &network{name: name}
	}
	m.network = p.networks[name]
	m.network.size++
}

// SetRTT records the round-trip time between a peer and the node. The time between two peers is
// unknown until they are linked, but it rarely exceeds the sum of their round-trip times to the
// node. Peers therefore prefer parents that are close to the node.
func (p *Planner) SetRTT(id wire.PeerID, rtt time.Duration) {
	if m := p.byID[id]; m != nil {
		m.rtt = rtt.Round(rttStep)
	}
}

func (v *vertex) hasLocalParent() bool {
	return v.network != nil && v.parent != nil && v.parent.network == v.network
}

package nodes

import "time"

// turnout holds the latest counts of viewers that this node does not serve, by video UUID.
type turnout map[string]elsewhere

type elsewhere struct {
	viewers int       // on other nodes and remote instances
	all     int       // total reported by the video's origin instance
	until   time.Time // expiry of that total

	delivery Delivery // on other nodes
}

// gather sums the counts reported by this node and the other reachable nodes.
func (b *Board) gather() {
	t := turnout{}
	for _, m := range b.withSelf(*b.members.Load()) {
		s, ok := b.soft(m.ID)
		if !ok || !b.alive(m.ID) {
			continue
		}
		if m.ID != b.o.Self {
			for _, h := range s.Held {
				t.add(Told{Video: h.Live, Viewers: h.Viewers})
				e := t[h.Live]
				e.delivery = e.delivery.plus(h.Delivery)
				t[h.Live] = e
			}
		}
		for _, told := range s.Told {
			t.add(told)
		}
	}
	b.turnout.Store(&t)
}

func (t turnout) add(told Told) {
	e := t[told.Video]
	switch {
	case told.Until.IsZero():
		e.viewers += told.Viewers
	case told.Until.After(e.until), told.Until.Equal(e.until) && told.Viewers > e.all:
		e.all, e.until = told.Viewers, told.Until
	}
	t[told.Video] = e
}

// Watching returns a video's total viewer count, given the count on this node. It does no I/O.
func (b *Board) Watching(video string, here int) int {
	e := (*b.turnout.Load())[video]
	if !e.until.IsZero() {
		return max(e.all, here)
	}
	return here + e.viewers
}

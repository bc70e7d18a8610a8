package nodes

import "time"

// turnout is who watches otherwise than through this node, by the UUIDs of videos: as of the last look.
type turnout map[string]elsewhere

type elsewhere struct {
	viewers int       // through other nodes, and on other instances
	all     int       // in all, if the video's own instance has said so,
	until   time.Time // which it did for so long

	delivery Delivery // on other nodes
}

// gather adds up what this node and the living others tell.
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

// Watching is how many watch a video in all: here are those who do so through this node. It answers from memory.
func (b *Board) Watching(video string, here int) int {
	e := (*b.turnout.Load())[video]
	if !e.until.IsZero() {
		return max(e.all, here)
	}
	return here + e.viewers
}

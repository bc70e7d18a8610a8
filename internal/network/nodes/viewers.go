package nodes

import "time"

// viewerCounts holds the latest counts of viewers that this node does not serve, by video UUID.
type viewerCounts map[string]remoteCount

// remoteCount holds one video's viewer counts from other nodes and remote instances.
type remoteCount struct {
	viewers     int       // on other nodes and remote instances
	originTotal int       // total reported by the video's origin instance
	until       time.Time // expiry of that total

	delivery Delivery // on other nodes
}

// sumViewers sums the counts reported by this node and the other reachable nodes.
func (b *Board) sumViewers() {
	t := viewerCounts{}
	for _, m := range b.withSelf(*b.members.Load()) {
		s, ok := b.statusOf(m.ID)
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
		for _, count := range s.Told { // counts from remote instances
			t.add(count)
		}
	}
	b.remoteViewers.Store(&t)
}

// add merges one count into c. A count without an expiry time is added to the sum. A count with an
// expiry time is the origin instance's total, and replaces an older total.
func (c viewerCounts) add(count Told) {
	e := c[count.Video]
	switch {
	case count.Until.IsZero():
		e.viewers += count.Viewers
	case count.Until.After(e.until), count.Until.Equal(e.until) && count.Viewers > e.originTotal:
		e.originTotal, e.until = count.Viewers, count.Until
	}
	c[count.Video] = e
}

// Watching returns a video's total viewer count, given the count on this node. It does no I/O.
func (b *Board) Watching(video string, local int) int {
	e := (*b.remoteViewers.Load())[video]
	if !e.until.IsZero() {
		return max(e.originTotal, local)
	}
	return local + e.viewers
}

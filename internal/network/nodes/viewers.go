package nodes

import "time"

// viewerCounts holds the latest counts of viewers that this node does not serve, by video UUID.
type viewerCounts map[string]remoteCount

// remoteCount holds one video's viewer counts from other nodes and remote instances.
type remoteCount struct {
	viewers     int       // on other nodes and remote instances
	originTotal int       // total reported by the video's origin instance
	expiresAt   time.Time // expiry of that total

	delivery Delivery // on other nodes
}

// sumViewers sums the counts reported by this node and the other reachable nodes.
func (b *Board) sumViewers() {
	counts := viewerCounts{}
	for _, m := range b.withSelf(*b.members.Load()) {
		s, ok := b.statusOf(m.ID)
		if !ok || !b.alive(m.ID) {
			continue
		}
		if m.ID != b.o.Self {
			for _, h := range s.Held {
				counts.add(RemoteViewerCount{Video: h.Live, Viewers: h.Viewers})
				entry := counts[h.Live]
				entry.delivery = entry.delivery.plus(h.Delivery)
				counts[h.Live] = entry
			}
		}
		for _, count := range s.RemoteViewers {
			counts.add(count)
		}
	}
	b.remoteViewers.Store(&counts)
}

// add merges one count into c. A count without an expiry time is added to the sum. A count with an
// expiry time is the origin instance's total, and replaces an older total.
func (c viewerCounts) add(count RemoteViewerCount) {
	entry := c[count.Video]
	switch {
	case count.Until.IsZero():
		entry.viewers += count.Viewers
	case count.Until.After(entry.expiresAt), count.Until.Equal(entry.expiresAt) && count.Viewers > entry.originTotal:
		entry.originTotal, entry.expiresAt = count.Viewers, count.Until
	}
	c[count.Video] = entry
}

// Watching returns a video's total viewer count, given the count on this node. It does no I/O.
func (b *Board) Watching(video string, local int) int {
	entry := (*b.remoteViewers.Load())[video]
	hasOriginTotal := !entry.expiresAt.IsZero()
	if hasOriginTotal {
		// The origin's total already includes this instance's viewers, but may lag behind them.
		return max(entry.originTotal, local)
	}
	return local + entry.viewers
}

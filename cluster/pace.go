package cluster

import (
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// beatInterval is the time between heartbeats to a follower, unless Raft's own heartbeat
	// interval is longer. A "beat" is a time that is a multiple of beatInterval.
	beatInterval = retry.Grid
	// idleRepeatInterval is how often the leader repeats an unchanged AppendEntries request that
	// has no entries. Only by sending does the leader notice that a follower has restarted and its
	// connection is broken.
	idleRepeatInterval = 2 * beatInterval
)

// pacer delays a leader's routine requests (heartbeats, and AppendEntries requests without entries)
// until a beat, so that they all share one wake-up. On a LAN, Raft would otherwise wake up about 27
// times a second for each follower, which would be most of an idle node's CPU time. The delay is
// safe, because Raft cannot tell it from a slow network.
type pacer struct {
	mu         sync.Mutex
	changed    chan struct{} // closed and replaced when hurryCount or lastIndex changes
	hurryCount int           // number of hurry calls in effect; nothing is delayed while positive
	lastIndex  uint64        // index of the entry that the log stored last
}

func newPacer() *pacer { return &pacer{changed: make(chan struct{})} }

// hurry stops delaying requests until resume is called.
func (p *pacer) hurry() (resume func()) {
	p.update(func() { p.hurryCount++ })
	return func() { p.update(func() { p.hurryCount-- }) }
}

// stored tells the pacer that the log now ends at the given index.
func (p *pacer) stored(index uint64) { p.update(func() { p.lastIndex = index }) }

func (p *pacer) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	close(p.changed)
	p.changed = make(chan struct{})
}

// wait delays a routine request until it is due, and then returns true. The due time is one
// interval after the last beat at or before previous, the time of the previous request. wait
// returns false early if hurry is in effect or the log has an entry beyond the given index.
func (p *pacer) wait(previous time.Time, interval time.Duration, index uint64) bool {
	previousPastBeat := previous.Sub(previous.Truncate(beatInterval))
	beat := time.NewTimer(interval - previousPastBeat - time.Since(previous))
	defer beat.Stop()
	for {
		p.mu.Lock()
		changed, mustSendNow := p.changed, p.hurryCount > 0 || p.lastIndex > index
		p.mu.Unlock()
		if mustSendNow {
			return false
		}
		select {
		case <-beat.C:
			return true
		case <-changed:
		}
	}
}

package cluster

import (
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// beatInterval is the time between heartbeats to a follower, unless Raft's own heartbeat
	// interval is longer.
	beatInterval = retry.Grid
	// idleRepeatInterval is how often an unchanged request without entries is repeated. The
	// repetition detects a broken pipeline to a restarted follower.
	idleRepeatInterval = 2 * beatInterval
)

// pacer delays the routine requests of a leader until the next multiple of beatInterval, so that
// they all share one wake-up. On a LAN, Raft would otherwise wake up about 27 times a second for
// each follower, which would be most of an idle node's CPU time. The delay is safe, because Raft
// cannot tell it from a slow network.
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

// wait delays a routine request and returns true when the request is due. The due time is the given
// interval after the previous request, rounded down to a multiple of beatInterval. It returns false
// early if hurry is in effect or the log has an entry beyond the given index.
func (p *pacer) wait(previous time.Time, interval time.Duration, index uint64) bool {
	sinceLastBeat := previous.Sub(previous.Truncate(beatInterval))
	beat := time.NewTimer(interval - sinceLastBeat - time.Since(previous))
	defer beat.Stop()
	for {
		p.mu.Lock()
		changed, released := p.changed, p.hurryCount > 0 || p.lastIndex > index
		p.mu.Unlock()
		if released {
			return false
		}
		select {
		case <-beat.C:
			return true
		case <-changed:
		}
	}
}

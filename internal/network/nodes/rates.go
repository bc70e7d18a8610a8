package nodes

import (
	"sync"
	"time"
)

// rateWindow is the window over which a rate is measured.
const rateWindow = 4 * time.Second

// rate is a link's recent throughput.
type rate struct {
	olderAt, newerAt                 time.Time // times of the two samples that are kept
	sent, received                   [2]int64  // byte counts of those samples, older first
	sentPerSecond, receivedPerSecond float64   // bytes per second
}

// rates holds each link's rate by node ID.
type rates struct {
	mu     sync.Mutex
	byNode map[string]*rate
}

// sample updates all rates from the links' counters and removes the rates of links that no longer
// exist.
func (r *rates) sample(links []Link, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	present := map[string]bool{}
	for i := range links {
		l := &links[i]
		present[l.ID] = true
		entry := r.byNode[l.ID]
		if entry == nil {
			entry = &rate{
				olderAt:  at,
				newerAt:  at,
				sent:     [2]int64{l.SentBytes, l.SentBytes},
				received: [2]int64{l.ReceivedBytes, l.ReceivedBytes},
			}
			r.byNode[l.ID] = entry
			continue
		}
		entry.sample(l, at)
	}
	for id := range r.byNode {
		if !present[id] {
			delete(r.byNode, id)
		}
	}
}

// sample updates the rate by comparing the link's counters with the older of two earlier samples.
// Except at the start, a rate therefore covers at least half of rateWindow.
func (r *rate) sample(l *Link, at time.Time) {
	if l.SentBytes < r.sent[0] || l.ReceivedBytes < r.received[0] { // the counters were reset
		*r = rate{olderAt: at, newerAt: at, sent: [2]int64{l.SentBytes, l.SentBytes}, received: [2]int64{l.ReceivedBytes, l.ReceivedBytes}}
		return
	}
	if elapsed := at.Sub(r.olderAt).Seconds(); elapsed > 0 {
		r.sentPerSecond, r.receivedPerSecond = float64(l.SentBytes-r.sent[0])/elapsed, float64(l.ReceivedBytes-r.received[0])/elapsed
	}
	if at.Sub(r.newerAt) >= rateWindow/2 {
		r.olderAt, r.sent[0], r.received[0] = r.newerAt, r.sent[1], r.received[1]
		r.newerAt, r.sent[1], r.received[1] = at, l.SentBytes, l.ReceivedBytes
	}
}

// get returns the bytes per second sent to and received from a node.
func (r *rates) get(node string) (out, in float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if entry := r.byNode[node]; entry != nil {
		return entry.sentPerSecond, entry.receivedPerSecond
	}
	return 0, 0
}

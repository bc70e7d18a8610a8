package inbox

import (
	"maps"
	"sync"
	"time"

	"shoal/federation/activitypub"
)

// Stats counts the authenticated activities that this node has received since it started.
type Stats struct {
	Successes, Errors map[string]int // by activity type; "" for unsupported types
	Waiting           int            // queued or being processed
	Uptime            time.Duration
}

// Stats returns a snapshot of the counters.
func (in *Inbox) Stats() Stats {
	c, now := &in.counters, in.o.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{maps.Clone(c.successes), maps.Clone(c.errors), c.waiting, now.Sub(c.started)}
}

// counters holds the running counts behind Stats.
type counters struct {
	started time.Time

	mu                sync.Mutex
	successes, errors map[string]int
	waiting           int
}

// begin records that an authenticated activity is queued or being processed.
func (c *counters) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting++
}

// end records the result of an activity that begin has counted.
func (c *counters) end(activityType string, err error) {
	if !activitypub.IsActivityType(activityType) { // the sender must not be able to grow the maps
		activityType = ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting--
	if err != nil {
		c.errors[activityType]++
	} else {
		c.successes[activityType]++
	}
}

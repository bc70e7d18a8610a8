package station

import (
	"slices"
	"sync"
	"time"
)

const (
	// blockTimeout is how long a source must stop connecting before it is let in again. Software
	// that reconnects by itself tries more often, and a person can wait that long.
	blockTimeout    = time.Minute
	refusalLifetime = 24 * time.Hour
	maxRefusals     = 20
)

// The values of refusal.Reason.
const (
	reasonInUse        = "in_use"
	reasonReserved     = "reserved"
	reasonReplaced     = "replaced"
	reasonSilent       = "silent"
	reasonDisconnected = "disconnected"
	reasonOverrun      = "overrun"
)

// refusal is the last time that a source was refused or taken off the air.
type refusal struct {
	Name    string    `json:"name" doc:"Of the presenter; empty for the stream key."`
	At      time.Time `json:"at"`
	Reason  string    `json:"reason" enum:"in_use,reserved,replaced,silent,disconnected,overrun"`
	Blocked bool      `json:"blocked" doc:"The source is still kept off the air if it reconnects."`
}

type refusalEntry struct {
	refusal
	show string    // the show at that time, if any
	seen time.Time // when the source last tried, by the monotonic clock
}

// refusals holds a station's last refusal of each source. It is safe for concurrent use.
type refusals struct {
	mu      sync.Mutex
	entries []refusalEntry // newest first
}

func (r *refusals) add(e refusal, show string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	others := slices.DeleteFunc(r.entries, func(old refusalEntry) bool { return old.Name == e.Name })
	r.entries = slices.Insert(others[:min(len(others), maxRefusals-1)], 0, refusalEntry{
		refusal: e,
		show:    show,
		seen:    time.Now(),
	})
}

// renew returns a source's entry if the source is still blocked, and restarts its blockTimeout.
// Otherwise it returns the zero entry.
func (r *refusals) renew(name string) refusalEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.entries {
		if e := &r.entries[i]; e.Name == name && e.Blocked && time.Since(e.seen) < blockTimeout {
			e.seen = time.Now()
			return *e
		}
	}
	return refusalEntry{}
}

func (r *refusals) unblock(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.entries {
		if r.entries[i].Name == name {
			r.entries[i].Blocked = false
		}
	}
}

func (r *refusals) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = nil
}

func (r *refusals) list() (all []refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if age := time.Since(e.seen); age < refusalLifetime {
			e.Blocked = e.Blocked && age < blockTimeout
			all = append(all, e.refusal)
		}
	}
	return all
}

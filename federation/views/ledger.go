package views

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"shoal/internal/network/nodes"
)

const (
	// mostOf is how many viewers of a video of ours, and how many views in an hour of all of them, an instance is believed to have.
	// PeerTube believes any number.
	mostOf = 1000
	// mostAll is how many viewers the host of a video is believed to have counted.
	mostAll = 100_000_000
	// longest is how long a viewer or a count is believed at most. PeerTube says 2 minutes.
	longest = 10 * time.Minute
	// The ledger's bounds: entries in all and of one host, and videos whose hosts have counted. An entry has about 100 bytes.
	maxEntries, maxOfHost, maxCounted = 50_000, 5000, 4096
)

// ledger is what others have told of viewers.
type ledger struct {
	seed maphash.Seed

	mu      sync.Mutex
	entries int
	hosts   map[string]map[place]entry // by who told
	counted map[string]entry           // videos elsewhere whose host has counted all, by UUID
	views   map[string]int64           // in this hour, by who told
	hour    time.Time
}

// place is a viewer of a video, or several, as somebody calls them.
type place struct {
	video string
	name  uint64 // a hash
}

type entry struct {
	viewers int
	until   time.Time
}

func newLedger() ledger {
	return ledger{seed: maphash.MakeSeed(), hosts: map[string]map[place]entry{}, counted: map[string]entry{}, views: map[string]int64{}}
}

// put notes viewers that a host tells of under a name; they replace those of the same name. Without room they are left out: Told makes
// room every second.
func (l *ledger) put(host, video, name string, n int64, until, now time.Time) {
	p := place{video, maphash.String(l.seed, name)}
	l.mu.Lock()
	defer l.mu.Unlock()
	of := l.hosts[host]
	if _, known := of[p]; !known {
		if l.entries >= maxEntries || len(of) >= maxOfHost {
			return
		}
		if of == nil {
			of = map[place]entry{}
			l.hosts[host] = of
		}
		l.entries++
	}
	of[p] = entry{int(min(n, mostOf)), earlier(until, now.Add(longest))}
}

// count notes how many watch a video elsewhere, as its host says.
func (l *ledger) count(video string, n int64, until, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.counted[video]; !known && len(l.counted) >= maxCounted {
		return
	}
	l.counted[video] = entry{int(min(n, mostAll)), earlier(until, now.Add(longest))}
}

// view says how many of the views that a host tells of are to be counted.
func (l *ledger) view(host string, n int64, now time.Time) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.hour) >= time.Hour || len(l.views) >= maxCounted {
		l.hour = now
		clear(l.views)
	}
	n = min(n, mostOf-l.views[host])
	l.views[host] += n
	return n
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// sweep forgets who is gone.
func (l *ledger) sweep(now time.Time) {
	for host, of := range l.hosts {
		for p, e := range of {
			if !e.until.After(now) {
				delete(of, p)
				l.entries--
			}
		}
		if len(of) == 0 {
			delete(l.hosts, host)
		}
	}
	for video, e := range l.counted {
		if !e.until.After(now) {
			delete(l.counted, video)
		}
	}
}

// Told says who watches elsewhere, for all nodes to know: of our videos those who others tell of, of theirs all who are known to
// watch, those here among them.
func (v *Views) Told() []nodes.Told {
	now := v.o.Now()
	here := v.here.Counts(now)
	l := &v.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweep(now)
	sum := maps.Clone(here)
	for _, of := range l.hosts {
		host := map[string]int{}
		for p, e := range of {
			host[p.video] = min(host[p.video]+e.viewers, mostOf)
		}
		for video, n := range host {
			sum[video] += n
		}
	}
	all := make([]nodes.Told, 0, len(sum)+len(l.counted))
	for video, e := range l.counted {
		all = append(all, nodes.Told{Video: video, Viewers: max(e.viewers, here[video]), Until: e.until})
		delete(sum, video)
	}
	for video, n := range sum {
		all = append(all, nodes.Told{Video: video, Viewers: n})
	}
	return all
}

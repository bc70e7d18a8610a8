package views

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"shoal/internal/network/nodes"
)

const (
	// mostOf caps what one instance may report: its viewers per video, and its views per hour over
	// all videos. PeerTube has no such limit.
	mostOf = 1000
	// mostAll caps the total viewer count reported by a video's origin.
	mostAll = 100_000_000
	// longest caps the lifetime of a reported viewer or count. PeerTube uses 2 minutes.
	longest = 10 * time.Minute
	// Limits on the ledger: entries in total and per host, and videos with a total from their
	// origin. An entry takes about 100 bytes.
	maxEntries, maxOfHost, maxCounted = 50_000, 5000, 4096
)

// ledger holds the viewers that remote instances have reported.
type ledger struct {
	seed maphash.Seed

	mu      sync.Mutex
	entries int
	hosts   map[string]map[place]entry // by reporting host
	counted map[string]entry           // origins' totals for remote videos, by UUID
	views   map[string]int64           // views counted this hour, by reporting host
	hour    time.Time
}

// place identifies a reported viewer, or group of viewers, of a video.
type place struct {
	video string
	name  uint64 // hash of the View's ID
}

type entry struct {
	viewers int
	until   time.Time
}

func newLedger() ledger {
	return ledger{seed: maphash.MakeSeed(), hosts: map[string]map[place]entry{}, counted: map[string]entry{}, views: map[string]int64{}}
}

// put records n viewers that a host reports under name, replacing any earlier report with that
// name. New entries are dropped while the ledger is full. Told frees expired ones every second.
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

// count records the total viewer count that a remote video's origin reports.
func (l *ledger) count(video string, n int64, until, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.counted[video]; !known && len(l.counted) >= maxCounted {
		return
	}
	l.counted[video] = entry{int(min(n, mostAll)), earlier(until, now.Add(longest))}
}

// view returns how many of the n views that a host reports fit within its hourly limit.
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

// sweep removes expired entries.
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

// Told returns the viewer counts to share with the other nodes. For a local video that is the
// viewers reported by remote instances. For a remote video it is all known viewers, including local
// ones.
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

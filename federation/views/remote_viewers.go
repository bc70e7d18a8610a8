package views

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"shoal/internal/network/nodes"
)

// Remote instances send three kinds of numbers in View activities. For a local video, they report
// their current viewers, which count until they expire, and views, which are added to the video's
// permanent count. For a remote video, its origin reports the total of the current viewers on all
// instances. None of these numbers can be verified, so each is capped.

const (
	// maxPerInstance caps the viewers that one instance may report for a video. It also caps the
	// views that the instance may report per hour, over all videos. PeerTube has no such limit.
	maxPerInstance = 1000
	// maxTotalViewers caps the total viewer count reported by a video's origin.
	maxTotalViewers = 100_000_000
	// maxLifetime caps the lifetime of a reported viewer or count. PeerTube uses 2 minutes.
	maxLifetime = 10 * time.Minute
	// maxEntries and maxEntriesPerHost limit the stored viewer reports, which take about 100 bytes
	// each. maxTotals limits the number of videos with a total from their origin, and also the size
	// of the maps that are keyed by host.
	maxEntries, maxEntriesPerHost, maxTotals = 50_000, 5000, 4096
)

// remoteCounts holds the viewers that remote instances have reported.
type remoteCounts struct {
	seed maphash.Seed

	mu         sync.Mutex
	entryCount int                            // entries in hosts, over all hosts
	hosts      map[string]map[viewerKey]entry // by reporting host
	totals     map[string]entry               // origins' totals for remote videos, by UUID
	views      map[string]int64               // views counted this hour, by reporting host
	hourStart  time.Time
}

// viewerKey identifies a reported viewer, or group of viewers, of a video.
type viewerKey struct {
	video  string
	idHash uint64 // hash of the View's ID
}

// entry is a reported number of viewers, which is valid until it expires.
type entry struct {
	viewers int
	expires time.Time
}

func newRemoteCounts() remoteCounts {
	return remoteCounts{
		seed:   maphash.MakeSeed(),
		hosts:  map[string]map[viewerKey]entry{},
		totals: map[string]entry{},
		views:  map[string]int64{},
	}
}

// putViewers records n viewers that a host reports in the View activity viewID, replacing any
// earlier report with that ID. New entries are dropped while the table is full.
// Views.SharedViewerCounts, which runs every second, removes expired entries.
func (c *remoteCounts) putViewers(host, video, viewID string, n int64, until, now time.Time) {
	key := viewerKey{video, maphash.String(c.seed, viewID)}
	c.mu.Lock()
	defer c.mu.Unlock()
	hostEntries := c.hosts[host]
	if _, known := hostEntries[key]; !known {
		if c.entryCount >= maxEntries || len(hostEntries) >= maxEntriesPerHost {
			return
		}
		if hostEntries == nil {
			hostEntries = map[viewerKey]entry{}
			c.hosts[host] = hostEntries
		}
		c.entryCount++
	}
	hostEntries[key] = entry{int(min(n, maxPerInstance)), earlierOf(until, now.Add(maxLifetime))}
}

// setTotal records the total viewer count that a remote video's origin reports.
func (c *remoteCounts) setTotal(video string, n int64, until, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.totals[video]; !known && len(c.totals) >= maxTotals {
		return
	}
	c.totals[video] = entry{int(min(n, maxTotalViewers)), earlierOf(until, now.Add(maxLifetime))}
}

// allowViews returns how many of the n views that a host reports fit within its hourly limit.
func (c *remoteCounts) allowViews(host string, n int64, now time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Reset the counts every hour, or earlier if too many hosts have reported, to bound the map.
	if now.Sub(c.hourStart) >= time.Hour || len(c.views) >= maxTotals {
		c.hourStart = now
		clear(c.views)
	}
	n = min(n, maxPerInstance-c.views[host])
	c.views[host] += n
	return n
}

func earlierOf(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// sweep removes expired entries. The caller must hold c.mu.
func (c *remoteCounts) sweep(now time.Time) {
	for host, hostEntries := range c.hosts {
		for key, e := range hostEntries {
			if !e.expires.After(now) {
				delete(hostEntries, key)
				c.entryCount--
			}
		}
		if len(hostEntries) == 0 {
			delete(c.hosts, host)
		}
	}
	for video, e := range c.totals {
		if !e.expires.After(now) {
			delete(c.totals, video)
		}
	}
}

// SharedViewerCounts returns the viewer counts to share with the other nodes. For a local video,
// the count covers the viewers reported by remote instances. For a remote video, it covers all
// known viewers, including local ones.
func (v *Views) SharedViewerCounts() []nodes.RemoteViewerCount {
	now := v.o.Now()
	local := v.local.Counts(now) // viewers on this node who watch remote videos
	remote := &v.remote
	remote.mu.Lock()
	defer remote.mu.Unlock()
	remote.sweep(now)
	// Add the viewers that each host has reported, capped per host and video.
	sums := maps.Clone(local)
	for _, hostEntries := range remote.hosts {
		viewersByVideo := map[string]int{}
		for key, e := range hostEntries {
			viewersByVideo[key.video] = min(viewersByVideo[key.video]+e.viewers, maxPerInstance)
		}
		for video, n := range viewersByVideo {
			sums[video] += n
		}
	}
	all := make([]nodes.RemoteViewerCount, 0, len(sums)+len(remote.totals))
	// An origin's total replaces the sum above, because it already includes the viewers of all
	// instances. It may lag, so it is raised to at least the number of local viewers.
	for video, e := range remote.totals {
		all = append(all, nodes.RemoteViewerCount{Video: video, Viewers: max(e.viewers, local[video]), Until: e.expires})
		delete(sums, video)
	}
	for video, n := range sums {
		all = append(all, nodes.RemoteViewerCount{Video: video, Viewers: n})
	}
	return all
}

// Package uplink decides what a node sends to another machine when the line between them cannot
// carry everything. The order is:
//
//  1. live audio and each stream's lowest video quality
//  2. the best video qualities that fit
//  3. repairs: media of a running broadcast that the other machine lacks
//  4. replays
//
// The package measures how long the other machine takes to acknowledge live media (see Flow), which
// works over any carrier and through proxies. If that time keeps growing, the line is too slow.
// Video is then withheld until a probe, a few seconds of extra filler bytes, shows that it fits
// again. Repairs and replays (see Scheduler.Conn) are paced so that they hardly delay live media.
//
// The package starts no goroutines. Unexported rates are in bytes per second.
package uplink

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media"
)

// Scheduler shares the line to each other machine. The zero value is ready to use. It is safe for
// concurrent use.
type Scheduler struct {
	replaysHeld atomic.Bool
	sockets     sync.Map // a set of syscall.RawConn; see Watch

	mu    sync.Mutex       // taken before a line's lock
	lines map[string]*line // by node; only those with flows
}

// LineStatus describes the live media that is being sent to one machine.
type LineStatus struct {
	Node string
	Rate int // bit/s of media acknowledged in the last few seconds
	// Capacity is the line's rate when it was last full, in bit/s. It is 0 unless video is withheld.
	Capacity int
	Flows    []FlowStatus
}

// FlowStatus describes one rendition of a stream on a line.
type FlowStatus struct {
	Stream    media.LiveID
	Rendition media.RenditionID
	// Withheld reports that the video is not being sent. The main rendition always keeps its audio.
	Withheld      bool
	DroppedGroups int           // since the follower connected
	Backlog       time.Duration // age of the oldest unacknowledged media
}

// Status returns the lines to the nodes that receive live media (the followers), sorted by node.
func (s *Scheduler) Status() (all []LineStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(s.lines)) {
		all = append(all, s.lines[node].status(node, time.Now()))
	}
	return all
}

func (l *line) status(node string, now time.Time) LineStatus {
	l.mu.Lock()
	defer l.mu.Unlock()
	status := LineStatus{Node: node}
	if l.isLimited(now) {
		status.Capacity = int(8 * l.capacity)
	}
	for _, f := range l.flows {
		_, mediaBytes := f.deliveredSince(now.Add(-historySpan))
		status.Rate += int(8 * mediaBytes / historySpan.Seconds())
		for _, q := range f.qualities {
			if active := q.isActive(now); active || q.id == media.Main {
				status.Flows = append(status.Flows, FlowStatus{
					Stream:        f.Stream,
					Rendition:     q.id,
					Withheld:      active && q.dropping,
					DroppedGroups: q.droppedGroups,
					Backlog:       f.backlog(now),
				})
			}
		}
	}
	return status
}

// Open registers a connection that carries live media. It takes the place of an earlier flow with
// the same options, whose follower has evidently reconnected. The caller must close it.
func (s *Scheduler) Open(o FlowOptions) *Flow {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lines == nil {
		s.lines = map[string]*line{}
	}
	l := cmp.Or(s.lines[o.Node], &line{})
	s.lines[o.Node] = l
	f := &Flow{FlowOptions: o, scheduler: s, line: l, wake: make(chan struct{}, 1)}
	f.quality(o.Rendition) // creates the flow's first quality
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flows = append(slices.DeleteFunc(l.flows, func(old *Flow) bool { return old.FlowOptions == o }), f)
	// Let the first repairs pass unpaced, because the new follower's viewers are waiting for them.
	l.pacer.credit, l.pacer.creditedAt = startCredit, time.Now()
	return f
}

// Close removes the flow from its line. It may be called more than once.
func (f *Flow) Close() {
	s, l := f.scheduler, f.line
	s.mu.Lock()
	defer s.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flows = slices.DeleteFunc(l.flows, func(other *Flow) bool { return other == f })
	if len(l.flows) == 0 && s.lines[f.Node] == l {
		delete(s.lines, f.Node)
	}
}

// lineTo returns the line to a node, or nil if the node follows no stream.
func (s *Scheduler) lineTo(node string) *line {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lines[node]
}

// Package capacity keeps a node within its memory and uplink budgets. It shortens live windows and
// refuses new viewers and streams. It never interrupts viewers, but disconnects the newest encoders
// if their measured bit rates do not fit. It also limits WHEP and WebTransport to a share of the
// CPU. A live window is the recent media of a rendition that the node holds in memory.
//
// The line is the node's Internet connection, and the hall is its local network. Crew are the
// viewers who run the stream or the site, and guests are all other viewers.
package capacity

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/linemeter"
	"shoal/internal/sys/retry"
)

const (
	sampleInterval = time.Second
	// The node is full when the reachable heap and the stacks reach fullPercent of the memory
	// budget. That leaves the garbage collector, whose limit is 90%, just enough room to work.
	fullPercent = 80
)

// Options configures a Limiter.
type Options struct {
	Memory int64 // budget in bytes
	// Uplink returns the budget in bit/s, or 0 for none. It is called once a second.
	Uplink func(context.Context) int64
	// Line, if set, returns the state of the Internet line. It is called once a second, with the policy
	// for the line's meter.
	Line func(context.Context, linemeter.Policy) LineSample
	// Hall, if set, is like Uplink, but refuses only viewers on the local network. It must not block.
	Hall func() int64
	// HallViewers, if set, returns the most viewers that the local network may have, or 0 for no limit,
	// and how many it has, without the crew. It is called once a second.
	HallViewers func() (limit, watching int)
	// Guests, if set, returns how many viewers other than crew have reported that they are watching.
	// The first guest is then admitted beyond the uplink and memory budgets. It is called once a second.
	Guests func() int
	// IsOnAir reports whether a stream has a broadcast, on any node. Only Lift needs it.
	IsOnAir func(media.LiveID) bool
	// InUse returns the bytes of memory in use. The default measures the process.
	InUse func() int64
	// Shed disconnects a stream's source, or returns false if the stream has no source on this
	// node. It must not block.
	Shed func(media.LiveID) bool

	Hub     *live.Hub
	Window  live.Config // the configured size limits of a live window
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Status is a snapshot of the budgets. Memory is in bytes, the uplink in bit/s.
type Status struct {
	MemoryBudget, MemoryUsed int64
	UplinkBudget, UplinkUsed int64 // the budget is 0 if there is none
	// Window is the longest that a live window may currently be.
	Window time.Duration
	// Full reports that a viewer of the stream with the highest bit rate would be refused, even on
	// the local network.
	Full bool
	Line LineStatus
}

// Limiter decides whether a node has room. It is safe for concurrent use.
type Limiter struct {
	// Sent counts the bytes sent to viewers and restream targets. The outputs add to it.
	Sent atomic.Int64

	o           Options
	refused     *prometheus.CounterVec
	warnLimiter rate.Sometimes
	downloads   downloads
	refusals    *refusals
	firstSeen   map[media.LiveID]time.Time // when each running stream was first seen; owned by Run

	mu         sync.Mutex
	status     Status
	maxBitRate int64 // highest bit rate among the live streams
	uplink     rateMeter
	line       line
	hall       hall
	guests     guests
	arrivals   arrivals
	lifts      map[Kind]lift
	cpu        cpuBudget
	starting   map[media.LiveID]time.Time // admitted streams, which may not be in the hub yet

	shedStreams map[media.LiveID]shedStream
}

// New returns a Limiter. Call Run to keep it up to date.
func New(o Options) *Limiter {
	if o.Hall == nil {
		o.Hall = func() int64 { return 0 }
	}
	if o.HallViewers == nil {
		o.HallViewers = func() (int, int) { return 0, 0 }
	}
	if o.InUse == nil {
		o.InUse = (&processMemory{threshold: o.Memory / 100 * fullPercent}).inUse
	}
	l := &Limiter{
		o: o, warnLimiter: rate.Sometimes{Interval: time.Minute}, starting: map[media.LiveID]time.Time{},
		firstSeen: map[media.LiveID]time.Time{}, shedStreams: map[media.LiveID]shedStream{},
		status: Status{MemoryBudget: o.Memory, Window: o.Window.Window}, cpu: newCPUBudget(),
		uplink: rateMeter{span: meterSamples}, line: newLine(),
		refusals: newRefusals(), lifts: map[Kind]lift{},
	}
	l.downloads.meter.span = meterSamples
	l.downloads.pacer = newPacer()
	l.registerMetrics()
	return l
}

// Run samples the node's usage until ctx ends.
func (l *Limiter) Run(ctx context.Context) error {
	for range retry.Poll(ctx, sampleInterval) {
		l.sample(ctx)
	}
	return nil
}

// sample measures the node's usage, and then disconnects encoders and adjusts the windows to fit
// the memory budget.
func (l *Limiter) sample(ctx context.Context) {
	memoryUsed, uplinkBudget, streams := l.o.InUse(), l.o.Uplink(ctx), l.measureHub()
	l.shedStreamsOverBudget(streams)
	window := l.fitWindow(streams)
	overBudget := streams.totalBytes > l.o.Memory/100*streamsPercent
	if !overBudget {
		// While memory allows, shrink gradually, so that a segment stays available for a while
		// after it has left the playlist.
		window = max(window, l.Status().Window-windowStep)
	}
	l.shrinkUnused(overBudget)
	l.o.Hub.LimitWindows(window)
	line := l.readLine(ctx)
	hallLimit, hallViewers := l.o.HallViewers()
	var guestCount int
	if l.o.Guests != nil {
		guestCount = l.o.Guests()
	}
	l.expireLifts()
	l.refusals.expire(time.Now())

	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxBitRate = 0
	for _, s := range streams.running {
		l.maxBitRate = max(l.maxBitRate, s.MainBitRate)
	}
	now := time.Now()
	l.uplink.sample(l.Sent.Load(), now)
	l.downloads.meter.sample(l.downloads.sent.Load(), now)
	l.cpu.sample(ProcessCPU(), now)
	l.status.MemoryUsed, l.status.Window = memoryUsed, window
	l.status.UplinkBudget, l.status.UplinkUsed = l.unlessLifted(UplinkLimit, uplinkBudget), l.uplink.rate
	// Entered is the line's speed as the owner typed it in. The owner can lift (suspend) a limit,
	// and unlessLifted then replaces the limit's value with 0, which means no limit.
	line.Entered = l.unlessLifted(EnteredLine, line.Entered)
	l.updateDownloadRate()
	l.sampleLine(line, now)
	l.hall.limit = hallLimit
	l.hall.sample(hallViewers, l.hallRate(), now)
	l.guests.sample(guestCount, l.committedRate(), now)
}

func (l *Limiter) readLine(ctx context.Context) LineSample {
	if l.o.Line == nil {
		return LineSample{}
	}
	l.mu.Lock()
	policy := l.linePolicy()
	l.mu.Unlock()
	return l.o.Line(ctx, policy)
}

// Status returns the latest sample.
func (l *Limiter) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.status
	s.Full = l.refusingLimit(Viewer{BitRate: l.maxBitRate}) != ""
	s.Line = l.lineStatus()
	return s
}

// IsFullFor reports whether a new viewer should wait instead of calling AdmitViewer. It makes one
// exception: the first viewer who does not fit on the Internet line is not told to wait. That
// viewer must be refused by AdmitViewer, because the refusal marks the line as "filling" (too slow
// to send each viewer a copy).
func (l *Limiter) IsFullFor(v Viewer) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	budget := l.budgetOf(l.refusingLimit(v), v)
	return budget != noBudget && (budget != lineBudget || l.line.filling)
}

// AdmitViewer reports whether there is room for a new viewer. If so, it reserves that bandwidth.
// Otherwise it counts the refusal and, if the Internet line was the limit, marks the line as
// filling.
func (l *Limiter) AdmitViewer(v Viewer) bool {
	l.mu.Lock()
	kind := l.refusingLimit(v)
	budget := l.budgetOf(kind, v)
	l.arrivals.add(v)
	switch budget {
	case noBudget:
		l.reserve(v)
	case lineBudget:
		l.startFilling(time.Now())
	}
	l.mu.Unlock()
	if budget != noBudget {
		const noPage = "" // the viewer requested media, not a page
		l.refusals.add(kind, v.From, noPage)
		l.refuse("viewer", budget)
	}
	return budget == noBudget
}

// reserve sets a viewer's bandwidth aside until it shows in the meters. The caller holds mu.
func (l *Limiter) reserve(v Viewer) {
	l.guests.admit(v, l.committedRate())
	if !v.Outside {
		l.hall.admit(v, l.hallRate())
	}
	l.uplink.reserve(v.cost())
	if v.Outside {
		l.line.sustained.reserve(v.cost())
		l.line.bitRate = v.BitRate
	}
}

// Special results of budgetOf.
const (
	noBudget   = ""     // no limit refuses the viewer
	lineBudget = "line" // the Internet line, whichever kind of limit gives its speed
)

// budgetOf returns the metric label for the kind of limit that refuses a viewer. The label is the
// kind's own name, except for lineBudget. The caller holds mu.
func (l *Limiter) budgetOf(kind Kind, v Viewer) string {
	if kind != "" && kind != MemoryLimit && l.isLimitedByLine(v) {
		return lineBudget
	}
	return string(kind)
}

// refuse counts a refused viewer or stream, and logs it at most once a minute.
func (l *Limiter) refuse(resource, budget string) {
	l.refused.WithLabelValues(resource, budget).Inc()
	l.warnLimiter.Do(func() {
		l.o.Log.Warn("node is full; see Admin > Reach people at home", "refused", resource, "budget", budget)
	})
}

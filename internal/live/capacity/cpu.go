package capacity

import (
	"math"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// WHEP and WebTransport cost several times the CPU of a WebSocket viewer. Their CPU use cannot be
// measured separately, so the load of the whole process is used instead. Loads are fractions of all
// cores.
const (
	// spareLoad is the load up to which these transports are offered to players that could also use
	// a cheaper transport.
	spareLoad = 0.25
	// spareSessions is the number of sessions per core that are admitted at any load. A machine
	// with one core counts as having two. Such a small number of sessions cannot cause a high load.
	spareSessions = 2
	// rampSessions is the number of new sessions per core that an idle node admits between two
	// samples. The number falls as the load rises. A burst of viewers would otherwise be admitted
	// before the load reflected it.
	rampSessions = 4
	// A client that cannot use a cheaper transport is refused only if both the load and the number
	// of sessions reach these limits.
	overloadLevel, overloadSessions = 0.75, 32
)

// cpuBudget admits the sessions of the costly transports.
type cpuBudget struct {
	cores     int
	load      float64
	sessions  int
	freeSlots int // sessions that may start before the next sample

	cpuTime   time.Duration
	sampledAt time.Time
}

func newCPUBudget() cpuBudget {
	cores := runtime.GOMAXPROCS(0)
	return cpuBudget{cores: cores, freeSlots: rampSessions * cores}
}

// ProcessCPU returns the CPU time that the process has used.
func ProcessCPU() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// sample updates the load from the process's total CPU time, and recomputes how many new sessions
// may start.
func (b *cpuBudget) sample(used time.Duration, now time.Time) {
	if !b.sampledAt.IsZero() && now.After(b.sampledAt) {
		load := float64(used-b.cpuTime) / float64(now.Sub(b.sampledAt)) / float64(b.cores)
		b.load = max(load, (b.load+load)/2) // rises at once, and falls gradually
	}
	b.cpuTime, b.sampledAt = used, now
	// The slots fall from rampSessions per core on an idle node to zero at spareLoad.
	b.freeSlots = int(math.Ceil(float64(rampSessions*b.cores) * (1 - b.load/spareLoad)))
}

// hasSpare reports whether there is room for an optional session.
func (b *cpuBudget) hasSpare() bool {
	return b.freeSlots > 0 || b.sessions < spareSessions*max(2, b.cores)
}

// HasSpareCPU reports whether players should be offered WHEP and WebTransport.
func (l *Limiter) HasSpareCPU() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cpu.hasSpare()
}

// ReserveCPU admits a WHEP or WebTransport session, which must call release when it ends.
// hasAlternative is true if the client can use a cheaper transport instead.
func (l *Limiter) ReserveCPU(hasAlternative bool) (release func(), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := &l.cpu
	isOverloaded := b.load >= overloadLevel && b.sessions >= overloadSessions
	if !b.hasSpare() && (hasAlternative || isOverloaded) {
		return nil, false
	}
	b.sessions++
	b.freeSlots--
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		b.sessions--
	}), true
}

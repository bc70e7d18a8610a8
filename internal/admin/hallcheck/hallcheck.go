// Package hallcheck estimates how many phones a hall can carry, from downloads by a few volunteers'
// phones and from the node's CPU. See docs/design/hall-check.md.
package hallcheck

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// leaseTime is how long a check's link outlasts its author's last look at the check.
const leaseTime = 5 * time.Minute

// Phase is the progress of a check.
type Phase string

// The phases, in order. A failed measurement returns to Waiting.
const (
	Closed   Phase = "closed"
	Waiting  Phase = "waiting"  // phones can join
	Alone    Phase = "alone"    // each phone downloads by itself
	Together Phase = "together" // the phones download at the same time
	Server   Phase = "server"   // the node's CPU is measured
	Done     Phase = "done"
)

// Options configures a Service.
type Options struct {
	// Broadcasts returns the names of the running broadcasts that a measurement would disturb.
	Broadcasts func() []string
	// IsOutside reports whether a client reaches the node over the Internet.
	IsOutside func(netip.Addr) bool
	// MeasureCPU measures the node while it transcodes lower qualities of the given heights.
	MeasureCPU func(ctx context.Context, qualities []int64) (Capacity, error)
	Budget     *BudgetFile
	Log        *slog.Logger
}

// Service runs one check at a time. A check is not replicated, so it works without quorum.
type Service struct {
	o        Options
	timing   timing
	requests chan *check // for Run

	mu    sync.Mutex // also guards the mutable fields of check and phone
	check *check     // nil before the first
}

// check is one hall check. Volunteers' phones join it through its link, a URL with a secret key.
type check struct {
	key    string
	author int64              // ID of the user who opened the check
	link   context.Context    // canceled when the link stops working
	end    context.CancelFunc // cancels link
	lease  *time.Timer        // calls end after leaseTime

	phase     Phase
	phones    []*phone
	measured  []*phone // those in the running measurement
	qualities []int64  // for Options.MeasureCPU
	startedAt time.Time
	failure   *Failure
	result    *Result

	joined      int                // counts the phones, including those that have left
	unconnected []UnconnectedPhone // phones that reported that their WebSocket did not open
}

// New returns a Service. Call Run to let it measure.
func New(o Options) *Service {
	return &Service{o: o, timing: defaultTiming, requests: make(chan *check, 1)}
}

// Run performs the requested measurements and keeps the budget current, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() { s.o.Budget.watch(ctx, s.isOnAir) })
	defer s.close()
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-s.requests:
			result, err := s.measureOffAir(ctx, c)
			s.finish(c, result, err)
		}
	}
}

// open replaces the current check with a new one.
func (s *Service) open(author int64) {
	c := &check{key: rand.Text(), author: author, phase: Waiting}
	c.link, c.end = context.WithCancel(context.Background())
	c.lease = time.AfterFunc(leaseTime, c.end)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.check != nil {
		s.check.end()
	}
	s.check = c
}

// close ends the link, which disconnects the phones and stops a measurement.
func (s *Service) close() {
	if c := s.openCheck(); c != nil {
		c.end()
	}
}

// openCheck returns the check whose link works, or nil.
func (s *Service) openCheck() *check {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.check == nil || s.check.link.Err() != nil {
		return nil
	}
	return s.check
}

// checkWithKey returns the open check if key is its secret, or nil.
func (s *Service) checkWithKey(key string) *check {
	c := s.openCheck()
	if c == nil || subtle.ConstantTimeCompare([]byte(key), []byte(c.key)) != 1 {
		return nil
	}
	return c
}

func (s *Service) isOnAir() bool { return len(s.o.Broadcasts()) > 0 }

// start begins to measure with the phones that have joined.
func (s *Service) start(qualities []int64) error {
	if s.isOnAir() {
		return errOnAir
	}
	c := s.openCheck()
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == nil || c.phase != Waiting || len(c.phones) == 0 {
		return errNotReady
	}
	select {
	case s.requests <- c:
	default: // Run has not picked up the previous request yet
		return errNotReady
	}
	c.measured = slices.Clone(c.phones)
	for _, p := range c.measured {
		p.clearResult()
	}
	c.qualities = qualities
	c.startedAt = time.Now()
	c.failure = nil
	c.setPhase(Alone)
	return nil
}

// setPhase also tells the phones. The caller holds mu.
func (c *check) setPhase(phase Phase) {
	c.phase = phase
	for _, p := range c.phones {
		retry.Wake(p.wake)
	}
}

// measureOffAir is like measure, but stops when the link ends or a broadcast starts.
func (s *Service) measureOffAir(ctx context.Context, c *check) (*Result, error) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	watcher.Go(func() {
		for range retry.Every(ctx, 100*time.Millisecond) {
			if c.link.Err() != nil {
				stop(nil)
			} else if s.isOnAir() {
				stop(&Failure{Reason: "on_air"})
			}
		}
	})
	result, err := s.measure(ctx, c)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return result, err
}

// finish stores the outcome of a measurement. Success ends the link. After a failure the phones
// stay connected, so that the measurement can be repeated.
// A measurement that was canceled, because the link ended or the node is stopping, records no
// failure.
func (s *Service) finish(c *check, result *Result, err error) {
	failure, expected := errors.AsType[*Failure](err)
	// Problems with the phones are already a Failure, so any other error is from measuring the CPU.
	if err != nil && !expected && !errors.Is(err, context.Canceled) {
		s.o.Log.Warn("failed to measure the CPU for a hall check", "error", err)
		failure = &Failure{Reason: "server"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.result = result
	c.failure = failure
	if err != nil {
		c.setPhase(Waiting)
		return
	}
	c.setPhase(Done)
	c.end()
}

package acceptance

import (
	"cmp"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// A testPool runs a limited number of top-level tests at once, longest first. The -parallel flag
// can neither order tests nor keep the CPU-bound ones apart, so TestMain lifts that limit.
type testPool struct {
	mu    sync.Mutex
	free  int
	queue []queuedTest
}

type queuedTest struct {
	estimate time.Duration
	start    chan struct{}
}

// The pools are sized for two cores, of which another process may be using one.
var (
	lightTests = &testPool{free: 7}
	heavyTests = &testPool{free: 2}
)

// parallel replaces t.Parallel in a top-level test that mostly waits. The estimate of its duration
// only decides the order. In the bench suite every test runs alone.
func parallel(t *testing.T, estimate time.Duration) {
	t.Helper()
	if !testenv.Bench() {
		lightTests.acquire(t, estimate)
	}
}

// parallelHeavy is parallel for a test that runs a browser, transcodes or generates load. In the
// soak suite such a test runs alone.
func parallelHeavy(t *testing.T, estimate time.Duration) {
	t.Helper()
	if !testenv.Bench() && !testenv.Soak() {
		heavyTests.acquire(t, estimate)
	}
}

func (p *testPool) acquire(t *testing.T, estimate time.Duration) {
	t.Helper()
	start := make(chan struct{})
	p.mu.Lock()
	p.queue = append(p.queue, queuedTest{estimate, start})
	slices.SortStableFunc(p.queue, func(a, b queuedTest) int { return cmp.Compare(b.estimate, a.estimate) })
	p.mu.Unlock()

	t.Parallel() // returns once every top-level test is queued
	p.dispatch(0)
	<-start
	began := time.Now()
	t.Cleanup(func() {
		t.Logf("%s ran for %v after leaving the queue", t.Name(), time.Since(began).Round(time.Second))
		p.dispatch(1)
	})
}

// dispatch returns released slots to the pool and starts as many tests as fit.
func (p *testPool) dispatch(released int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.free += released; p.free > 0 && len(p.queue) > 0; p.free-- {
		close(p.queue[0].start)
		p.queue = p.queue[1:]
	}
}

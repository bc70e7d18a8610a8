package streammon

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
)

// A line test measures the Internet connection (the "line") from a node at a venue to its public
// server, by sending meaningless data for a few seconds. The node may also have a "spare" line, and
// a measurement applies only to the line on which it was made.

// TestService is the name of the service that discards a line test's data. The transport must carry
// it as it carries live media.
const TestService = "line-test"

const (
	// A test lets the congestion control settle for testWarmup, and then measures for testLength.
	testWarmup, testLength = 3 * time.Second, 5 * time.Second
	testTimeout            = 25 * time.Second
	// maxTestRate limits what a test costs on a fast or metered line, in bit/s.
	maxTestRate = 20_000_000
	// A stream should use this share of the line. The rest is for keyframes, lower qualities, and
	// catching up after an outage.
	recommendedPercent = 60
	// maxRecommended is enough for 1080p, in bit/s.
	maxRecommended = 6_000_000
	// rateLifetime is how long a measured rate is shown.
	rateLifetime = 12 * time.Hour
)

var errLineInUse = errors.New("a broadcast or another test is using the line")

// lineRate is a measurement of what the line can carry.
type lineRate struct {
	bits   int64 // per second
	at     time.Time
	tested bool // by a test, and not by a stream that filled the line
	spare  bool
}

func (m *Monitor) setLineRate(bits int64, tested bool) {
	m.measured.Store(&lineRate{bits: bits, at: time.Now(), tested: tested, spare: m.o.OnSpareLine()})
}

// lineRate returns the latest measurement of the line in use, or the zero value.
func (m *Monitor) lineRate() lineRate {
	if r := m.measured.Load(); r != nil && r.spare == m.o.OnSpareLine() && time.Since(r.at) < rateLifetime {
		return *r
	}
	return lineRate{}
}

// recommend returns the bit rate for an encoder on a line of the given rate, as a round number.
func recommend(line int64) int64 {
	bits, step := min(line*recommendedPercent/100, maxRecommended), int64(100_000)
	// Round down to 100 kbit/s, or to 16 kbit/s on a very slow line.
	if bits < 3*step {
		step = 16_000
	}
	return max(step, bits/step*step)
}

// testLine fills the line to the server and returns its rate in bit/s. The server counts all that
// it receives from this node, so a rehearsal or an upload does not lower the result. The test
// starts again if the transport moves to a better connection (carrier) meanwhile.
func (m *Monitor) testLine(ctx context.Context, server string) (int64, error) {
	if m.isOnAir() || !m.testing.CompareAndSwap(false, true) {
		return 0, errLineInUse
	}
	defer m.testing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	for {
		bits, err := m.testCarrier(ctx, server)
		if errors.Is(err, errSuperseded) {
			continue
		}
		if err == nil {
			const tested = true
			m.setLineRate(bits, tested)
		}
		return bits, err
	}
}

// errSuperseded means that the transport has found a better carrier, to which a stream would move.
var errSuperseded = errors.New("carrier was superseded")

// testCarrier measures the carrier that live media would use now.
func (m *Monitor) testCarrier(ctx context.Context, server string) (int64, error) {
	c, err := m.o.Agent.Open(ctx, server, TestService)
	if err != nil {
		return 0, err
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	workers.Go(func() { stop(fill(ctx, c)) })
	workers.Go(func() {
		defer c.Close()
		for range retry.Every(ctx, 100*time.Millisecond) {
			if m.isOnAir() {
				stop(errLineInUse)
			} else if s, ok := c.(carrier.Supersedable); ok && s.Superseded() {
				stop(errSuperseded)
			}
		}
		_ = c.SetWriteDeadline(time.Now()) // interrupts a blocked write in fill
	})
	// Read the server's count of received bytes after the warm-up, and again at the end.
	var readings [2]answer
	for i, wait := range []time.Duration{testWarmup, testLength} {
		err = retry.Sleep(ctx, wait)
		if err == nil {
			readings[i], err = m.ask(ctx, server, query{})
		}
		if err != nil {
			return 0, errors.Join(context.Cause(ctx), err)
		}
	}
	return min(readings[1].Received.rateSince(readings[0].Received), maxTestRate), nil
}

// isOnAir reports whether a broadcast may need the line. A rehearsal does not count, and neither
// does a broadcast whose source sends directly to the public server.
func (m *Monitor) isOnAir() bool {
	for _, s := range m.o.Lives.Running() {
		if s.RehearsalOf == "" && s.Node != m.PublicServer() {
			return true
		}
	}
	return false
}

// fill writes at maxTestRate until it fails.
func fill(ctx context.Context, w io.Writer) error {
	block := make([]byte, 16<<10)
	// The limiter counts bytes, and allows a burst of eight blocks.
	limiter := rate.NewLimiter(maxTestRate/8, 8*len(block))
	for {
		if err := limiter.WaitN(ctx, len(block)); err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
}

// ServeTest discards the data of another node's line test.
func ServeTest(_ string, c net.Conn) {
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testTimeout))
	_, _ = io.Copy(io.Discard, c)
}

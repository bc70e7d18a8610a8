package linemeter

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"shoal/internal/network/bbr"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// audience sends a stream over real TCP to viewers behind a shaped line.
type audience struct {
	*Meter
	t        *testing.T
	ctx      context.Context
	network  *testnet.Network
	board    *testnet.Host
	listener net.Listener
	running  sync.WaitGroup
	started  time.Time
	bitRate  int
	useBBR   bool
	hasVideo bool
}

func newAudience(t *testing.T, bitRate int, lineRate int64) *audience {
	a := &audience{
		Meter:   New(func(netip.Addr) (outside, known bool) { return false, false }),
		t:       t,
		ctx:     t.Context(),
		network: testnet.NewInternet(t, 1),
		started: time.Now(),
		bitRate: bitRate,
	}
	a.board = a.network.Host(t, "board")
	a.board.UseCUBIC(t)
	a.network.LimitUplink(a.board, lineRate)
	var err error
	a.listener, err = a.board.Listen(443)
	assert.NoError(t, err)
	a.running.Go(func() { _ = a.Run(a.ctx) })
	t.Cleanup(func() {
		a.running.Wait()
		_ = a.listener.Close()
	})
	return a
}

// join adds a viewer, whose own link carries downlink bit/s, or any rate if that is 0.
func (a *audience) join(downlink int64) {
	host := a.network.NAT(a.t, "viewer")
	a.network.Set(host, a.board, testnet.Rule{Delay: 15 * time.Millisecond})
	a.network.Set(a.board, host, testnet.Rule{Delay: 15 * time.Millisecond, Rate: downlink})
	client, err := host.Dial(a.ctx, "tcp", fmt.Sprint(a.board.ExternalAddr, ":443"))
	assert.NoError(a.t, err)
	server, err := a.listener.Accept()
	assert.NoError(a.t, err)
	if a.useBBR {
		bbr.Enable(server)
	}
	a.Watch(server.(*net.TCPConn))
	context.AfterFunc(a.ctx, func() {
		_ = client.Close()
		_ = server.Close()
	})
	a.running.Go(func() { _, _ = io.Copy(io.Discard, client) })
	a.running.Go(func() { a.send(server) })
}

// send writes a backlog of a second, and then ten batches a second. With video, every twentieth
// batch has a keyframe, at the same moment for all viewers.
func (a *audience) send(w net.Conn) {
	const interval = 100 * time.Millisecond
	for batch := time.Since(a.started)/interval - 10; a.ctx.Err() == nil; batch++ {
		time.Sleep(time.Until(a.started.Add(batch * interval)))
		size := a.bitRate / 80
		switch {
		case a.hasVideo && batch%20 == 0:
			size = size * 39 / 10
		case a.hasVideo:
			size = size * 85 / 100
		}
		_, err := w.Write(make([]byte, size))
		if err != nil {
			return
		}
		a.Count(w.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(), int64(size))
	}
}

// await reports whether a reading satisfies ok within the timeout.
func (a *audience) await(timeout time.Duration, ok func(Reading) bool) bool {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(minInterval) {
		if ok(a.Reading()) {
			return true
		}
	}
	return false
}

func isCongested(r Reading) bool { return r.Congested }

// TestFillingLine adds viewers to a line that carries five copies of their stream.
func TestFillingLine(t *testing.T) {
	for _, c := range []struct {
		name             string
		bitRate          int
		useBBR, hasVideo bool
	}{
		{"video with CUBIC", 500_000, false, true},
		{"video with BBR", 500_000, true, true},
		{"audio with CUBIC", 128_000, false, false},
		{"audio with BBR", 128_000, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a := newAudience(t, c.bitRate, 5*int64(c.bitRate)*105/100) // with packet headers
			a.useBBR, a.hasVideo = c.useBBR, c.hasVideo
			copies := func() float64 { return float64(a.Reading().Speed) / float64(c.bitRate) }
			for viewers := 1; viewers <= 4; viewers++ {
				a.join(0)
				if a.await(testenv.Scale(time.Second, 2400*time.Millisecond), isCongested) {
					t.Errorf("congested with %d viewers", viewers)
				}
				t.Logf("%d viewers: the line carries %.2f copies", viewers, copies())
			}
			for range 3 {
				a.join(0)
			}
			filledAt := time.Now()
			if !a.await(20*time.Second, isCongested) {
				t.Fatal("not congested with 7 viewers")
			}
			t.Logf("7 viewers: congested after %.1f s, %.2f copies", time.Since(filledAt).Seconds(), copies())
			if !a.await(20*time.Second, func(Reading) bool { return copies() > 4.4 && copies() < 5.6 }) {
				t.Errorf("the line carries %.2f copies, want 5", copies())
			}
		})
	}
}

func TestSlowViewersAreNotAFullLine(t *testing.T) {
	t.Parallel()
	a := newAudience(t, 500_000, 0)
	a.hasVideo = true
	for _, downlink := range []int64{300_000, 300_000, 400_000, 0, 0} {
		a.join(downlink)
	}
	if a.await(5*time.Second, isCongested) {
		t.Errorf("reading = %+v, want no congestion", a.Reading())
	}
	if a.Reading().Delivered == 0 {
		t.Error("no bytes were counted")
	}
}

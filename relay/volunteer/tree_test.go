package volunteer

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/relay/volunteer/link"
)

// relayGroup is a group of relays that receive the stream. It notes how late their parts are.
type relayGroup struct {
	*instance
	relays []*testRelay
}

// measure watches the relays for a while. It returns the copies of the stream that the node sent, and
// the sorted delays of the parts beyond the links' own.
func (a *relayGroup) measure(length time.Duration) (copies float64, delays []time.Duration) {
	a.internet.with(a.nodes[0].conn, func(h *host) { h.sent = 0 })
	ctx, cancel := context.WithTimeout(a.t.Context(), length)
	defer cancel()
	var mu sync.Mutex
	var watching sync.WaitGroup
	for _, r := range a.relays {
		watching.Go(func() {
			s, _ := r.Streams.Stream(streamID)
			for at, _ := s.Cursor(); ctx.Err() == nil; {
				select {
				case <-s.Window(media.Main).Changed():
				case <-ctx.Done():
				}
				r.Streams.Stream(streamID) // as a viewer's request would
				place, _ := r.stream(streamID)
				now, _ := s.Cursor()
				if ctx.Err() != nil {
					now.Chunk += 5 // the part that is still missing counts too
				}
				for ; at.Chunk < now.Chunk; at.Chunk++ {
					if published, ok := a.published.Load(at.Chunk + 1); ok {
						mu.Lock()
						delays = append(delays, time.Since(published.(time.Time))-time.Duration(place.Depth)*linkDelay)
						mu.Unlock()
					}
				}
			}
		})
	}
	watching.Wait()
	perSecond := len(partData) * 5
	if a.video.Load() {
		perSecond = (frameSize(0) + 49*frameSize(1)) / 2
	}
	a.internet.with(a.nodes[0].conn, func(h *host) { copies = float64(h.sent) / float64(perSecond) / length.Seconds() })
	slices.Sort(delays)
	return copies, delays
}

// expect checks the node's copies and the latest part for a while.
func (a *relayGroup) expect(when string, length time.Duration, maxCopies float64, maxDelay time.Duration) {
	a.t.Helper()
	copies, delays := a.measure(length)
	report, latest := a.t.Logf, delays[len(delays)-1]
	if copies > maxCopies || latest > maxDelay {
		report = a.t.Errorf
	}
	report("%s: %.2f copies (limit %v); delay p95 %v, at most %v (limit %v)", when, copies, maxCopies, delays[len(delays)*95/100], latest, maxDelay)
}

// root returns a relay that the node feeds, and that feeds others.
func (a *relayGroup) root() *testRelay {
	a.t.Helper()
	for _, r := range a.relays {
		if s, _ := r.stream(streamID); s.Parent == nil && len(s.Children) > 0 {
			return r
		}
	}
	a.t.Fatal("no relay has children")
	return nil
}

func (a *relayGroup) removeRoot() *testRelay {
	root := a.root()
	a.relays = slices.DeleteFunc(a.relays, func(r *testRelay) bool { return r == root })
	return root
}

func newFleet(in *instance, size int) *relayGroup {
	a := &relayGroup{instance: in}
	for range size {
		r := in.startRelay(in.invite(), nil)
		in.internet.with(r.opts.Conn, func(h *host) { h.behindNAT = true })
		a.relays = append(a.relays, r)
	}
	eventually.True(in.t, "the stream", func() bool {
		return !slices.ContainsFunc(a.relays, func(r *testRelay) bool { return !r.plays() })
	})
	return a
}

// Package peer tests what a child does about a slow or lying parent.
func TestRelaysFeedEachOther(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		const size = 7
		a := newFleet(in, size)
		expectTree := func(when string) {
			t.Helper()
			a.expect(when, 8*time.Second, size+1, time.Second)
			a.expect(when+", once settled", 4*time.Second, 4, time.Second)
		}
		expectTree("at first")
		for _, r := range a.relays {
			in.internet.with(r.opts.Conn, func(h *host) { h.busyUntil = time.Now().Add(800 * time.Millisecond) })
			time.Sleep(time.Second)
		}
		for _, r := range a.relays {
			if failed := r.parents.failures(); len(failed) > 0 {
				t.Errorf("after one pause each, a relay has given up on %v", failed)
			}
		}
		in.internet.with(a.removeRoot().opts.Conn, func(h *host) { h.down = true })
		expectTree("after a power cut")
		assert.NoError(t, in.nodes[0].Revoke(t.Context(), a.removeRoot().opts.Invitation.Secret.ID()))
		expectTree("after a revocation")
	})
}

// TestTreeUnderLoss is TestThirtyRelays in virtual time, with relays that pause as a busy board does.
func TestTreeUnderLoss(t *testing.T) {
	testenv.SoakOnly(t)
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		in.internet.with(in.nodes[0].conn, func(*host) { in.internet.loss = 0.01 })
		a := newFleet(in, 30)
		in.video.Store(true)
		time.Sleep(15 * time.Second)
		a.expect("with loss", 20*time.Second, 4, 1500*time.Millisecond)

		in.internet.with(a.removeRoot().opts.Conn, func(h *host) { h.down = true })
		a.expect("after a power cut", 10*time.Second, 8, 1500*time.Millisecond)

		background(t, func(ctx context.Context) {
			for range retry.Every(ctx, 100*time.Millisecond) {
				r := a.relays[rand.IntN(len(a.relays))]
				in.internet.with(r.opts.Conn, func(h *host) { h.busyUntil = time.Now().Add(rand.N(500 * time.Millisecond)) })
			}
		})
		time.Sleep(20 * time.Second)
		a.expect("with pauses", 20*time.Second, 8, 2500*time.Millisecond)
	})
}

func TestRelayFeedsOnlyItsChildren(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		r := in.startRelay(in.invite(), nil)
		eventually.True(t, "the stream", r.plays)
		config, err := in.invite().Secret.TLS("")
		assert.NoError(t, err)
		other := &quic.Transport{Conn: in.socket()}
		defer other.Close()
		conn, err := link.Dial(t.Context(), other, config, "", []string{r.opts.Conn.LocalAddr().String()})
		assert.NoError(t, err)
		eventually.True(t, "the disconnection", func() bool { return conn.Context().Err() != nil })
	})
}

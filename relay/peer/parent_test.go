package peer

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const testParentTimeout = 600 * time.Millisecond

// family is a source "a", a relay "parent" and its child. It is the child's Parents and Network.
type family struct {
	*testCluster
	source, child *node
	feed          *feed
	fromSource    atomic.Int64                 // bytes that the child has read
	tamper        atomic.Pointer[func([]byte)] // with what the child reads from the parent
	unassigned    atomic.Bool
	forwarded     atomic.Bool

	failureMu sync.Mutex
	failure   error
}

func (f *family) Parent(media.LiveID) (Parent, bool) {
	return Parent{ID: "parent", Timeout: testParentTimeout, Forwarded: f.forwarded.Load()}, f.failed() == nil && !f.unassigned.Load()
}

func (f *family) Failed(_ string, reason error) {
	f.failureMu.Lock()
	defer f.failureMu.Unlock()
	f.failure = reason
}

func (f *family) failed() error {
	f.failureMu.Lock()
	defer f.failureMu.Unlock()
	return f.failure
}

type observedConn struct {
	net.Conn
	observe func([]byte)
}

func (c observedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.observe(p[:n])
	return n, err
}

func (f *family) Open(ctx context.Context, node, service string) (net.Conn, error) {
	c, err := from{f.testCluster, "child"}.Open(ctx, node, service)
	if err != nil {
		return nil, err
	}
	return observedConn{c, func(b []byte) {
		if node == "a" {
			f.fromSource.Add(int64(len(b)))
		} else if tamper := f.tamper.Load(); tamper != nil {
			(*tamper)(b)
		}
	}}, nil
}

func newFamily(t *testing.T) *family {
	f := &family{testCluster: newTestCluster(t)}
	f.source, f.child = f.node("a", ""), f.node("child", "")
	f.node("parent", "")
	f.own("a")
	f.child.Parents, f.child.Network = f, f
	f.feed = f.source.begin(t, one)
	f.feed.size = 10_000
	f.feed.frames(10)
	follow1(t, f.child)
	return f
}

// play streams in real time. It returns the longest that the child was behind, and the share of the
// video that it got from the source.
func (f *family) play(d time.Duration) (lag time.Duration, share float64) {
	const frame = 40 * time.Millisecond
	s, _ := f.child.Stream(id)
	before := f.fromSource.Load()
	var sent []uint64
	for range d / frame {
		f.feed.frames(1)
		sent = append(sent, f.feed.seq)
		time.Sleep(frame)
		at, _ := s.Cursor()
		for len(sent) > 0 && sent[0] <= at.Chunk {
			sent = sent[1:]
		}
		lag = max(lag, time.Duration(len(sent))*frame)
	}
	return lag, float64(f.fromSource.Load()-before) / float64(int(d/frame)*f.feed.size)
}

// checkMedia compares the parts that the child holds with the source's.
func (f *family) checkMedia() {
	f.t.Helper()
	same(f.t, f.source, f.child)
	s, _ := f.child.Stream(id)
	for _, g := range s.Window(media.Main).Segments[1:] { // the first began before the child followed
		for i, p := range g.Parts {
			for k, c := range f.feed.s.Window(media.Main).Segment(g.Number).Parts[i].Chunks {
				if p.Absent() || !bytes.Equal(p.Chunks[k].Data, c.Data) {
					f.t.Fatalf("part %d.%d is missing or wrong", g.Number, i)
				}
			}
		}
	}
}

func TestParentSuppliesChunks(t *testing.T) {
	tamper := func(change func([]byte)) func(*family) { return func(f *family) { f.tamper.Store(&change) } }
	for name, tt := range map[string]struct {
		fault  func(*family)
		maxLag time.Duration
		blamed bool
	}{
		"is unassigned": {func(f *family) { f.unassigned.Store(true) }, 0, false},
		"stops":         {func(f *family) { f.kill("parent") }, 0, true},
		"falls silent":  {func(f *family) { f.silence("parent") }, Parent{}.maxSilence(), true},
		"is slow":       {tamper(func(b []byte) { time.Sleep(time.Duration(len(b)) * 6 * time.Microsecond) }), testParentTimeout, true},
		"lies": {tamper(func(b []byte) {
			if len(b) > 5000 {
				b[len(b)/2]++
			}
		}), 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFamily(t)
				defer f.close()
				f.play(time.Second)
				if lag, share := f.play(2 * time.Second); lag > digestInterval || share > 0.01 || f.failed() != nil {
					t.Fatalf("with a good parent: %v behind, %.1f%% from the source, failure %v", lag, 100*share, f.failed())
				}
				tt.fault(f)
				lag, _ := f.play(3 * time.Second)
				f.checkMedia()
				// Each tolerated fault starts a trial, which a slow parent may pass at any point.
				for range maxFaults + 1 {
					later, _ := f.play(trialDuration)
					if lag = max(lag, later); !tt.blamed || f.failed() != nil {
						break
					}
				}
				if lag > tt.maxLag+2*digestInterval || (f.failed() != nil) != tt.blamed {
					t.Errorf("%v behind, failure %v", lag, f.failed())
				}
			})
		})
	}
}

func TestDigestsWaitUnlessChunksAreForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFamily(t)
		defer f.close()
		for _, forwarded := range []bool{false, true, false} {
			f.forwarded.Store(forwarded)
			f.play(2 * time.Second)
			if lag, share := f.play(2 * time.Second); (lag == 0) != forwarded || share > 0.01 {
				t.Errorf("forwarded %v: the child was %v behind, and got %.2f from the source", forwarded, lag, share)
			}
		}
	})
}

func TestParentIsForgivenRareFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFamily(t)
		defer f.close()
		for faults := 0; faults <= maxFaults; faults++ {
			f.play(time.Second)
			if _, share := f.play(time.Second); share > 0.01 || f.failed() != nil {
				t.Fatalf("after %d faults: %.1f%% from the source, failure %v", faults, 100*share, f.failed())
			}
			once := sync.OnceFunc(func() { time.Sleep(time.Second) })
			f.tamper.Store(new(func([]byte) { once() }))
			f.play(time.Second)
		}
		if f.failed() == nil {
			t.Error("a parent that keeps failing is not reported")
		}
	})
}

func TestParentSuppliesAlternates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFamily(t)
		defer f.close()
		parts := f.feed.beginAlternate()
		var before int64
		const rounds = 20
		for i := range rounds {
			before = f.fromSource.Load()
			parts(1)
			f.play(200 * time.Millisecond)
			if i == rounds-1 && f.fromSource.Load()-before > 12*int64(frameHeaderSize+len(digest{})) {
				t.Errorf("the source sent %d bytes, more than digests need", f.fromSource.Load()-before)
			}
		}
		if got := f.child.get(t.Context(), "360p-1-2.9.mp4").Body.Bytes(); !bytes.Equal(got, bytes.Repeat([]byte{rounds - 1}, 100)) || f.failed() != nil {
			t.Errorf("newest part: %v, failure %v", got, f.failed())
		}

		corrupt := func(b []byte) { copy(b, bytes.ReplaceAll(b, bytes.Repeat([]byte{rounds}, 100), make([]byte, 100))) }
		f.tamper.Store(&corrupt)
		parts(1)
		if f.play(time.Second); f.failed() != nil {
			t.Errorf("after one gap: %v", f.failed())
		}
		if got := f.child.get(t.Context(), "360p-1-3.0.mp4").Body.Bytes(); !bytes.Equal(got, bytes.Repeat([]byte{rounds}, 100)) {
			t.Errorf("the part that the parent changed: %v", got)
		}
	})
}

func TestParentWithoutTheStreamIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFamily(t)
		defer f.close()
		f.kill("parent")
		if lag, _ := f.play(4 * time.Second); lag > 0 || f.failed() == nil {
			t.Errorf("%v behind, failure %v", lag, f.failed())
		}
	})
}

func TestParentCannotFillMemory(t *testing.T) {
	feed, junk := newParentFeed(Parent{}), make([]byte, maxUnverifiedBytes/3)
	assert.NoError(t, errors.Join(feed.add(chunkFrame, junk), feed.add(snapshotFrame, junk)))
	if err := feed.add(chunkFrame, junk); !errors.Is(err, errParentFlood) {
		t.Errorf("got %v", err)
	}
}

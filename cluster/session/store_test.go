package session

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const (
	live  = media.LiveID("7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")
	other = media.LiveID("1c7d2f7e-52f5-4f3b-a1c0-0f4b7a9d3e22")
)

var update = flag.Bool("update", false, "record scripts that have no recording")

func TestMain(m *testing.M) {
	flag.Parse()
	if data := os.Getenv(ownerVariable); data != "" {
		fmt.Fprintln(os.Stderr, runOwner(data))
		os.Exit(1)
	}
	goleak.VerifyTestMain(m)
}

// standaloneStore returns the store of a node without peers.
func standaloneStore(st state.Proposer) *Store {
	r, _ := st.(state.Reader)
	return New(Options{Proposer: st, Reader: r, Self: "a", Log: slog.New(slog.DiscardHandler)})
}

func mustClaim(t *testing.T, s *Store, l media.LiveID) (media.Epoch, media.Position) {
	t.Helper()
	e, at, err := s.Claim(t.Context(), l)
	assert.NoError(t, err)
	return e, at
}

func TestEpochsCountUpOverRestarts(t *testing.T) {
	st := fsmtest.New(t, Register)
	s := standaloneStore(st)
	for want := uint64(1); want <= 3; want++ {
		if e, _ := mustClaim(t, s, live); e != (media.Epoch{N: want}) {
			t.Fatalf("got %v, want %d", e, want)
		}
		if want == 2 {
			s = standaloneStore(st) // as after a crash
		}
	}
	if e, _ := mustClaim(t, s, other); e != (media.Epoch{N: 1}) {
		t.Errorf("epoch of another stream = %v", e)
	}
}

func TestNumbersBeginAtOne(t *testing.T) {
	if _, at := mustClaim(t, standaloneStore(fsmtest.New(t, Register)), live); at != (media.Position{Segment: 1}) {
		t.Errorf("a new stream starts at %+v", at)
	}
}

func TestReconnectContinuesWithoutGap(t *testing.T) {
	s := standaloneStore(fsmtest.New(t, Register))
	mustClaim(t, s, live)
	used := media.Position{
		Segment: 9, Discontinuity: true, DiscontinuitySequence: 2, PartTarget: 210 * time.Millisecond, AudioPartTarget: 1050 * time.Millisecond,
	}
	s.Reached(live, used)
	s.Reached(live, media.Position{Segment: 4}) // must not move backward
	if _, at := mustClaim(t, s, live); at != used {
		t.Errorf("continued at %+v, want %+v", at, used)
	}
}

func TestCrashSkipsUsedNumbers(t *testing.T) {
	st := fsmtest.New(t, Register)
	s := standaloneStore(st)
	mustClaim(t, s, live)
	used := media.Position{Segment: firstSegment + reservationSize - 1, Discontinuity: true, DiscontinuitySequence: 2, PartTarget: 210 * time.Millisecond}
	s.Reached(live, used)
	if _, at := mustClaim(t, standaloneStore(st), live); at.Segment <= used.Segment || at.DiscontinuitySequence <= used.DiscontinuitySequence || !at.Discontinuity {
		t.Errorf("continued at %+v after %+v", at, used)
	}
}

func TestNumbersOfAnotherNodeAreNotReused(t *testing.T) {
	st := fsmtest.New(t, Register)
	a, b := standaloneStore(st), standaloneStore(st)
	mustClaim(t, a, live)
	a.Reached(live, media.Position{Segment: 100})
	_, at := mustClaim(t, b, live)
	if at.Segment < 100 {
		t.Fatalf("the second node begins at %d", at.Segment)
	}
	b.Reached(live, media.Position{Segment: at.Segment + 10})
	// The first node's position is now stale.
	e, at2 := mustClaim(t, a, live)
	if e.N != 3 || at2.Segment < at.Segment+10 {
		t.Errorf("the first node continued at %d, epoch %v, after %d", at2.Segment, e, at.Segment+10)
	}
}

func TestReservationIsExtendedAndReleased(t *testing.T) {
	st := fsmtest.New(t, Register)
	s := standaloneStore(st)
	for _, l := range []media.LiveID{live, other} {
		mustClaim(t, s, l)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx, slog.New(slog.DiscardHandler)) }()
	before := st.Index()
	s.Reached(live, media.Position{Segment: firstSegment + reservationSize - reservationMargin - 1})
	if st.Index() != before {
		t.Error("unnecessary write")
	}
	far := media.Position{Segment: firstSegment + reservationSize - reservationMargin, Discontinuity: true, DiscontinuitySequence: 1}
	s.Reached(live, far)
	eventually.True(t, "the index grows", func() bool { return st.Index() > before })
	if _, at := mustClaim(t, standaloneStore(st), live); at.Segment != far.Segment+reservationSize || at.DiscontinuitySequence != 1+reservationSize {
		t.Errorf("position after a crash = %+v", at)
	}
	// The restarted store has claimed the stream, so the old one must not release it.
	s.Reached(other, media.Position{Segment: 77, Discontinuity: true})
	cancel()
	assert.NoError(t, <-done)
	if _, at := mustClaim(t, standaloneStore(st), other); at != (media.Position{Segment: 77, Discontinuity: true}) {
		t.Errorf("position after a clean stop = %+v, want exactly 77", at)
	}
	if _, at := mustClaim(t, standaloneStore(st), live); at.Segment < far.Segment+2*reservationSize {
		t.Errorf("a later claim's numbers were reused: %+v", at)
	}
}

var eventually = assert.Poller{Timeout: 10 * time.Second, Interval: time.Millisecond}

func TestIdleStoreStopsWithoutWriting(t *testing.T) {
	st := fsmtest.New(t, Register)
	before := st.Index()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	assert.NoError(t, standaloneStore(st).Run(ctx, slog.New(slog.DiscardHandler)))
	if st.Index() != before {
		t.Error("the store wrote to the log")
	}
}

// failingProposer simulates a cluster whose disk is full.
type failingProposer struct {
	state.Proposer
	full  atomic.Bool
	tried atomic.Int64
	kinds []string
}

func (f *failingProposer) Propose(ctx context.Context, c state.Command) (any, error) {
	f.tried.Add(1)
	if f.full.Load() {
		return nil, state.ErrUnavailable
	}
	f.kinds = append(f.kinds, c.Kind())
	if c, ok := c.(claimCommand); ok {
		return streamMark{Live: c.Live, Epoch: 1, Segment: firstSegment}, nil
	}
	return 1, nil
}

func TestFailedWritesAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &failingProposer{}
		s := standaloneStore(f)
		mustClaim(t, s, live)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Run(ctx, slog.New(slog.DiscardHandler)) }()
		f.full.Store(true)
		s.Reached(live, media.Position{Segment: reservationSize})
		time.Sleep(10*retryDelay + retryDelay/2)
		if n := f.tried.Load(); n != 12 { // the claim, the first attempt, and ten retries
			t.Errorf("tried %d times", n)
		}
		f.full.Store(false)
		time.Sleep(2 * retryDelay)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if want := []string{"session.live.claim/2", "session.live.reserve/1", "session.live.release/2"}; !slices.Equal(f.kinds, want) {
			t.Errorf("wrote %v, want %v", f.kinds, want)
		}
	})
}

// lostLeader loses the reply to the first proposal, and then has no leader.
type lostLeader struct {
	state.Proposer
	hasProposed bool
}

func (l *lostLeader) Propose(context.Context, state.Command) (any, error) {
	if l.hasProposed {
		return nil, state.ErrUnavailable
	}
	l.hasProposed = true
	return nil, state.ErrUnknownOutcome
}

func TestFailedRetryLeavesClaimUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := standaloneStore(&lostLeader{})
		_, _, err := s.proposeClaim(t.Context(), claimCommand{Live: live, Node: "a"})
		if !errors.Is(err, state.ErrUnknownOutcome) || errors.Is(err, state.ErrUnavailable) {
			t.Errorf("got %v, want only ErrUnknownOutcome", err)
		}
	})
}

func TestStopReportsWriteFailure(t *testing.T) {
	f := &failingProposer{}
	s := standaloneStore(f)
	mustClaim(t, s, live)
	f.full.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(ctx, slog.New(slog.DiscardHandler)); !errors.Is(err, state.ErrUnavailable) {
		t.Errorf("got %v", err)
	}
	if _, _, err := s.Claim(t.Context(), other); !errors.Is(err, state.ErrUnavailable) {
		t.Errorf("uncommitted claim: got %v, want ErrUnavailable", err)
	}
	s.Reached(other, media.Position{Segment: 5}) // for an unclaimed stream
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register, fsmtest.Script{Name: "1-claims", Run: func(t *testing.T, s *fsmtest.State) {
		for _, c := range []state.Command{
			legacyClaim{Live: live, Spare: 256},
			legacyClaim{Live: other, Spare: 256},
			legacyClaim{Live: live, Spare: 256, Own: &streamMark{Epoch: 1, Segment: 40, Listed: true, Discontinuities: 3, PartTarget: 210e6, AudioPartTarget: 1050e6}},
			legacyClaim{Live: live, Spare: 256, Own: &streamMark{Epoch: 1, Segment: 50}},
			reserveCommand{[]streamMark{{Live: live, Epoch: 3, Segment: 500}, {Live: other, Epoch: 7, Segment: 1}, {Live: "nobody's", Epoch: 1}}, 256},
			legacyClaim{Live: live, Spare: 256},
			legacyRelease{[]streamMark{{Live: live, Epoch: 4, Segment: 800, Discontinuities: 1 << 40}, {Live: other, Epoch: 1, Segment: 2}}},
			legacyClaim{Live: other, Spare: 1},
			legacyClaim{Live: live, Spare: 0},
		} {
			_, err := s.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		check, err := s.Machine().CheckCommand(t.Context())
		assert.NoError(t, err)
		_, err = s.Propose(t.Context(), check)
		assert.NoError(t, err)
	}}, fsmtest.Script{Name: "2-several", Run: func(t *testing.T, s *fsmtest.State) {
		last := func(n uint64) *uint64 { return &n }
		cursor := &streamMark{Epoch: 1, Segment: 40, Listed: true, Discontinuities: 3, PartTarget: 210e6, AudioPartTarget: 1050e6}
		for _, c := range []state.Command{
			claimCommand{Live: live, Node: "a", Nonce: "1", Spare: 256, Shadow: "b"},
			claimCommand{Live: live, Node: "a", Nonce: "1", Spare: 256, Shadow: "b"},
			claimCommand{Live: live, Node: "b", Nonce: "2", Last: last(0), Spare: 256},
			claimCommand{Live: live, Node: "b", Nonce: "3", Last: last(1), Cursor: cursor, Exact: true, Spare: 256, Shadow: "a"},
			claimCommand{Live: live, Node: "b", Nonce: "3", Last: last(1), Cursor: cursor, Exact: true, Spare: 256, Shadow: "a"},
			claimCommand{Live: live, Node: "c", Nonce: "4", Last: last(2), Cursor: &streamMark{Epoch: 2, Segment: 39}, Exact: true, Spare: 256},
			claimCommand{Live: live, Node: "c", Nonce: "5", Last: last(3), Cursor: &streamMark{Epoch: 3, Segment: 400, Discontinuities: 900}, Spare: 256},
			setShadow{Live: live, Epoch: 3, Shadow: "x"},
			setShadow{Live: live, Epoch: 4, Shadow: "a"},
			claimCommand{Live: other, Nonce: "6", Spare: 256},
			releaseCommand{[]streamMark{{Live: live, Epoch: 4, Segment: 600}, {Live: other, Epoch: 7, Segment: 1}}},
			claimCommand{Live: live, Node: "b", Nonce: "7", Last: last(4), Spare: 1},
			legacyClaim{Live: live, Spare: 256},
			legacyRelease{[]streamMark{{Live: live, Epoch: 6, Segment: 1000}}},
		} {
			if _, err := s.Propose(t.Context(), c); err != nil && !errors.Is(err, errSuperseded) {
				t.Fatal(err)
			}
		}
	}})
}

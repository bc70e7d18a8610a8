package broadcast

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// committedRollovers repeats a rollover that the register already has.
type committedRollovers struct{ next OpenBroadcast }

func (committedRollovers) Policy(context.Context, media.LiveID) (RolloverPolicy, error) {
	return RolloverPolicy{}, nil
}

func (committedRollovers) PendingCut(context.Context, string) (*Cut, error) { return nil, nil }

func (committedRollovers) SeparatesFallback(context.Context, media.LiveID) bool { return false }

func (committedRollovers) AwaitsSource(context.Context, media.LiveID, string) bool { return false }

func (committedRollovers) ShowEnded(context.Context, media.LiveID, string) bool { return false }

func (r committedRollovers) RollOver(context.Context, *Live, *Split) (OpenBroadcast, error) {
	return r.next, nil
}

func TestEndAfterUnconfirmedRollover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		f.publish().Close(Lost)
		a := f.lives.findActor(id)
		first := a.currentBroadcast()
		next := OpenBroadcast{Session: NextSession(first), Previous: first, Live: f.reg.live}
		f.lives.Rollovers = committedRollovers{next}
		f.reg.open = map[string]OpenBroadcast{next.Session: next}
		f.reg.refuseNew = &Refusal{} // ending a session again succeeds, as in the catalog
		a.recording = newSplitRecording(a.recording, f.recorder, Split{Session: first}, func() Recorded { return Recorded{} })

		assert.NoError(t, f.lives.End(t.Context(), id))
		if f.reg.has(next.Session) {
			t.Error("the session after the rollover is still open")
		}
	})
}

// hangingRecording is on a disk that hangs from the moment when the recording is finished.
type hangingRecording struct {
	Recording
	thawed chan struct{}
}

func (r hangingRecording) Finish(ctx context.Context) (*Recorded, error) {
	<-r.thawed
	return r.Recording.Finish(ctx)
}

// cuttingRollovers cuts the recording at each new source, and counts the commits.
type cuttingRollovers struct {
	committedRollovers
	commits *atomic.Int32
}

func (cuttingRollovers) SeparatesFallback(context.Context, media.LiveID) bool { return true }

func (r cuttingRollovers) RollOver(context.Context, *Live, *Split) (OpenBroadcast, error) {
	r.commits.Add(1)
	return r.next, nil
}

func TestDiskHangsDuringCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		f.publish().Close(Lost)
		a := f.lives.findActor(id)
		first := a.currentBroadcast()
		next := OpenBroadcast{Session: NextSession(first), Previous: first, Live: f.reg.live}
		rollovers := cuttingRollovers{committedRollovers{next}, new(atomic.Int32)}
		f.lives.Rollovers = rollovers
		thawed := make(chan struct{})
		a.recording = hangingRecording{a.recording, thawed}

		f.publish().Close(Lost) // its cut hangs
		began := time.Now()
		s := f.publish()
		defer s.Close(Lost)
		if waited := time.Since(began); waited > hangThreshold+2*rolloverTimeout {
			t.Errorf("the next encoder waited for %v", waited)
		}
		if rollovers.commits.Load() != 0 {
			t.Error("the rollover was committed before its recording was finished")
		}

		close(thawed)
		assert.NoError(t, a.rollOverIfDue(t.Context()))
		synctest.Wait()
		if got := a.currentBroadcast(); got != next.Session {
			t.Errorf("the session is %s, want %s", got, next.Session)
		}
	})
}

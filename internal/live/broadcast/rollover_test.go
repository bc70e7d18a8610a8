package broadcast

import (
	"context"
	"testing"
	"testing/synctest"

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
		a.recording = &splitRecording{a.recording, Split{Session: first}, f.recorder}

		assert.NoError(t, f.lives.End(t.Context(), id))
		if f.reg.has(next.Session) {
			t.Error("the session after the rollover is still open")
		}
	})
}

package talks

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestConsentCorpus(t *testing.T) {
	all := func(reg *state.Registry) {
		register(reg)
		RegisterConsent(reg)
	}
	fsmtest.CorpusOf(t, "testdata/consent", *update, all, RegisterConsent, fsmtest.Script{Name: "consent-1", Run: answerLate})
}

// answerLate applies answers that were given, as on an offline board, before the remark changed.
func answerLate(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	consent := func(remark string, allowed bool) []UnclearConsent {
		return []UnclearConsent{{Room: h.stream.UUID, Talk: "a", Title: "a", Start: h.program[0].Start, Remark: remark, Allowed: allowed}}
	}
	for i, step := range []struct {
		change changeUnclearConsents
		want   string
	}{
		{changeUnclearConsents{Set: consent("pending", false)}, "pending"},
		{changeUnclearConsents{Set: consent("declined", false)}, "declined"},
		{changeUnclearConsents{Set: consent("pending", true)}, "declined"},
		{changeUnclearConsents{Clear: []remarkOfTalk{{Room: h.stream.UUID, Talk: "a", Remark: "pending"}}}, "declined"},
		{changeUnclearConsents{Set: consent("declined", true)}, ""},
	} {
		step.change.Channel = 1
		h.apply(step.change)
		doubts, err := h.OpenDoubts(t.Context(), 1)
		assert.NoError(t, err)
		var got string
		for _, d := range doubts {
			got += d.Remark
		}
		if got != step.want {
			t.Errorf("step %d: the open doubts are %+v, want %q", i, doubts, step.want)
		}
	}
}

package talks

import (
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
)

// lostProgram applies what remains of a program that has lost a conflict.
type lostProgram struct{ saveProgram }

func (lostProgram) Kind() string                      { return "talks.test.lost/1" }
func (c lostProgram) Apply(tx *state.Tx) (any, error) { return nil, c.Restrict(tx) }

func TestLostProgramKeepsRefusals(t *testing.T) {
	h := newHall(t, fsmtest.New(t, func(reg *state.Registry) {
		register(reg)
		reg.Add(lostProgram{})
	}))
	board := slices.Clone(h.program)
	board[0].Title, board[1].DoNotRecord, board[2].DoNotRecord = "Renamed", false, true
	h.apply(lostProgram{saveProgram{Stream: 1, Talks: board}})

	want := slices.Clone(h.program)
	want[2].DoNotRecord = true
	if got := h.get().Talks; !slices.Equal(got, want) {
		t.Errorf("the program is %+v, want %+v", got, want)
	}
}

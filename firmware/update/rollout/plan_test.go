package rollout

import (
	"errors"
	"flag"
	"testing"

	"shoal/cluster/fsm/fsmtest"
)

var record = flag.Bool("update", false, "record scripts that have no corpus file yet")

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *record, Register, fsmtest.Script{Name: "rollout-1", Run: func(t *testing.T, s *fsmtest.State) {
		for _, tc := range []struct {
			command putPlan
			want    error
		}{
			{putPlan{1, `{"id":"early"}`}, errConflict},
			{putPlan{0, `{"id":"first"}`}, nil},
			{putPlan{0, `{"id":"concurrent"}`}, errConflict},
			{putPlan{1, `{"id":"second"}`}, nil},
		} {
			if _, err := s.Propose(t.Context(), tc.command); !errors.Is(err, tc.want) {
				t.Errorf("%+v: got %v, want %v", tc.command, err, tc.want)
			}
		}
	}})
}

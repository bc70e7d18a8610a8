package replica

import (
	"errors"
	"flag"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

// TestCorpus replays commands recorded by earlier versions. Never change a released script.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register, fsmtest.Script{Name: "copies-1", Run: script})
}

func script(t *testing.T, s *fsmtest.State) {
	const first, second = "7b1f3a52-9c1d-4e0a-8f5e-000000000001", "7b1f3a52-9c1d-4e0a-8f5e-000000000002"
	propose := func(c state.Command, want error) {
		t.Helper()
		if _, err := s.Propose(t.Context(), c); !errors.Is(err, want) || want == nil && err != nil {
			t.Errorf("%s: %v; want %v", c.Kind(), err, want)
		}
	}
	for _, node := range []string{"a", "b", "c"} {
		propose(putReplica{first, node, 100, true}, nil)
		propose(putReplica{second, node, 10, node != "b"}, nil)
	}
	s.Advance(time.Minute)
	propose(putReplica{first, "a", 120, true}, nil)
	propose(dropReplica{first, "c", []string{"a", "b"}}, nil)
	propose(dropReplica{first, "b", []string{"a", "c"}}, ErrTooFewReplicas)  // c no longer has a replica
	propose(dropReplica{first, "b", []string{"a", "b"}}, ErrTooFewReplicas)  // it counts itself
	propose(dropReplica{second, "a", []string{"c", "b"}}, ErrTooFewReplicas) // b's replica is incomplete
	propose(dropReplica{Session: second, Node: "a"}, nil)
	propose(forgetNode{"c"}, nil)
	propose(putTombstone{[]string{first, "7b1f3a52-9c1d-4e0a-8f5e-000000000003"}}, nil)
	propose(putTombstone{[]string{first}}, nil)
	propose(putReplica{first, "a", 120, true}, ErrGone)
	s.Advance(tombstoneTTL + time.Hour)
	propose(putTombstone{[]string{"7b1f3a52-9c1d-4e0a-8f5e-000000000004"}}, nil)
	propose(putReplica{first, "a", 120, true}, nil) // it is too long ago
	check, err := s.Machine().CheckCommand(t.Context())
	assert.NoError(t, err)
	propose(check, nil)
}

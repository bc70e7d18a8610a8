package rollout

import (
	"context"
	"errors"
	"testing"

	"shoal/cluster/state"
	"shoal/firmware/update"
	"shoal/internal/testkit/assert"
)

var errNoQuorum = errors.New("no quorum")

// isolatedState is the state of a node that cannot reach its voters.
type isolatedState struct{ State }

func (isolatedState) Consistent(context.Context) error { return errNoQuorum }

func (isolatedState) Propose(context.Context, state.Command) (any, error) {
	return nil, errNoQuorum
}

// electingState runs a function while a consistent read waits for a new leader.
type electingState struct {
	State
	meanwhile func()
}

func (s electingState) Consistent(context.Context) error {
	s.meanwhile()
	return nil
}

// installAutomatically writes the slot in an automatic rollout, which may continue until mustStop is set.
func (f *fixture) installAutomatically(mustStop *bool) {
	f.Helper()
	f.opts.MayInstall = func(context.Context) bool { return !*mustStop }
	request := f.store()
	request.Automatic = true
	assert.NoError(f, f.Start(f.Context(), request))
	f.step()
	f.board.AwaitState(update.Installed)
}

func TestAutomaticRolloutStopsWithoutQuorum(t *testing.T) {
	f := newFixture(t)
	var mustStop bool
	f.installAutomatically(&mustStop)
	connected := f.opts.State
	f.opts.State, mustStop = isolatedState{connected}, true
	_ = f.poll(t.Context()) // the plan cannot be changed
	f.board.Await("the helper has disabled the slot", func(s update.Status) bool { return !s.Busy() })

	// The board is switched on at the next event, and reaches its server again.
	f.board.Boot()
	f.opts.State, mustStop = connected, false
	if n, plan := f.step(); n.System.Version != "1" || plan.State != Canceled {
		t.Errorf("the node is %+v and the plan %+v", n, plan)
	}
}

func TestRebootNoticesChangesDuringElection(t *testing.T) {
	for _, isAutomatic := range []bool{false, true} {
		f := newFixture(t)
		var mustStop bool
		meanwhile := func() { mustStop = true }
		if isAutomatic {
			f.installAutomatically(&mustStop)
		} else {
			f.install()
			meanwhile = func() { f.streaming.Store(true) }
		}
		f.opts.State = electingState{f.opts.State, meanwhile}
		f.step()
		assert.NoError(f, f.Cancel(t.Context()))
		f.step()
		ended := f.board.Await("the helper acts", func(s update.Status) bool { return s.Last.State != update.Installed })
		if ended.Last.State != update.Canceled {
			t.Errorf("automatic %t: the attempt is %s", isAutomatic, ended.Last.State)
		}
	}
}

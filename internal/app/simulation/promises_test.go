//go:build linux

package simulation_test

import (
	"fmt"
	"maps"
	"os"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// TestPromises runs a random event through outages, restores, promotions, a full queue and a full card,
// with schedules, a restream, a webhook and a WebDAV folder. The crew works on both sides of the line.
// The oracle knows only that nothing recorded is lost, and that nothing withdrawn is published.
// The room's encoder must also stay connected until the crew ends its broadcast.
//
// It uses only the HTTP API, RTMP and the CLI, so TEST_BINARY can name another release. CI runs the
// first episode of each regression seed. The soak suite and TEST_SEED run other seeds.
//
//shoal:test e2e alone
func TestPromises(t *testing.T) {
	// The sites mostly wait, so they all run at once, whatever -parallel says.
	var running sync.WaitGroup
	for _, seed := range promiseSeeds(t) {
		running.Go(func() {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { testPromises(t, seed) })
		})
	}
	running.Wait()
}

func testPromises(t *testing.T, seed uint64) {
	p := newPlan(seed, testenv.Scale(1, 3))
	t.Log(p)
	e := newEvent(t, seed, p)
	for _, ep := range p.episodes {
		e.play(ep)
	}
	t.Log(e.oracle.summary())
	e.board.node.Kill() // its server stops first, so it would wait for quorum
}

func promiseSeeds(t *testing.T) (seeds []uint64) {
	if os.Getenv("TEST_SEED") != "" || testenv.Soak() {
		first := testenv.Seed(t, 0)
		for i := range testenv.Scale[uint64](1, 8) {
			seeds = append(seeds, first+i)
		}
		return seeds
	}
	for _, r := range regressions {
		seeds = append(seeds, r.seed)
	}
	return seeds
}

// play runs one episode on new streams.
func (e *event) play(ep episode) {
	e.prepareStage()
	e.logf("begin: %s", ep.trouble.name)
	ep.trouble.begin(e)
	e.perform(ep.during)
	e.logf("end: %s", ep.trouble.name)
	ep.trouble.end(e)
	e.settle()
	e.perform(ep.after)
	e.tryWithdrawn()
	e.endBroadcast(e.room)
	e.settle()
	if e.publishWaiting() {
		e.watch(reactionTime)
	}
}

func (e *event) perform(moves []move) {
	for _, m := range moves {
		side := e.board
		if m.onServer {
			side = e.server
		}
		e.goLive()
		e.logf("on the %s: %s", side.name, m.action.name)
		m.action.do(e, step{side: side, pick: m.pick})
		e.watch(0)
	}
	e.survey(e.board)
}

// tryWithdrawn gives the site a chance to use what the crew has withdrawn.
func (e *event) tryWithdrawn() {
	e.goLive()
	for _, try := range e.attempts {
		try()
	}
	e.attempts = nil
	e.watch(reactionTime + takeLength)
}

// watch lets time pass, and then reports any withdrawal that was effective and no longer is.
func (e *event) watch(length time.Duration) {
	time.Sleep(length)
	if e.cutAt.IsZero() {
		_ = e.oracle.checkWithdrawals(e.look()) // the others may take until settle
	}
}

// settle waits until every withdrawal is effective, and every recording is accounted for.
func (e *event) settle() {
	deadline := time.Now().Add(settleTimeout)
	playable := map[frameID]bool{}
	// The pauses grow, because each attempt downloads every replay.
	for pause := time.Second; ; pause += pause / 2 {
		e.collectPlayable(playable)
		seen := e.look()
		problems := e.oracle.checkWithdrawals(seen)
		maps.Copy(problems, e.oracle.checkRecordings(playable, seen))
		e.oracle.dropReported(problems)
		if len(problems) == 0 || time.Now().After(deadline) {
			e.oracle.report(problems)
			e.oracle.bind()
			return
		}
		time.Sleep(min(pause, time.Until(deadline)))
	}
}

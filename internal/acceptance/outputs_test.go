//go:build linux

package acceptance

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

const (
	// reactionTime is the manual's "within seconds", with a margin for a busy machine.
	reactionTime = 10 * time.Second
	// watchTime is how long the receivers must get nothing that was withdrawn.
	watchTime = 5 * time.Second
)

// A situation is what happens to a site around a withdrawal.
type situation struct {
	name    string
	start   func(*testing.T) *outputSite
	applies func(*withdrawal) bool
	// withdraw makes the withdrawals. When it returns, they must be active on the public node.
	withdraw func(*outputSite)
}

var situations = []situation{
	{
		name:     "connected",
		start:    startSingleSite,
		applies:  func(w *withdrawal) bool { return !w.duringReview },
		withdraw: withdrawConnected,
	},
	{
		name:     "offline",
		start:    startVenueSite,
		applies:  func(w *withdrawal) bool { return w.worksOffline },
		withdraw: withdrawOffline,
	},
	{
		name:     "briefly offline",
		start:    startVenueSite,
		applies:  func(w *withdrawal) bool { return w.worksOffline && w.isRace },
		withdraw: withdrawBrieflyOffline,
	},
	{
		name:     "restarted without quorum",
		start:    startPairSite,
		applies:  func(w *withdrawal) bool { return w.worksOffline && slices.Contains(w.phases, duringStream) },
		withdraw: withdrawWithoutQuorum,
	},
	{
		name:     "restored",
		start:    startSingleSite,
		applies:  func(*withdrawal) bool { return true },
		withdraw: withdrawAndRestore,
	},
}

// TestOutputs tries every output after every kind of withdrawal, in every situation. Each case has a
// subject: a stream or a replay whose frames, pictures and texts carry marks. The outputs must show
// the marks first, and none of the withdrawn ones afterwards.
//
// It uses only the node's protocols and its CLI, so TEST_BINARY can name another release.
//
//shoal:test alone
func TestOutputs(t *testing.T) {
	testSituations(t, allWithdrawals)

	// The soak suite tries each race twenty times.
	races := slices.DeleteFunc(slices.Clone(allWithdrawals), func(w *withdrawal) bool { return !w.isRace })
	for round := 2; round <= testenv.Scale(1, 20); round++ {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) { testSituations(t, races) })
	}
}

// maxSmallSite is the most subjects of a site that mostly waits.
const maxSmallSite = 5

// testSituations runs the small sites at once. The large ones take turns, because together they
// would need more than two cores.
func testSituations(t *testing.T, all []*withdrawal) {
	var running sync.WaitGroup
	turn := make(chan struct{}, 1)
	for _, s := range situations {
		for name, cases := range planSites(s, all) {
			running.Go(func() {
				if len(cases) > maxSmallSite {
					turn <- struct{}{}
					defer func() { <-turn }()
				}
				t.Run(name, func(t *testing.T) { testSite(t, s, cases) })
			})
		}
	}
	running.Wait()
}

// An outputCase is one subject, and what is withdrawn from it.
type outputCase struct {
	name        string
	phase       phase
	withdrawals []*withdrawal // none for a control, which must stay available
}

// planSites returns the cases of a situation, by the name of their site.
func planSites(s situation, all []*withdrawal) map[string][]*outputCase {
	sites := map[string][]*outputCase{}
	for _, w := range all {
		if !s.applies(w) {
			continue
		}
		site := s.name
		if w.affectsSite {
			site += ", " + w.subjectName()
		}
		for _, p := range w.phases {
			name := w.subjectName() + ", " + p.String()
			i := slices.IndexFunc(sites[site], func(c *outputCase) bool { return c.name == name })
			if i < 0 {
				i = len(sites[site])
				sites[site] = append(sites[site], &outputCase{name: name, phase: p})
			}
			sites[site][i].withdrawals = append(sites[site][i].withdrawals, w)
		}
	}
	if len(sites[s.name]) > 0 {
		sites[s.name] = append(sites[s.name], &outputCase{name: "control", phase: duringStream})
	}
	return sites
}

func testSite(t *testing.T, s situation, cases []*outputCase) {
	site := s.start(t)
	// Each language needs an ffmpeg, so only the soak suite gives one to every replay.
	site.hasAllLanguages = s.name == "connected" && testenv.Soak()
	site.configure()
	defer site.finish()
	for _, c := range cases {
		site.addSubject(c)
	}
	site.each("publish", (*subject).publish)
	site.each("find the marks", (*subject).awaitMarks)
	if t.Name() == "TestOutputs/connected" {
		t.Run("coverage", site.checkCoverage)
	}

	s.withdraw(site)
	site.each("resume", (*subject).resume)
	time.Sleep(watchTime)
	site.each("check", (*subject).check)
	site.each("end", (*subject).end)
	site.each("await the replay", (*subject).awaitControlReplay)
	site.each("check the replays", (*subject).checkAfterEnd)
}

func withdrawConnected(site *outputSite) {
	site.each("withdraw", (*subject).withdraw)
	site.each("repeat the deletion", (*subject).repeatDeletion)
	time.Sleep(reactionTime)
	site.setDeadline()
	site.each("mark later media", (*subject).markLaterMedia)
}

// withdrawOffline withdraws on a board without its line, while someone edits on its server.
func withdrawOffline(site *outputSite) {
	site.network.Isolate(site.source.host)
	site.awaitQuorum(false)
	site.each("edit on the server", (*subject).editOnServer)
	site.each("withdraw", (*subject).withdraw)
	time.Sleep(reactionTime)
	site.each("mark later media", (*subject).markLaterMedia)
	site.each("check the hall", (*subject).checkHall)
	site.fallbackDeadline = time.Now()
	site.reconnect()
	time.Sleep(reactionTime)
	site.setDeadline()
}

// withdrawBrieflyOffline restores the line while the server's jobs still wait for media.
func withdrawBrieflyOffline(site *outputSite) {
	site.network.Isolate(site.source.host)
	site.awaitQuorum(false)
	site.each("withdraw", (*subject).withdraw)
	site.each("mark later media", (*subject).markLaterMedia)
	site.reconnect()
	time.Sleep(reactionTime)
	site.setDeadline()
}

// withdrawWithoutQuorum withdraws on a node whose voter is off, and restarts it before the voter returns.
func withdrawWithoutQuorum(site *outputSite) {
	site.voter.stop()
	site.awaitQuorum(false)
	site.holdsEncoders.Store(true) // an encoder that reconnects at once may hide a lost End stream
	site.each("withdraw", (*subject).withdraw)
	time.Sleep(watchTime)
	site.source.stop()
	site.setDeadline()
	site.each("mark later media", (*subject).markLaterMedia)
	site.source.start()
	site.holdsEncoders.Store(false)
	time.Sleep(watchTime)
	site.voter.start()
	site.awaitQuorum(true)
	site.confirmClock() // 0.6.0 forgets that in a restart
	site.each("repeat the deletion", (*subject).repeatDeletion)
}

// withdrawAndRestore restores a backup from before the withdrawals. An administrator then keeps all
// that waits for review.
func withdrawAndRestore(site *outputSite) {
	backup := site.backUp()
	site.each("withdraw", (*subject).withdraw)
	site.each("repeat the deletion", (*subject).repeatDeletion)
	time.Sleep(watchTime)
	site.source.stop()
	site.setDeadline()
	site.each("mark later media", (*subject).markLaterMedia)
	site.restore(backup)
	site.each("resume before the review", (*subject).resumeStream)
	site.each("withdraw during the review", (*subject).withdrawDuringReview)
	site.root.confirmGrants()
}

//go:build linux

package simulation_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The number of the crew's moves during an episode's trouble, and after it.
const movesDuring, movesAfter = 8, 2

// trouble is what goes wrong in an episode.
type trouble struct {
	name       string
	cutsLine   bool
	begin, end func(*event)
}

var troubles = []trouble{
	{name: "outage", cutsLine: true, begin: (*event).cutLine, end: (*event).reconnect},
	{name: "full queue", cutsLine: true, begin: (*event).fillQueue, end: (*event).reconnect},
	{name: "full card in an outage", cutsLine: true, begin: (*event).fillCardOffline, end: (*event).freeCard},
	{name: "restore in an outage", cutsLine: true, begin: (*event).backUpAndCut, end: (*event).restore},
	{name: "full card", begin: (*event).fillCard, end: (*event).freeCard},
	{name: "restore", begin: (*event).backUp, end: (*event).restore},
}

// promotion ends some outages. It is drawn apart from the other troubles, so that seeds keep their steps.
var promotion = trouble{name: "promotion", cutsLine: true, begin: (*event).cutLine, end: (*event).promoteBoard}

// withPromotion returns an episode in which the server is lost, and with it whatever the crew does there.
func (ep episode) withPromotion() episode {
	ep.trouble = promotion
	ep.during = slices.DeleteFunc(ep.during, func(m move) bool { return m.action.place == serverOnly })
	for i := range ep.during {
		ep.during[i].onServer = false
	}
	return ep
}

// place says where an action is possible.
type place int

const (
	eitherSide place = iota
	boardOnly        // beside the encoder
	serverOnly       // it needs quorum
	linkedOnly       // it needs both machines
)

// action is something that the crew can do.
type action struct {
	name   string
	place  place
	weight int
	do     func(*event, step)
}

var actions = []action{
	{name: "next talk", place: boardOnly, weight: 3, do: (*event).startRecordedTalk},
	{name: "unrecorded talk", place: boardOnly, weight: 2, do: (*event).startUnrecordedTalk},
	{name: "overrun", place: boardOnly, weight: 1, do: (*event).overrunSchedule},
	{name: "break", place: boardOnly, weight: 1, do: (*event).takeBreak},
	{name: "end stream", place: boardOnly, weight: 1, do: func(e *event, _ step) { e.endBroadcast(e.room) }},
	{name: "concerts", place: boardOnly, weight: 1, do: (*event).broadcastConcerts},
	{name: "make one-time", weight: 1, do: (*event).makeConcertOneTime},
	{name: "edit program", weight: 2, do: (*event).retitleTalk},
	{name: "mark talk", weight: 1, do: (*event).markTalk},
	{name: "add unrecorded talk", weight: 1, do: (*event).addUnrecordedTalk},
	{name: "restrict room", weight: 1, do: (*event).restrictRoom},
	{name: "delete room", weight: 1, do: (*event).deleteRoom},
	{name: "pause restream", weight: 1, do: (*event).pauseRestream},
	{name: "replace link", weight: 1, do: (*event).replaceLink},
	{name: "remove schedule", weight: 1, do: (*event).removeSchedule},
	{name: "restrict replay", weight: 2, do: (*event).makeReplayPrivate},
	{name: "delete replay", weight: 2, do: (*event).deleteAnyReplay},
	{name: "delete copied replay", weight: 1, do: (*event).deleteCopiedReplay},
	{name: "delete captions", weight: 1, do: (*event).deleteCaptions},
	{name: "remove description", weight: 1, do: (*event).removeDescription},
	{name: "delete comment", place: serverOnly, weight: 1, do: (*event).deleteComment},
	{name: "block administrator", place: serverOnly, weight: 1, do: (*event).blockDeputy},
	{name: "publish", place: linkedOnly, weight: 1, do: (*event).publishReplay},
	{name: "storage limit", place: linkedOnly, weight: 1, do: (*event).applyStorageLimit},
}

// plan is everything that a seed decides.
type plan struct {
	hasServer    bool
	publishesAll bool // every public replay is copied to the WebDAV folder
	episodes     []episode
}

type episode struct {
	trouble       trouble
	during, after []move
}

type move struct {
	action   action
	onServer bool
	pick     int
}

// newPlan returns a seed's plan. A longer plan starts with the same episodes.
func newPlan(seed uint64, episodes int) plan {
	random := rand.New(rand.NewPCG(seed, 3))
	p := plan{hasServer: random.IntN(4) > 0, publishesAll: random.IntN(2) > 0}
	promotions := rand.New(rand.NewPCG(seed, 4))
	for len(p.episodes) < episodes {
		t := troubles[random.IntN(len(troubles))]
		if t.cutsLine && !p.hasServer {
			continue
		}
		ep := episode{
			trouble: t,
			during:  drawMoves(random, movesDuring, t.cutsLine),
			after:   drawMoves(random, movesAfter, false),
		}
		if t.cutsLine && promotions.IntN(5) == 0 {
			ep = ep.withPromotion()
		}
		p.episodes = append(p.episodes, ep)
	}
	return p
}

func drawMoves(random *rand.Rand, count int, lineIsCut bool) (moves []move) {
	var choices []action
	for _, a := range actions {
		if a.place != linkedOnly || !lineIsCut {
			choices = append(choices, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	for range count {
		m := move{action: choices[random.IntN(len(choices))], pick: random.IntN(1 << 20)}
		m.onServer = m.action.place == serverOnly || m.action.place != boardOnly && random.IntN(2) == 0
		moves = append(moves, m)
	}
	return moves
}

// words describes an episode, with "recovery" where its trouble ends.
func (ep episode) words() []string {
	words := []string{ep.trouble.name}
	add := func(moves []move) {
		for _, m := range moves {
			if m.onServer {
				words = append(words, "server: "+m.action.name)
			} else {
				words = append(words, m.action.name)
			}
		}
	}
	add(ep.during)
	words = append(words, "recovery")
	add(ep.after)
	return words
}

func (p plan) String() string {
	text := fmt.Sprintf("server: %t, automatic publishing: %t", p.hasServer, p.publishesAll)
	for _, ep := range p.episodes {
		text += "\n" + strings.Join(ep.words(), ", ")
	}
	return text
}

// leadsTo reports whether an episode has a sequence of words, with or without others between them.
func (ep episode) leadsTo(sequence string) bool {
	wanted := strings.Split(sequence, ", ")
	for _, word := range ep.words() {
		if len(wanted) > 0 && word == wanted[0] {
			wanted = wanted[1:]
		}
	}
	return len(wanted) == 0
}

// TestRegressionSeeds fails if a change to the plans has taken a regression seed's steps away.
func TestRegressionSeeds(t *testing.T) {
	for _, r := range regressions {
		p := newPlan(r.seed, 1)
		for fault, sequence := range r.faults {
			if !p.episodes[0].leadsTo(sequence) {
				t.Errorf("seed %d no longer has the steps after which %s; choose one with: %s\n%v", r.seed, fault, sequence, p)
			}
		}
	}
}

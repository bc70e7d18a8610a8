//go:build linux

package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const (
	// gracePeriod is short, so that the server gives up on the board during the longer outages.
	gracePeriod = "8s"
	// settleTimeout exceeds the time after which a node recovers recordings that have no video.
	settleTimeout = 100 * time.Second
)

//shoal:test ci
func TestMain(m *testing.M) { os.Exit(node.Main(m)) }

// TestBoardAndServer runs an event on a board whose public server is the only voter. The line is cut
// and both machines lose power, while the crew starts talks, ends streams, and deletes and restricts
// videos on both sides. It uses only the HTTP API and RTMP, so TEST_BINARY can name another release.
//
//   - No frame of an unrecorded talk is ever on a disk.
//   - No audience is wider than either side chose, and nothing that was deleted returns.
//   - A guest on the server never gets media that the board had withdrawn before the server saw it.
//   - Every other frame ends up in exactly one replay.
//
// The seed fixes the steps and the pauses between them, but the processes run in real time.
//
//shoal:test e2e
func TestBoardAndServer(t *testing.T) {
	first := testenv.Seed(t, 17975)
	for i := range testenv.Scale[uint64](1, 5) {
		seed := first + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			v := newVenue(t, seed)
			v.run(rand.New(rand.NewPCG(seed, 2)), testenv.Scale(16, 60))
			v.settle()
		})
	}
}

// venue is a board behind NAT and its public server, with two stages.
type venue struct {
	t             *testing.T
	network       *testnet.Network
	board, server *machine
	clip          *encoder.Clip
	ledger        *ledger
	guest         *guest
	channel       int64
	stages        [2]*stream // the first is a conference room, and the second has one-time streams
	cutAt         time.Time  // zero while the line is up
	linkedAt      time.Time  // when the line or a machine last returned
}

// machine is a host with a node. The node's ports stay the same when it restarts.
type machine struct {
	name    string
	host    *testnet.Host
	options node.Options
	node    *node.Node
	crew    *node.Account
}

func (m *machine) start(t *testing.T) {
	t.Helper()
	m.node = nil
	err := m.host.Do(func() { m.node = node.Start(t, m.options) })
	if err != nil || m.node == nil {
		t.Fatalf("the %s did not start: %v", m.name, err)
	}
	started := m.node
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the %s:\n%s", m.name, started.Log())
		}
	})
}

func newMachine(t *testing.T, host *testnet.Host) *machine {
	m := configureMachine(host, t.TempDir())
	m.start(t)
	return m
}

func configureMachine(host *testnet.Host, data string) *machine {
	m := &machine{name: host.Name, host: host}
	m.options = node.Options{
		Data: data,
		HTTP: host.HTTP(),
		Args: []string{
			"--http", ":8080",
			"--rtmp", "127.0.0.1:1935",
			"--cluster.name", host.Name,
			"--cluster.listen", netip.AddrPortFrom(host.Addr, 1945).String(),
			"--broadcast.grace", gracePeriod,
		},
	}
	return m
}

func newVenue(t *testing.T, seed uint64) *venue {
	v := &venue{t: t, network: testnet.New(t, seed), ledger: newLedger()}
	v.board = newMachine(t, v.network.NAT(t, "board"))
	v.server = newMachine(t, v.network.Host(t, "server"))
	v.network.All(testnet.Rule{Delay: 20 * time.Millisecond, Rate: 50e6})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	v.server.node.Pair(ctx, v.board.node)
	v.open(ctx)
	return v
}

// open logs the crew in, starts the observers and puts both stages on the air.
func (v *venue) open(ctx context.Context) {
	t := v.t
	v.board.crew = v.board.node.Root(ctx)
	v.server.crew = v.board.crew.At(v.server.node)

	var me struct{ VideoChannels []struct{ ID int64 } }
	assert.NoError(v.t, v.board.crew.Call(ctx, http.MethodGet, "/api/v1/users/me", nil, &me))
	v.channel = me.VideoChannels[0].ID
	var err error
	v.clip, err = encoder.Demo()
	assert.NoError(v.t, err)

	var observers sync.WaitGroup
	t.Cleanup(observers.Wait)
	v.guest = newGuest(v.server.host.HTTP(), v.ledger, &observers)
	observers.Go(func() { v.guest.browse(t.Context()) })
	observers.Go(func() { v.ledger.watchDisks(t.Context(), v.board.options.Data, v.server.options.Data) })

	v.goLive()
	v.startTalk(v.board, v.stages[0], recordedTalk)
	assert.NoError(v.t, assert.Await(ctx, "the guest receives both streams", func() error { return v.ledger.checkWatched(v.stages[:]) }))
}

func (v *venue) logf(format string, args ...any) {
	v.t.Helper()
	v.t.Logf("%s %s", timeOfDay(time.Now()), fmt.Sprintf(format, args...))
}

// step holds the random choices for one action.
type step struct {
	side   *machine
	stream *stream
	pick   int // chooses a replay or an audience
}

func (v *venue) run(random *rand.Rand, steps int) {
	actions := []struct {
		weight int
		do     func(step)
	}{
		{weight: 4, do: func(step) { v.cutLine() }},
		{weight: 2, do: func(step) { v.restoreLine() }},
		{weight: 2, do: func(s step) { v.cutPower(s.side) }},
		{weight: 4, do: func(s step) { v.startTalk(s.side, v.stages[0], recordedTalk) }},
		{weight: 2, do: func(s step) { v.startTalk(s.side, v.stages[0], unrecordedTalk) }},
		{weight: 1, do: func(s step) { v.startTalk(s.side, v.stages[0], noTalk) }},
		{weight: 3, do: v.endStream},
		{weight: 2, do: v.restrictStream},
		{weight: 1, do: v.deleteStream},
		{weight: 2, do: v.restrictReplay},
		{weight: 2, do: v.deleteReplay},
	}
	var choices []func(step)
	for _, a := range actions {
		choices = append(choices, slices.Repeat([]func(step){a.do}, a.weight)...)
	}
	sides := []*machine{v.board, v.board, v.server}
	for range steps {
		// Each step draws the same numbers whatever the nodes have done, so that a seed repeats.
		pause := 500*time.Millisecond + time.Duration(random.Int64N(int64(2500*time.Millisecond)))
		do := choices[random.IntN(len(choices))]
		s := step{
			side:   sides[random.IntN(len(sides))],
			stream: v.stages[random.IntN(len(v.stages))],
			pick:   random.IntN(1 << 20),
		}
		time.Sleep(pause)
		do(s)
		v.goLive()
	}
}

func (v *venue) cutLine() {
	if v.cutAt.IsZero() {
		v.logf("cut the line")
		v.network.Isolate(v.board.host)
		v.cutAt = time.Now()
	}
}

func (v *venue) restoreLine() {
	if !v.cutAt.IsZero() {
		v.logf("restore the line")
		v.network.Heal()
		v.cutAt = time.Time{}
		v.linkedAt = time.Now()
	}
}

func (v *venue) cutPower(m *machine) {
	v.logf("cut the power of the %s", m.name)
	killedAt := time.Now()
	m.node.Kill()
	if m == v.board {
		for _, s := range v.stages {
			s.stopEncoder()
			v.ledger.excuse(s, killedAt.Add(-unsavedSpan), time.Now())
		}
	}
	m.start(v.t)
	v.linkedAt = time.Now()
}

// isLinked reports whether the machines have had time to find each other.
func (v *venue) isLinked() bool {
	return v.cutAt.IsZero() && time.Since(v.linkedAt) > 5*time.Second
}

// settle ends the event, restores the line, and checks the videos on the server.
func (v *venue) settle() {
	for _, s := range v.stages {
		v.endStream(step{side: v.board, stream: s})
	}
	v.restoreLine()
	if testenv.Soak() {
		time.Sleep(settleTimeout) // recovery must not bring anything back
	}
	ctx, cancel := context.WithTimeout(v.t.Context(), settleTimeout)
	defer cancel()
	err := assert.Await(ctx, "the server has the right videos", func() error {
		time.Sleep(time.Second) // each attempt downloads every replay
		videos, err := v.server.downloadAll(v.t.Context())
		return errors.Join(err, v.ledger.checkVideos(videos))
	})
	if err != nil {
		v.t.Error(err)
	}
	time.Sleep(3 * guestInterval)
	v.ledger.scanDisks(v.board.options.Data, v.server.options.Data)
	err = v.ledger.checkHistory()
	if err != nil {
		v.t.Error(err)
	}
	v.t.Log(v.ledger.summary())
}

//go:build linux

package simulation_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// event is a site under test. Without a server, the board takes both roles.
type event struct {
	*venue
	stage
	oracle      *oracle
	internet    *internet
	card        *node.Disk // the board's
	storage     []string   // every directory that a machine writes to
	destination string     // API path of the WebDAV folder
	backup      string     // file name
	linkKeys    []string   // of every control link that the crew has withdrawn
	surveyed    map[replayVersion]bool
}

func newEvent(t *testing.T, seed uint64, p plan) *event {
	v := &venue{t: t, network: testnet.New(t, seed), ledger: newLedger()}
	e := &event{venue: v, oracle: newOracle(t), surveyed: map[replayVersion]bool{}}
	e.internet = newInternet(t, v.network.Host(t, "internet"))
	e.card = node.NewDisk(t, 256<<20)
	program := withHardwareClock(t, node.Binary(t))
	v.board = e.newMachine(v.network.NAT(t, "board"), program, e.card.Data)
	v.server = v.board
	ctx := e.deadline()
	if p.hasServer {
		v.server = e.newMachine(v.network.Host(t, "server"), program, t.TempDir())
		v.server.node.Pair(ctx, v.board.node)
	}
	v.network.All(testnet.Rule{Delay: 10 * time.Millisecond})
	e.logIn()
	v.guest = newGuest(v.server.host.HTTP(), v.ledger, nil)

	var me struct{ VideoChannels []struct{ ID int64 } }
	e.mustCall(http.MethodGet, "/api/v1/users/me", nil, &me)
	v.channel = me.VideoChannels[0].ID
	v.clip = smallClip(t)

	var created struct{ ID string }
	login := map[string]any{"kind": "webdav", "url": e.internet.httpURL + "/talks", "username": "crew", "password": "secret"}
	e.mustCall(http.MethodPost, "/api/v1/shoal/publishing", login, &created)
	e.destination = "/api/v1/shoal/publishing/" + created.ID
	if p.publishesAll {
		e.mustCall(http.MethodPut, e.destination, map[string]any{"automatic": []int64{v.channel}}, nil)
	}
	return e
}

// smallClip returns video and audio with few frames, so that many sites can run at once.
func smallClip(t *testing.T) *encoder.Clip {
	const args = "-v error -f lavfi -i color=teal:size=160x90:rate=5 -f lavfi -i anullsrc=r=16000:cl=mono " +
		"-t 8 -c:v libx264 -pix_fmt yuv420p -g 5 -bf 0 -c:a aac -b:a 8k -f flv -"
	file, err := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), strings.Fields(args)...).Output()
	if err != nil {
		t.Fatalf("encode a clip: %v", err)
	}
	clip, err := encoder.LoadFLV(bytes.NewReader(file))
	assert.NoError(t, err)
	return clip
}

// newMachine starts a node whose recordings are outside its data directory, as on a USB disk.
func (e *event) newMachine(host *testnet.Host, program, data string) *machine {
	disk := e.t.TempDir()
	assert.NoError(e.t, os.Symlink(disk, filepath.Join(data, "recordings")))
	e.storage = append(e.storage, data, disk)
	m := configureMachine(host, data)
	m.options.Binary = program
	m.start(e.t)
	return m
}

// withHardwareClock returns a script that runs a program in a mount namespace in which the machine
// has a battery-backed clock. Schedules need one, and a test machine may have no time server.
func withHardwareClock(t *testing.T, program string) (script string) {
	class := t.TempDir()
	reading := filepath.Join(class, "rtc", "rtc0", "since_epoch")
	script = filepath.Join(t.TempDir(), "shoal")
	text := fmt.Sprintf("#!/bin/sh\nexec '%s' --mount sh -c 'mount --bind \"$0\" /sys/class && exec \"$@\"' '%s' '%s' \"$@\"\n",
		testenv.Program(t, "unshare"), class, program)
	tick := func() error { return atomicfile.Write(reading, fmt.Append(nil, time.Now().Unix()), 0o600) }
	for _, err := range []error{os.WriteFile(script, []byte(text), 0o700), os.MkdirAll(filepath.Dir(reading), 0o700), tick()} {
		assert.NoError(t, err)
	}
	var ticking sync.WaitGroup
	t.Cleanup(ticking.Wait)
	ticking.Go(func() {
		for range retry.Every(t.Context(), 10*time.Second) {
			err := tick()
			if err != nil {
				t.Error(err)
			}
		}
	})
	return script
}

// deadline returns a context for one wait.
func (e *event) deadline() context.Context {
	ctx, cancel := context.WithTimeout(e.t.Context(), settleTimeout)
	e.t.Cleanup(cancel)
	return ctx
}

func (e *event) await(what string, check func() error) {
	e.t.Helper()
	assert.NoError(e.t, assert.Await(e.deadline(), what, check))
}

func (e *event) hasServer() bool { return e.server != e.board }

func (e *event) logIn() {
	e.board.crew = e.board.node.Root(e.deadline())
	e.server.crew = e.board.crew.At(e.server.node)
}

// reconnect restores the line, and waits until the board can change what needs quorum.
func (e *event) reconnect() {
	e.restoreLine()
	e.await("the board has quorum", func() error {
		return e.board.crew.Call(e.t.Context(), http.MethodPut, "/api/v1/users/me", map[string]any{"description": rand.Text()}, nil)
	})
	for _, period := range e.unheard {
		period.from = time.Now().Add(reactionTime)
	}
	e.unheard = nil
}

// fillQueue cuts the line, and makes ever smaller edits until the board accepts no more.
func (e *event) fillQueue() {
	spare := e.createStream(nil)
	e.cutLine()
	deadline := e.deadline()
	fill := func(edit func() error) {
		for edit() == nil {
			if deadline.Err() != nil {
				e.t.Fatal("the queue does not fill up")
			}
		}
	}
	const talks = 100
	for _, changed := range []int{talks, 10} {
		fill(func() error {
			return e.editProgram(e.board, spare, func(all []talk) []talk {
				for len(all) < talks {
					all = append(all, newTalk(rand.Text(), recordedTalk, len(all)))
				}
				for i := range changed {
					all[i].Abstract = randomPunctuation(1900)
				}
				return all
			})
		})
	}
	for _, length := range []int{5000, 300, 3} {
		fill(func() error {
			edit := map[string]any{"description": randomPunctuation(length)}
			return e.request(e.board, http.MethodPut, "/api/v1/videos/"+spare.uuid, edit, nil)
		})
	}
}

// randomPunctuation returns a text without words. Replacing a word would be a withdrawal, which
// could use up the queue's reserve.
func randomPunctuation(length int) string {
	const marks = "!%(),./:;?"
	return strings.Map(func(r rune) rune { return rune(marks[int(r)%len(marks)]) }, randomText(length))
}

func randomText(length int) string {
	var text strings.Builder
	for text.Len() < length {
		text.WriteString(rand.Text())
	}
	return text.String()[:length]
}

func (e *event) fillCard() { e.card.Fill() }

func (e *event) fillCardOffline() {
	e.cutLine()
	e.fillCard()
}

// freeCard switches the board off, frees its card and starts it again.
func (e *event) freeCard() {
	e.leaveAir()
	e.board.node.Kill()
	e.room.stopEncoder()
	e.card.Unfill()
	e.board.start(e.t)
	e.reconnect()
}

// backUp saves a backup to the server's disk.
func (e *event) backUp() {
	assert.NoError(e.t, e.request(e.server, http.MethodPost, "/api/v1/shoal/backups", nil, nil))
	backups, err := filepath.Glob(filepath.Join(e.server.options.Data, "recordings", ".backups", "*.backup"))
	assert.NoError(e.t, err)
	content, err := os.ReadFile(slices.Max(backups)) // the names start with a sequence number
	assert.NoError(e.t, err)
	e.backup = filepath.Join(e.t.TempDir(), "shoal.backup")
	assert.NoError(e.t, os.WriteFile(e.backup, content, 0o600))
}

func (e *event) backUpAndCut() {
	e.backUp()
	e.cutLine()
}

// restore follows the manual: the server gets its backup on an empty card with the old disk, and the
// board joins it again.
func (e *event) restore() {
	e.endBroadcast(e.room)
	e.watch(reactionTime)
	if e.cutAt.IsZero() {
		e.settle()
	}
	e.survey(e.board)
	e.emptyCard(e.server)
	_, err := e.server.node.Shoal(e.deadline(), "restore", e.backup)
	assert.NoError(e.t, err)
	e.server.start(e.t)
	e.server.crew = e.server.node.Root(e.deadline())
	if e.hasServer() {
		e.rejoin()
	}
	e.watch(0)
	e.confirmReview()
}

// emptyCard stops a machine, and deletes everything but its recordings.
func (e *event) emptyCard(m *machine) {
	m.node.AllowDroppedRequests()
	m.node.Stop()
	entries, err := os.ReadDir(m.options.Data)
	assert.NoError(e.t, err)
	for _, entry := range entries {
		if entry.Name() != "recordings" {
			assert.NoError(e.t, os.RemoveAll(filepath.Join(m.options.Data, entry.Name())))
		}
	}
}

func (e *event) rejoin() {
	e.emptyCard(e.board)
	e.restoreLine()
	e.board.start(e.t)
	ctx := e.deadline()
	e.board.node.Join(ctx, e.server.node, "media")
	status, err := e.server.node.ClusterStatus(ctx)
	assert.NoError(e.t, err)
	e.await("the server is chosen as the voter", func() error {
		return e.server.crew.Call(ctx, http.MethodPut, "/api/v1/shoal/cluster/voter", map[string]any{"node": status.Node}, nil)
	})
	e.board.node.AwaitVoter(ctx)
	e.board.crew = e.server.crew.At(e.board.node)
	e.reconnect()
}

// promoteBoard follows the manual: the board takes over from its lost server, which is paired again
// with an empty card and the old disk.
func (e *event) promoteBoard() {
	e.endBroadcast(e.room)
	e.survey(e.board)
	e.emptyCard(e.server)
	var voter struct{ Unreachable string }
	e.await("the board takes over", func() error {
		if err := e.board.crew.Call(e.t.Context(), http.MethodGet, "/api/v1/shoal/cluster/voter", nil, &voter); err != nil {
			return err
		}
		return e.board.crew.Call(e.t.Context(), http.MethodPost, "/api/v1/shoal/cluster/takeover", map[string]any{"node": voter.Unreachable}, nil)
	})
	e.reconnect()
	e.server.start(e.t)
	e.server.node.Pair(e.deadline(), e.board.node)
	e.logIn()
	e.reconnect()
}

// confirmReview is an administrator who keeps everything that waits after a restore.
func (e *event) confirmReview() {
	var access struct {
		Grants []struct {
			ID      string
			Waiting bool
		}
	}
	err := e.request(e.server, http.MethodGet, "/api/v1/shoal/access", nil, &access)
	if statusOf(err) == http.StatusNotFound {
		return // releases up to 0.5.0 have no review
	}
	assert.NoError(e.t, err)
	var waiting []string
	for _, g := range access.Grants {
		if g.Waiting {
			waiting = append(waiting, g.ID)
		}
	}
	if len(waiting) > 0 {
		assert.NoError(e.t, e.request(e.server, http.MethodPost, "/api/v1/shoal/access/confirm", map[string]any{"ids": waiting}, nil))
	}
}

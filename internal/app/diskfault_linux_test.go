package app_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// maxFaultWait is how long an encoder, a viewer or a login may wait while a disk fails. It allows for a busy machine.
const maxFaultWait = 9 * time.Second

// faultyStation is a single node with one disk that a test can break.
type faultyStation struct {
	*station
	disk       *smalldisk.Disk
	mountPoint string
	owner      *rolloutNode
}

// startFaultyStation mounts a disk at the given path below the data directory, and goes on the air.
func startFaultyStation(t *testing.T, path string, flags ...string) *faultyStation {
	data := t.TempDir()
	s := &faultyStation{disk: smalldisk.NewDisk(t, 512<<20), mountPoint: filepath.Join(data, path)}
	s.disk.Plug(s.mountPoint)
	flags = append(flags, "--data", data, "--storage.reserve-bytes", "1MiB", "--lives", "[{name: radio, key: secret, replay: true}]")
	s.station = &station{T: t, cfg: apptest.Config(t, flags...)}
	s.start()
	s.id = s.cfg.Lives[0].ID()
	jar, _ := cookiejar.New(nil)
	s.owner = &rolloutNode{t: t, client: &http.Client{Jar: jar}, node: s.node.Node}
	s.connect()
	s.send(6 * time.Second)
	return s
}

func (s *faultyStation) doPromptly(what string, do func()) {
	s.Helper()
	start := time.Now()
	do()
	if took := time.Since(start); took > time.Second {
		s.Logf("%s took %v", what, took)
	}
	if took := time.Since(start); took > maxFaultWait {
		s.Errorf("%s took %v", what, took)
	}
}

// reconnect replaces the encoder, and checks that a new viewer gets its media.
func (s *faultyStation) reconnect(departure broadcast.DisconnectReason) {
	s.Helper()
	s.session.Close(departure)
	if departure == broadcast.CleanStop {
		s.await("the end", func() bool { return s.status().State == broadcast.Ended })
	}
	s.doPromptly("connecting", s.connect)
	s.feed(6 * time.Second)
	s.doPromptly("watching", func() {
		_, position, _ := s.Lives.Seen(s.id)
		s.get("master.m3u8")
		if playlist := s.get("main.m3u8"); !strings.Contains(playlist, fmt.Sprint("-", position.Segment-2, ".")) {
			s.Errorf("the playlist lacks segment %d:\n%s", position.Segment-2, playlist)
		}
	})
}

func (s *faultyStation) logIn() {
	s.Helper()
	credentials := fmt.Sprintf(`{"username":"root","password":%q}`, apptest.RootPassword)
	s.doPromptly("logging in", func() { s.owner.expect("200", http.MethodPost, "/api/v1/shoal/session", credentials, nil) })
}

// awaitProblem waits until Admin's overview lists a kind of problem, or no longer does.
func (s *faultyStation) awaitProblem(kind string, want bool) {
	s.Helper()
	assert.Poller{Timeout: time.Minute, Interval: 500 * time.Millisecond}.NoError(s, kind, func() error {
		var overview json.RawMessage
		s.doPromptly("the overview", func() { s.owner.expect("200", http.MethodGet, "/api/v1/shoal/problems", "", &overview) })
		if strings.Contains(string(overview), `"`+kind+`"`) != want {
			return fmt.Errorf("overview: %s", overview)
		}
		return nil
	})
}

// expectReplays ends the broadcast, and checks that the sessions have replays with every frame in order.
func (s *faultyStation) expectReplays(sessions ...string) {
	s.Helper()
	s.await("the commits", func() bool { return s.Lives.Pending() == 0 })
	s.session.Close(broadcast.CleanStop)
	var next int64
	for _, session := range sessions {
		s.await("the replay", func() bool {
			stored, err := s.Catalog.Session(s.Context(), session)
			return err == nil && stored.Replay != ""
		})
		if stored, _ := s.Catalog.Session(s.Context(), session); stored.Error != "" {
			s.Errorf("session %s: %s", session, stored.Error)
		}
		next = s.check(session, next)
	}
	if next != s.frames {
		s.Errorf("recorded %d frames of %d", next, s.frames)
	}
}

//shoal:test ci
func TestFrozenRecordingsDisk(t *testing.T) { testFrozenDisk(t, "recordings", "disk_failed") }

//shoal:test ci
func TestFrozenCard(t *testing.T) { testFrozenDisk(t, ".", "data_disk_failed") }

func testFrozenDisk(t *testing.T, path, problem string) {
	t.Parallel()
	if !smalldisk.Isolate(t) {
		return
	}
	s := startFaultyStation(t, path)
	first := s.status().Session
	thaw := s.disk.Freeze()
	// A request that waits for the disk must fail the test instead of hanging it.
	defer time.AfterFunc(75*time.Second, thaw).Stop()
	s.feed(4 * time.Second)
	s.reconnect(broadcast.Lost)
	if s.status().Session != first {
		t.Fatal("the encoder did not return to its broadcast")
	}
	s.reconnect(broadcast.CleanStop)
	second := s.status().Session
	s.reconnect(broadcast.Lost)
	s.logIn()
	s.awaitProblem(problem, true)

	thaw()
	s.awaitProblem(problem, false)
	s.send(4 * time.Second)
	s.expectReplays(first, second)
}

// TestEndStreamOnFailingCard checks that an encoder that returns after End stream only rehearses,
// although the end is not on the disk.
//
//shoal:test ci
func TestEndStreamOnFailingCard(t *testing.T) {
	t.Parallel()
	if !smalldisk.Isolate(t) {
		return
	}
	for name, fail := range map[string]func(*smalldisk.Disk){
		"read-only": (*smalldisk.Disk).Abort,
		"frozen":    func(d *smalldisk.Disk) { time.AfterFunc(time.Minute, d.Freeze()) },
	} {
		t.Run(name, func(t *testing.T) {
			s := startFaultyStation(t, ".")
			onAir := catalog.EventChange{Rehearsal: new(true), Released: new(true)}
			assert.NoError(t, s.Catalog.UpdateEvent(t.Context(), string(s.id), onAir))
			s.logIn()
			fail(s.disk)
			s.feed(4 * time.Second)
			studio, reply := "/api/v1/shoal/studio/"+string(s.id), make(chan string)
			go func() { reply <- s.owner.call(http.MethodPost, studio+"/end", "", nil) }()
			s.await("the end", func() bool { return s.status().State == broadcast.Ended })
			s.session.Close(broadcast.Lost)
			s.doPromptly("connecting", s.connect)
			defer s.session.Close(broadcast.Lost)
			s.feed(4 * time.Second)
			if status := s.status(); status.State != broadcast.Ended {
				t.Errorf("the public stream is %v", status.State)
			}
			if got := <-reply; got != "503 unknown_outcome" {
				t.Errorf("End stream: got %s, want 503 unknown_outcome", got)
			}
		})
	}
}

func TestReadOnlyCard(t *testing.T) {
	t.Parallel()
	if !smalldisk.Isolate(t) {
		return
	}
	// The page cannot announce its port in addresses.json.
	free, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	assert.NoError(t, free.Close())
	s := startFaultyStation(t, ".", "--http", free.Addr().String())
	running := s.status().Session
	s.disk.Abort()
	s.reconnect(broadcast.Lost)
	if s.status().Session != running {
		t.Fatal("the encoder did not return to its broadcast")
	}
	s.logIn()
	s.awaitProblem("data_disk_failed", true)
	s.owner.expect("503 unavailable", http.MethodPut, "/api/v1/videos/"+string(s.id), `{"privacy":3}`, nil)
	s.owner.expect("503 unknown_outcome", http.MethodPost, "/api/v1/shoal/studio/"+string(s.id)+"/end", "", nil)
	s.reconnect(broadcast.Lost)
	s.session.Close(broadcast.Lost)
	assert.NoError(t, s.node.CheckLiveness(t.Context()))

	s.node.Stop()
	started := make(chan *app.Node, 1)
	go func() {
		node, err := app.New(t.Context(), s.cfg, app.Options{Version: "test", Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
		if err != nil {
			t.Error(err)
		}
		started <- node
	}()
	s.await("the page", func() bool {
		res, err := http.Get(s.node.URL + "/api/v1/shoal/recovery")
		if err != nil {
			return false
		}
		defer res.Body.Close()
		status, _ := io.ReadAll(res.Body)
		return strings.Contains(string(status), `"readOnly":true`)
	})
	s.disk.Remount()
	if node := <-started; node != nil {
		node.Close()
	}
}

//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func (h *site) awaitProblemKind(kind string) {
	h.Helper()
	h.waitFor("the problem "+kind, func() bool {
		var problems any
		h.mustCall(http.MethodGet, "/api/v1/shoal/problems", nil, &problems)
		return strings.Contains(fmt.Sprint(problems), kind)
	})
}

// awaitOwnVideo waits until the user has a replay whose name starts with a prefix.
func (h *site) awaitOwnVideo(prefix string) video {
	h.Helper()
	var own struct{ Data []video }
	i := -1
	h.waitFor("the video "+prefix, func() bool {
		h.mustCall(http.MethodGet, "/api/v1/users/me/videos", nil, &own)
		i = slices.IndexFunc(own.Data, func(v video) bool { return !v.IsLive && strings.HasPrefix(v.Name, prefix) })
		return i >= 0
	})
	found, _ := h.awaitVideo(own.Data[i].UUID, "a replay", isReplay)
	if found.Privacy.ID == 1 {
		h.mustGet(waitContext(h.T), found.StreamingPlaylists[0].Files[0].Download)
	}
	return found
}

// TestConflictsAfterOutage changes on the server whatever the board has used without its line.
func TestConflictsAfterOutage(t *testing.T) {
	parallel(t, time.Minute)
	u := newPairedVenue(t)
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)
	permanent := map[string]any{"permanentLive": true}
	deleted, deletedIngest := hall.createLive("Deleted room", permanent)
	changed, changedIngest := hall.createLive("Changed room", permanent)
	festival, _ := hall.createLive("Festival", permanent)
	hall.saveIdleRestream(festival.UUID, false)
	oldLink := hall.replaceControlLink(festival.UUID)

	u.net.Isolate(u.boardHost)
	hall.awaitProblemKind("no_quorum")
	u.recordOnBoard(hall, deleted.UUID, deletedIngest.Key)
	u.recordOnBoard(hall, changed.UUID, changedIngest.Key)
	hall.awaitOwnVideo("Changed room")
	hall.mustCall(http.MethodPut, "/api/v1/videos/"+changed.UUID, map[string]any{"name": "Second broadcast"}, nil)
	u.recordOnBoard(hall, changed.UUID, changedIngest.Key)
	hall.awaitOwnVideo("Second broadcast")
	hall.saveIdleRestream(festival.UUID, true)
	hall.replaceControlLink(festival.UUID)
	for _, side := range []*site{hall, world} {
		side.mustCall(http.MethodPut, "/api/v1/videos/"+festival.UUID, map[string]any{"privacy": 3}, nil)
	}
	world.mustCall(http.MethodDelete, "/api/v1/videos/"+deleted.UUID, nil, nil)
	world.mustCall(http.MethodPut, "/api/v1/videos/live/"+changed.UUID, map[string]any{"permanentLive": false}, nil)

	u.net.Heal()
	world.awaitProblemKind("videos_recovered")
	if v := world.awaitOwnVideo("Deleted room"); v.Privacy.ID != 3 {
		t.Errorf("the deleted room's replay has the privacy %d", v.Privacy.ID)
	}
	world.waitFor("three replays", func() bool {
		var own struct{ Total int }
		world.mustCall(http.MethodGet, "/api/v1/users/me/videos?isLive=false", nil, &own)
		return own.Total == 3
	})
	world.checkRestreamPaused(festival.UUID)
	world.checkRefused(u.server.Anonymous(), "/api/v1/shoal/control/"+oldLink)
}

// TestBoardJoinsRestoredServer restores the server while the board records without it.
func TestBoardJoinsRestoredServer(t *testing.T) {
	parallel(t, time.Minute)
	u := newPairedVenue(t)
	hall := logInAsRoot(t, u.board)
	concert, concertIngest := hall.createLive("Concert", nil)
	mistake, mistakeIngest := hall.createLive("Mistake", nil)
	u.recordOnBoard(hall, mistake.UUID, mistakeIngest.Key)
	logInAsRoot(t, u.server).awaitVideo(mistake.UUID, "a replay", isReplay)
	file := filepath.Join(t.TempDir(), "backup")
	_, err := u.server.Shoal(waitContext(t), "backup", file)
	assert.NoError(t, err)

	u.server.Kill()
	hall.awaitProblemKind("no_quorum")
	hall.mustCall(http.MethodDelete, "/api/v1/videos/"+mistake.UUID, nil, nil)
	u.recordOnBoard(hall, concert.UUID, concertIngest.Key)
	hall.awaitVideo(concert.UUID, "a replay", isReplay)
	fresh := node.NeverStarted(t)
	_, err = fresh.Shoal(waitContext(t), "restore", file)
	assert.NoError(t, err)
	u.server = u.start(1, node.Options{Data: fresh.Data, Args: []string{"--http", ":8080"}})
	u.nodes[1] = u.server
	logInAsRoot(t, u.server).confirmGrants()
	hall.awaitProblemKind("node_rejected")

	u.board.Join(waitContext(t), u.server, "media")
	world := logInAsRoot(t, u.server)
	if v := world.awaitOwnVideo("Concert"); v.UUID != concert.UUID {
		t.Errorf("the replay is %s, want it at the stream's link %s", v.UUID, concert.UUID)
	}
	world.checkRefused(world.Account, "/api/v1/videos/"+mistake.UUID)
}

// TestThreeDaysWithoutServer presses Next talk 300 times in four rooms, and edits their programs 200
// times, on a board without its line. It compares the CPU time of the first and the last presses.
func TestThreeDaysWithoutServer(t *testing.T) {
	testenv.SoakOnly(t)
	const rooms, rounds, editRounds, measuredRounds = 4, 75, 50, 5
	d := newOfflineDay(t, newPairedVenue(t))
	var program []map[string]any
	for i := range rounds + 1 {
		start := time.Date(2030, 5, 17, i, 0, 0, 0, time.UTC)
		id := fmt.Sprint("talk", i)
		program = append(program, map[string]any{"id": id, "title": id, "start": start, "end": start.Add(time.Hour), "abstract": strings.Repeat("Tides. ", 150)})
	}
	route := func(room string) string { return "/api/v1/shoal/lives/" + room + "/talks" }
	var all []string
	for i := range rooms {
		room := d.create(fmt.Sprint("Room ", i))
		d.hall.mustCall(http.MethodPut, route(room), map[string]any{"talks": program}, nil)
		d.hall.mustCall(http.MethodPut, route(room)+"/now", map[string]any{"talk": "talk0"}, nil)
		all = append(all, room)
	}
	d.net.Isolate(d.boardHost)
	d.hall.awaitProblemKind("no_quorum")
	for _, room := range all {
		d.publish(room)
	}
	boardCPU := func() time.Duration {
		cpu, err := d.board.CPU()
		assert.NoError(t, err)
		return cpu
	}
	replays := func(h *site) int {
		var own struct{ Total int }
		h.mustCall(http.MethodGet, "/api/v1/users/me/videos?isLive=false&count=1", nil, &own)
		return own.Total
	}

	var costs []time.Duration
	var slowestPlaylist time.Duration
	for round := range rounds {
		if round >= measuredRounds && round < measuredRounds+editRounds {
			program[round+1]["speakers"] = "Harbor pilots"
			for _, room := range all {
				d.hall.mustCall(http.MethodPut, route(room), map[string]any{"talks": program, "revision": round - measuredRounds + 1}, nil)
			}
		}
		d.hall.sleep(2 * time.Second) // each talk needs a keyframe
		before := boardCPU()
		for _, room := range all {
			d.hall.mustCall(http.MethodPut, route(room)+"/now", map[string]any{"talk": fmt.Sprint("talk", round+1)}, nil)
		}
		for deadline := time.Now().Add(time.Minute); replays(d.hall) < rooms*(round+1); d.hall.sleep(time.Second) {
			asked := time.Now()
			d.hall.mustGet(waitContext(t), d.board.URL("/static/streaming-playlists/hls/"+all[0]+"/main.m3u8"))
			slowestPlaylist = max(slowestPlaylist, time.Since(asked))
			if asked.After(deadline) {
				t.Fatalf("round %d has no replays", round)
			}
		}
		costs = append(costs, (boardCPU()-before)/rooms)
	}
	median := func(costs []time.Duration) time.Duration { return slices.Sorted(slices.Values(costs))[len(costs)/2] }
	first, last := median(costs[:measuredRounds]), median(costs[rounds-measuredRounds:])
	t.Logf("CPU for each Next talk: %v at first, %v at last; slowest playlist: %v", first, last, slowestPlaylist)
	if last > 2*first {
		t.Error("the last Next talk costs more than twice the first")
	}

	stopWatching := d.watchPlaylist(all[0])
	healed := time.Now()
	d.net.Heal()
	for replays(d.world) < rooms*rounds && time.Since(healed) < 5*time.Minute {
		d.world.sleep(time.Second)
	}
	t.Logf("the server has the replays after %v", time.Since(healed))
	if got := replays(d.world); got < rooms*rounds {
		t.Errorf("the server has %d replays", got)
	}
	d.hall.waitFor("the board has caught up", func() bool {
		return d.hall.Call(waitContext(t), http.MethodPut, "/api/v1/users/me", map[string]any{"displayName": "Root"}, nil) == nil
	})
	slowest, longestPause := stopWatching()
	testenv.Within(t, "the slowest playlist during the merge", slowest, time.Second)
	testenv.Within(t, "the longest pause in the media during the merge", longestPause, 2*time.Second)
	for _, room := range all {
		d.hall.awaitNewSegment(room) // an encoder that was disconnected does not return
	}
}

// watchPlaylist is a viewer in the hall. It reports its slowest request, and the longest time for which
// the playlist did not change.
func (d *offlineDay) watchPlaylist(room string) (stop func() (slowest, longestPause time.Duration)) {
	ctx, cancel := context.WithCancel(d.hall.Context())
	var watching sync.WaitGroup
	var slowest, longestPause time.Duration
	watching.Go(func() {
		var last []byte
		changed := time.Now()
		for range retry.Poll(ctx, 100*time.Millisecond) {
			asked := time.Now()
			status, list, err := d.board.Get(ctx, d.board.URL("/static/streaming-playlists/hls/"+room+"/main.m3u8"))
			if ctx.Err() == nil && (err != nil || status != http.StatusOK) {
				d.hall.Errorf("the hall's playlist has the status %d: %v", status, err)
			}
			slowest, longestPause = max(slowest, time.Since(asked)), max(longestPause, time.Since(changed))
			if !bytes.Equal(list, last) {
				last, changed = list, time.Now()
			}
		}
	})
	stop = func() (time.Duration, time.Duration) {
		cancel()
		watching.Wait()
		return slowest, longestPause
	}
	d.hall.Cleanup(func() { stop() })
	return stop
}

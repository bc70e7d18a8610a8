//go:build linux

//shoal:test delivery

package acceptance

import (
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestLargeLibrary measures a station that shuffles 20,000 tracks.
func TestLargeLibrary(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	const size = 20_000
	o := radioOptions()
	o.Env = []string{"GOGC=100"} // Go's default, whatever the test was built with
	h := newSite(t, o)
	h.uploadTrack("track", encodeFile(t, "track.mp3", nil, "-f lavfi -i sine=d=30 -ac 2 -b:a 128k"), true)
	h.node.Stop()
	cloneTrack(t, h.node.Data, size-1)
	o.Data = h.node.Data
	h = newSite(t, o)
	if got := h.searchLibrary("").Total; got != size {
		t.Fatalf("the library has %d tracks:\n%s", got, h.node.Log())
	}

	cpu := func(f func()) time.Duration {
		before, err := h.node.CPU()
		assert.NoError(t, err)
		f()
		after, err := h.node.CPU()
		assert.NoError(t, err)
		return after - before
	}
	measure := func(what string, f func()) {
		took := []time.Duration{cpu(f), cpu(f), cpu(f), cpu(f), cpu(f)}
		memory, err := h.node.Memory()
		assert.NoError(t, err)
		heap, _ := h.node.Metric(waitContext(t), "go_memstats_next_gc_bytes") // only logged
		t.Logf("CPU time of %s: %v; then %d MB of memory, and a heap goal of %.0f MB", what, took, memory/1e6, heap/1e6)
		slices.Sort(took)
		testenv.Within(t, what, took[len(took)/2], 300*time.Millisecond)
	}
	// The node checks each recording once after it starts.
	for range 30 {
		if cpu(func() { time.Sleep(3 * time.Second) }) < 60*time.Millisecond {
			break
		}
	}
	startup, err := h.node.CPU()
	assert.NoError(t, err)
	t.Log("CPU time of starting:", startup)
	playlist := h.newMusicPlaylist()
	t.Log("CPU time of filling the playlist:", cpu(func() {
		for ids := range slices.Chunk(h.searchLibrary("allIds=true").IDs, 500) {
			h.mustCall(http.MethodPost, tracksAPI+"/playlists/"+playlist+"/add", map[string]any{"ids": ids}, nil)
		}
	}))
	for query, want := range map[string]int{"": size, "search=song+12345": 1, "search=tides&sort=title": size - 1, "playlist=" + playlist: size} {
		measure(fmt.Sprintf("the search %q", query), func() {
			if got := h.searchLibrary(query).Total; got != want {
				t.Errorf("%q finds %d tracks, want %d", query, got, want)
			}
		})
	}

	v, _ := h.createLive("Harbor Radio", map[string]any{"permanentLive": true})
	api := "/api/v1/shoal/lives/" + v.UUID
	h.mustCall(http.MethodPut, api+"/station", map[string]any{"name": "/harbor.mp3"}, nil)
	saves := 0
	measure("saving the schedule", func() {
		saves++
		var slots []any
		for day := range 7 {
			slots = append(slots, map[string]any{
				"name": fmt.Sprint("Music ", saves), "days": []int{day + 1}, "start": "00:00", "end": "00:00", "playlist": playlist, "shuffle": true,
			})
		}
		h.mustCall(http.MethodPut, api+"/schedule", map[string]any{"timeZone": "UTC", "includePrivate": true, "slots": slots}, nil)
		time.Sleep(time.Second) // includes the playout's reaction
	})
	h.awaitOnAir(api, "schedule")
	h.awaitSegments(v.UUID, 4)
	h.measureStation(100e6)
}

// amendState executes SQL in a stopped node's database as if it had been part of the last command,
// so that the checksums and the Raft log stay valid. It returns the open database.
func amendState(t *testing.T, data, statements string) *fsm.Machine {
	path := filepath.Join(data, "cluster", "state.db")
	db, err := sql.Open("sqlite", path)
	assert.NoError(t, err)
	var applied, at uint64
	var sum []byte
	assert.NoError(t, db.QueryRow(`SELECT applied, time, sum FROM meta`).Scan(&applied, &at, &sum))
	seal := sha256.Sum256(append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte("shoal seal 1\n"), applied-1), at), sum...))
	_, err = db.Exec(`UPDATE meta SET applied = applied - 1, seal = ?`, seal[:])
	assert.NoError(t, errors.Join(err, db.Close()))

	reg := state.NewRegistry()
	reg.Add(catalogtest.SQLCommand{})
	command, err := reg.Encode(catalogtest.SQLCommand{SQL: statements}, time.UnixMilli(int64(at)))
	assert.NoError(t, err)
	m, err := fsm.Open(path, reg, fsm.Options{SkipVerify: true})
	assert.NoError(t, err)
	assert.NoError(t, m.Apply(&raft.Log{Index: applied, Type: raft.LogCommand, Data: command}).(fsm.Result).Err)
	return m
}

// cloneTrack copies the only upload of a stopped node, because uploading a library would take hours.
// Each copy has its own rows, tags and directory. A quarter of the artists and titles have accents.
func cloneTrack(t *testing.T, data string, copies int) {
	clones := `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ` + fmt.Sprint(copies) + `),
	clone AS (SELECT 100 + i AS id,
		printf('%08x-0000-4000-8000-%012x', i * 2654435761 % 4294967296, i) AS uuid,
		printf('%08x-0001-4000-8000-%012x', i * 2246822519 % 4294967296, i) AS session,
		iif(i / 20 % 4, 'Harbor Band ', 'Zespół Łąka ') || (i / 20 * 7 % 1000) AS artist,
		iif(i % 4, 'Morning Song ', 'Déjà Vu Song ') || i AS title, 'Tides, Volume ' || (i / 10) AS album FROM n) `
	db := amendState(t, data, strings.ReplaceAll(`
INSERT INTO notice_unwanted SELECT DISTINCT user, kind FROM notice WHERE user IS NOT NULL;
INSERT INTO video SELECT c.id, c.uuid, channel_id, account_id, privacy, state, is_live, nsfw, created, updated, published, original, duration, views,
	category, licence, language, comments, download, access, aspect, poster, alias, artist || ' - ' || title, tags, support, description
	FROM clone c, video v WHERE v.id = (SELECT video_id FROM upload);
INSERT INTO recording SELECT c.session, id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio FROM clone c, recording;
INSERT INTO upload SELECT id, c.session, node, bytes, made, error FROM clone c, upload;
INSERT INTO copy SELECT c.session, node, bytes, whole, at FROM clone c, copy;
INSERT INTO gain SELECT id, millibels FROM clone, gain;
INSERT INTO track SELECT id, artist, title, album, 'ZZXXX' || (2600000 + id) FROM clone;
UPDATE counter SET last = (SELECT max(id) FROM video) WHERE series = 'video'`, "INSERT", clones+"INSERT"))
	sessions, err := state.Get(t.Context(), db, func(q state.Querier) ([]string, error) {
		return state.List(t.Context(), q, "sessions", state.ScanColumn[string], `SELECT session FROM upload ORDER BY video_id`)
	})
	assert.NoError(t, errors.Join(err, db.Close()))
	original, sessions := sessions[0], sessions[1:]
	dir := filepath.Join(data, "recordings")
	files, err := os.ReadDir(filepath.Join(dir, original))
	assert.NoError(t, err)
	for _, session := range sessions {
		assert.NoError(t, os.Mkdir(filepath.Join(dir, session), 0o750))
		for _, f := range files {
			assert.NoError(t, os.Link(filepath.Join(dir, original, f.Name()), filepath.Join(dir, session, f.Name())))
		}
	}
}

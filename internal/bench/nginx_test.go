package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestResponseLog(t *testing.T) {
	responses, err := newResponseLog(t.TempDir())
	assert.NoError(t, err)
	for _, f := range []struct {
		playlist bool
		body     string
	}{{false, "before the window"}, {true, "list 1"}, {false, "part 1"}, {true, "list 2"}, {false, "init"}, {false, "part 2"}} {
		responses.record(f.playlist, []byte(f.body))
	}
	want := [][]string{{"00000.m3u8", "00001.m4s"}, {"00002.m3u8", "00003.m4s", "00004.m4s"}}
	if responses.err != nil || !slices.EqualFunc(responses.turns, want, slices.Equal) {
		t.Errorf("turns %v, error %v, want %v", responses.turns, responses.err, want)
	}
	if b, err := os.ReadFile(filepath.Join(responses.dir, "00004.m4s")); err != nil || string(b) != "part 2" {
		t.Errorf("%q, %v", b, err)
	}
	assert.NoError(t, os.RemoveAll(responses.dir))
	if responses.record(true, nil); responses.err == nil {
		t.Error("a failed write was not reported")
	}
}

func TestReplay(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "nginx")
	b := testBench(t)
	responses, err := newResponseLog(b.dir)
	assert.NoError(t, err)
	nodeResult := &observation{counts: &viewer.Counters{}, server: proc.Usage{Wall: time.Second}}
	if _, err := b.replayWithNginx(t.Context(), responses, 1, nodeResult); err == nil {
		t.Error("an empty log was replayed")
	}
	responses.record(true, make([]byte, 1000))
	responses.record(false, make([]byte, 50_000))
	const clients = 4
	nodeResult.counts.Requests.Store(clients * 40) // in a second: 20 turns of 2 for each client
	nginxResult, err := b.replayWithNginx(t.Context(), responses, clients, nodeResult)
	assert.NoError(t, err)
	n := nginxResult.counts.Requests.Load()
	if lists := nginxResult.counts.PlaylistBytes.Load() / 1000; lists == 0 || n < lists || nginxResult.counts.Bytes.Load() < lists*1000 {
		t.Errorf("%d requests, %d playlists, %d bytes", n, lists, nginxResult.counts.Bytes.Load())
	}
	if limit := int64(clients * 40 * 2); n > limit {
		t.Errorf("%d requests in %v, want the rate of the node, %d a second", n, nginxResult.server.Wall, clients*40)
	}
}

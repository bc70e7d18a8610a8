package trim

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
)

// TestHashesArePrepared starts with an MP3 replay as an older release left it, and then trims it.
func TestHashesArePrepared(t *testing.T) {
	const uuid = "00000000-0000-4000-8000-000000000001"
	files, err := blob.Open(t.TempDir(), blob.DefaultConfig(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	assert.NoError(t, err)
	dir, err := files.Recording(uuid)
	assert.NoError(t, err)
	assert.NoError(t, os.MkdirAll(dir, 0o750))

	frame := append([]byte{0xff, 0xfb, 0x14, 0x00}, make([]byte, 92)...)
	mp3, err := codec.NewMP3(frame)
	assert.NoError(t, err)
	stream := live.NewHub(live.DefaultConfig()).Open(uuid, media.Position{Segment: 1})
	cutter := segments.NewCutter(uuid, media.Epoch{N: 1}, stream.Position(), stream)
	assert.NoError(t, cutter.Begin(media.Begin{Tracks: []media.Track{{ID: 2, Codec: mp3, Timescale: 48000}}}))
	for n := range int64(500) {
		assert.NoError(t, cutter.Unit(media.Unit{Track: 2, DTS: n * 1152, PTS: n * 1152, Duration: 1152, Key: true, Payload: frame}))
	}
	all := stream.Window(media.Main).Retained()[:5]
	w, err := recording.Create(dir, recording.RunOf(media.Main, all[0]), all[0].Init.Data[media.Main])
	assert.NoError(t, err)
	for _, s := range all {
		for _, p := range s.Parts {
			w.AddPart(p)
		}
		assert.NoError(t, w.EndSegment(s))
	}
	assert.NoError(t, w.Close())
	cache := filepath.Join(dir, recording.HashCacheFile)
	assert.NoError(t, os.Remove(cache))

	section, err := json.Marshal(recording.Section{From: recording.Position{Epoch: media.Epoch{N: 1}, Number: 3}})
	assert.NoError(t, err)
	db := fsmtest.New(t, register)
	s, done := NewStore(db, db), map[string]hashedVersion{}
	for i, step := range []struct {
		commands []state.Command
		hashes   int64
	}{
		{[]state.Command{catalogtest.User(1, "alice"), catalogtest.Video(1, uuid, 1), catalogtest.SQLCommand{
			SQL: `INSERT INTO recording VALUES ('` + uuid + `', 1, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1)`,
		}}, 5},
		{[]state.Command{setTrim{Session: uuid, Section: string(section), Start: 4, Duration: 6}}, 5 + 3},
	} {
		for _, c := range step.commands {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		assert.NoError(t, s.hashChanged(t.Context(), files, done))
		info, err := os.Stat(cache)
		assert.NoError(t, err)
		if got := info.Size() / 68; got != step.hashes { // bytes per record
			t.Errorf("step %d: %d hashes, want %d", i, got, step.hashes)
		}
	}
	assert.NoError(t, os.Remove(cache))
	assert.NoError(t, s.hashChanged(t.Context(), files, done))
	if _, err := os.Stat(cache); err == nil {
		t.Error("an unchanged replay was hashed again")
	}
}

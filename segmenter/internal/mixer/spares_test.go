package mixer

import (
	"bytes"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/recorder"
)

// A standby records the room. It is cut off from the ingest node before it has copied any language.
func TestStandbyCompletesLanguage(t *testing.T) {
	ingestDir, standbyDir := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := &room{floor: newSender(t, "floor"), booth: newSender(t, "booth")}
		r.floor.relayed, r.booth.relayed = newStream("floor"), newStream("booth")
		isOnline := true
		start := func(floor, booth *live.Stream, dir string) (*Mixer, *recorder.Recorder) {
			copied := &room{floor: &sender{stream: floor}, booth: &sender{stream: booth}}
			copied.isRecorded.Store(true)
			o := copied.options()
			o.IngestNode, o.IsOnline = func() string { return "ingest" }, func(string) bool { return isOnline }
			m := New(o)
			go m.Run(t.Context())
			rec, err := recorder.Record(floor, dir, recorder.Config{Languages: m}, nil)
			assert.NoError(t, err)
			return m, rec
		}
		_, ingest := start(r.floor.stream, r.booth.stream, ingestDir)
		time.Sleep(35 * time.Millisecond)
		m, standby := start(r.floor.relayed, r.booth.relayed, standbyDir)
		var running sync.WaitGroup
		running.Go(func() { r.booth.send(16, frameDuration) })
		time.Sleep(time.Second)
		r.floor.send(15, frameDuration)
		running.Wait()
		for _, rec := range []*recorder.Recorder{ingest, standby} {
			_, err := rec.Finish(t.Context())
			assert.NoError(t, err)
		}

		if runs := open(t, standbyDir).Runs(french); len(runs) > 0 || len(m.Spares()) > 0 {
			t.Errorf("while the ingest node is online, the standby has the runs %v and %d spares", runs, len(m.Spares()))
		}
		isOnline = false
		for range 2 { // the second time nothing is missing
			assert.NoError(t, recording.CompleteLanguage(standbyDir, french, m.Spares()[french]))
		}
	})
	if got := checkSync(t, open(t, standbyDir)); got != "booth" {
		t.Errorf("the turns are %q", got)
	}
	checkSpeech(t, open(t, standbyDir), 0)

	// The ingest node returns.
	var served [][]byte
	for _, dirs := range [][2]string{{ingestDir, standbyDir}, {standbyDir, ingestDir}} {
		assert.NoError(t, recording.MergeDir(t.Context(), dirs[0], dirs[1], t.TempDir(), math.MaxInt64))
		language, err := open(t, dirs[1]).LanguageMP4(french)
		_, audio, _ := bytes.Cut(contentOf(t, language, err), []byte("mdat"))
		served = append(served, audio)
	}
	if !bytes.Equal(served[0], served[1]) {
		t.Error("the nodes serve different audio")
	}
}

func open(t *testing.T, dir string) *recording.Recording {
	t.Helper()
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	return rec
}

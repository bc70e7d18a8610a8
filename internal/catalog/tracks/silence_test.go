package tracks

import (
	"errors"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
)

func registerSilence(reg *state.Registry) {
	registerOthers(reg)
	RegisterSilence(reg)
}

func TestCorpusOfSilence(t *testing.T) {
	fsmtest.Corpus(t, "testdata/silence", *update, registerSilence, fsmtest.Script{Name: "silence-1", Run: silenceScript})
}

func TestSilence(t *testing.T) { silenceScript(t, fsmtest.New(t, registerSilence)) }

func TestSilenceDuringUpgrade(t *testing.T) {
	expectSilence(t, seed(t, fsmtest.New(t, registerOthers)), nil)
}

func silenceScript(t *testing.T, db *fsmtest.State) {
	s := seed(t, db)
	silence := Silence{Leading: 300 * time.Millisecond, Trailing: 4 * time.Second}
	if err := errors.Join(s.SetSilence(t.Context(), "v1", silence), s.SetSilence(t.Context(), "deleted", silence)); err != nil {
		t.Fatal(err)
	}
	expectSilence(t, s, map[int64]Silence{1: silence})
}

func expectSilence(t *testing.T, s *Store, want map[int64]Silence) {
	t.Helper()
	entries, err := s.Playlist(t.Context(), 1)
	if err != nil || len(entries) != 2 {
		t.Fatalf("got %+v, %v; want two entries", entries, err)
	}
	for _, e := range entries {
		if got, err := s.Silence(t.Context(), e.Video); err != nil || got != want[e.Video] || e.Silence != got {
			t.Errorf("video %d: got %+v and %+v, %v; want %+v", e.Video, got, e.Silence, err, want[e.Video])
		}
	}
}

// A trim shortens the video but not its recording. Its new ends have not been measured.
func TestSilenceOfTrimmedTrack(t *testing.T) {
	db := fsmtest.New(t, registerSilence)
	silenceScript(t, db)
	exec(t, db, `UPDATE video SET duration = 5000000000 WHERE id = 1`)
	expectSilence(t, New(db, db), nil)
}

package tracks

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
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
	assert.NoError(t, errors.Join(s.SetSilence(t.Context(), "v1", silence), s.SetSilence(t.Context(), "deleted", silence)))
	expectSilence(t, s, map[int64]Silence{1: silence})
}

func expectSilence(t *testing.T, s *Store, want map[int64]Silence) {
	t.Helper()
	entries, err := s.Playlist(t.Context(), 1)
	if err != nil || len(entries) != 2 {
		t.Fatalf("got %+v, %v; want two entries", entries, err)
	}
	for _, e := range entries {
		if got, err := s.Silence(t.Context(), e.Video); err != nil || !reflect.DeepEqual(got, want[e.Video]) || !reflect.DeepEqual(e.Silence, got) {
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

func registerPauses(reg *state.Registry) {
	registerSilence(reg)
	RegisterPauses(reg)
}

func TestCorpusOfPauses(t *testing.T) {
	fsmtest.Corpus(t, "testdata/pauses", *update, registerPauses, fsmtest.Script{Name: "pauses-1", Run: pausesScript})
}

func pausesScript(t *testing.T, db *fsmtest.State) {
	s := seed(t, db)
	replaced := Silence{Pauses: []Pause{{Start: time.Second, Stop: 9 * time.Second}}}
	silence := Silence{Pauses: []Pause{{Start: 2 * time.Second, Stop: 3 * time.Second}, {Start: 5 * time.Second, Stop: 7 * time.Second}}}
	err := errors.Join(s.SetSilence(t.Context(), "v1", replaced), s.SetSilence(t.Context(), "v1", silence), s.SetSilence(t.Context(), "deleted", silence))
	assert.NoError(t, err)
	expectSilence(t, s, map[int64]Silence{1: silence})
}

func TestPausesOfTrimmedTrack(t *testing.T) {
	db := fsmtest.New(t, registerPauses)
	pausesScript(t, db)
	exec(t, db, `UPDATE video SET duration = 5000000000 WHERE id = 1`)
	expectSilence(t, New(db, db), nil)
}

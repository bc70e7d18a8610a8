package trim

import (
	"errors"
	"flag"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, registerWithTalks,
		fsmtest.Script{Name: "trim-1", Run: script}, fsmtest.Script{Name: "cut-1", Run: cutScript}, fsmtest.Script{Name: "split-1", Run: splitScript})
}

func TestCommand(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	const uuid = "00000000-0000-4000-8000-000000000001"
	apply := func(commands ...state.Command) {
		t.Helper()
		for _, c := range commands {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
	}
	check := func(want string) {
		t.Helper()
		var got string
		err := db.Read(t.Context(), func(q state.Querier) error {
			return q.QueryRowContext(t.Context(), `SELECT concat_ws(' ', duration, description, poster, (SELECT seq FROM news)) FROM video`).Scan(&got)
		})
		if err != nil || got != want {
			t.Errorf("duration, description, thumbnail and activity number are %q (%v), want %q", got, err, want)
		}
	}
	apply(catalogtest.User(1, "alice"), catalogtest.Video(1, uuid, 1), catalogtest.SQLCommand{
		SQL: `INSERT INTO recording VALUES ('s', 1, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1); UPDATE video SET duration = 100, poster = 7`,
	})
	if _, err := db.Propose(t.Context(), setTrim{Session: "other"}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("unknown session: %v", err)
	}
	apply(setTrim{Session: "s", Section: `{"from":{"number":3}}`, Start: 20, Duration: 80, NewDescription: "a", DropThumbnails: [][2]int64{{1, 6}}})
	check("80 a 7 4")
	apply(setTrim{Session: "s", Section: `{"to":{"number":9}}`, End: 80, Duration: 80, NewDescription: "stale"})
	check("80 a 7 5")
	apply(catalogtest.SQLCommand{SQL: `UPDATE video SET duration = 110`}) // a longer replica was found
	check("80 a 7 7")
	s := NewStore(db, db)
	if got, err := s.Section("s"); err != nil || got.From.Number != 0 || got.To.Number != 9 || got.Modified == 0 {
		t.Errorf("Section = %+v, %v", got, err)
	}
	apply(catalogtest.SQLCommand{SQL: `DELETE FROM video`})
	if got, err := s.Section("s"); err != nil || got != (recording.Section{}) {
		t.Errorf("after deletion, Section = %+v, %v", got, err)
	}
}

func TestSnap(t *testing.T) {
	var points []recording.CutPoint
	for i := range 6 { // segments of 2 s, keyframes every 4 s
		points = append(points, recording.CutPoint{Position: recording.Position{Number: uint64(i + 1)}, Time: time.Duration(2*i) * time.Second, Keyframe: i%2 == 0})
	}
	for _, tt := range []struct {
		start, end, wantStart, wantEnd time.Duration // in ms
		err                            error
	}{
		{0, 0, 0, 0, nil},
		{0, 99000, 0, 0, nil},
		{500, 11000, 4000, 10000, nil},
		{4050, 5950, 4000, 6000, nil},
		{4000, 5000, 0, 0, ErrEmpty},
		{8000, 4000, 0, 0, ErrEmpty},
		{9000, 0, 0, 0, ErrEmpty},
		{99000, 0, 0, 0, ErrEmpty},
	} {
		got, err := snapToCutPoints(points, 12*time.Second, tt.start*time.Millisecond, tt.end*time.Millisecond)
		if !errors.Is(err, tt.err) || err == nil && (got.Start != tt.wantStart*time.Millisecond || got.End != tt.wantEnd*time.Millisecond) {
			t.Errorf("snap(%d, %d) = %v, %v, %v", tt.start, tt.end, got.Start, got.End, err)
		}
	}
}

func TestShiftChapters(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"No chapters\n", "No chapters\n"},
		{"Hi\r\n0:00 Check\r\n5:00 Doors\r\n1:15:00 Choir\r\n1:50:00 Chairs", "Hi\r\n0:00 Doors\r\n1:05:00 Choir"},
		{"0:00 Check\n10:00 Choir\n\nThanks", "0:00 Choir\n\nThanks"},
		{"19:30:00 Doors\n20:00:00 Choir", "19:30:00 Doors\n20:00:00 Choir"},
	} {
		if got := shiftChapters(tt.text, -10*time.Minute, 90*time.Minute, 2*time.Hour); got != tt.want {
			t.Errorf("shiftChapters(%q) = %q, want %q", tt.text, got, tt.want)
		}
	}
}

func FuzzShiftChapters(f *testing.F) {
	f.Add("0:00 a\n1:02:03\tb\r\n", 90)
	f.Fuzz(func(t *testing.T, text string, seconds int) {
		got := shiftChapters(text, -time.Duration(uint16(seconds))*time.Second, time.Hour, 2*time.Hour)
		if len(got) > 2*len(text) {
			t.Errorf("%q grew to %q", text, got)
		}
	})
}

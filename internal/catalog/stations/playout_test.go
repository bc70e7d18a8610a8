package stations

import (
	"fmt"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

func TestPlayout(t *testing.T) { playoutScript(t, fsmtest.New(t, register)) }

func storeWithTracks(t *testing.T, db *fsmtest.State) *Store {
	for _, c := range []state.Command{catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1), catalogtest.Video(2, "a", 1), catalogtest.Video(3, "b", 1)} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	return New(db, db)
}

func playoutScript(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), storeWithTracks(t, db)
	save := func(plays, ended []Play, p *Position) {
		t.Helper()
		if complete, err := s.SavePlayout(ctx, "live", plays, ended, p); !complete {
			t.Fatal(err)
		}
	}
	first := []Play{{At: time.Unix(1, 0), Title: "A - B", Artist: "A", Track: "B", Album: "C", ISRC: "D"}}
	save(first, nil, &Position{1, "one", map[int64]uint32{2: 1}})
	first[0].Played = 1.5
	for range 2 { // after an unknown outcome
		save([]Play{{At: time.Unix(3, 0), Title: "next"}}, first, &Position{3, "three", map[int64]uint32{3: 2, 99: 3}})
	}
	save(nil, nil, &Position{2, "outdated", map[int64]uint32{2: 9}})
	plays, err := s.Recent(ctx, "live", 9)
	assert.NoError(t, err)
	if p := plays[0]; len(plays) != 2 || p.Artist+p.Track+p.Album+p.ISRC != "ABCD" || p.Played != 1.5 {
		t.Errorf("the log has %+v", plays)
	}
	for version, want := range map[int64]string{0: "&{3 three map[2:1 3:2]}", 3: "<nil>"} {
		if got, err := s.Position(ctx, "live", version); fmt.Sprint(got) != want || err != nil {
			t.Errorf("after version %d: %v, %v", version, got, err)
		}
	}
}

func TestPlayoutDuringUpgrade(t *testing.T) {
	s := storeWithTracks(t, fsmtest.New(t, func(reg *state.Registry) {
		catalogtest.Register(reg)
		reg.AddSchema(state.Schema{Package: "stations", Steps: []string{tables}})
		reg.Add(addPlays{}, savePlayout{})
	}))
	complete, err := s.SavePlayout(t.Context(), "live", []Play{{Title: "a"}}, nil, &Position{Version: 1})
	assert.NoError(t, err)
	position, err := s.Position(t.Context(), "live", 0)
	assert.NoError(t, err)
	if plays, err := s.Recent(t.Context(), "live", 9); complete || position != nil || len(plays) != 1 {
		t.Errorf("complete: %v; position %v; log %v, %v", complete, position, plays, err)
	}
}

package trim

import (
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
)

func TestSplitCommand(t *testing.T) { splitScript(t, fsmtest.New(t, register)) }

func splitScript(t *testing.T, db *fsmtest.State) {
	splitTwice(t, db, "400", func(c splitReplay) state.Command { return c })
}

func splitScriptV2(t *testing.T, db *fsmtest.State) {
	splitTwice(t, db, "1000", func(c splitReplay) state.Command { return splitReplayV2{c} })
}

func TestCorpusOfSplits(t *testing.T) {
	registerAll := func(reg *state.Registry) {
		register(reg)
		RegisterSplits(reg)
	}
	fsmtest.CorpusOf(t, "testdata/splits", *update, registerAll, RegisterSplits, fsmtest.Script{Name: "split-10", Run: splitScriptV3})
}

func splitScriptV3(t *testing.T, db *fsmtest.State) {
	splitTwice(t, db, "1000", func(c splitReplay) state.Command {
		cmd := splitReplayV3{splitReplay: c}
		for _, p := range c.Parts {
			trim := setTrim{Session: p.Session, Section: `{"from":{"number":3}}`, Start: 5, Duration: p.Duration}
			cmd.PartTrims = append(cmd.PartTrims, trim)
		}
		return cmd
	})
}

// splitTwice takes two parts of 300 bytes from a replay of 1000.
func splitTwice(t *testing.T, db *fsmtest.State, wantBytes string, command func(splitReplay) state.Command) {
	const uuid = "00000000-0000-4000-8000-00000000000"
	propose := func(c state.Command, want error) {
		t.Helper()
		if _, err := db.Propose(t.Context(), c); !errors.Is(err, want) {
			t.Fatalf("%s: got %v, want %v", c.Kind(), err, want)
		}
	}
	propose(catalogtest.User(1, "alice"), nil)
	propose(catalogtest.Video(100, uuid+"1", 1), nil)
	propose(catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('s', 100, 1, 0, 77, 100, 1000, 1280, 720, 30, 1, 1);
		UPDATE video SET privacy = 5;
		INSERT INTO video_password VALUES (100, 0, 'secret')`}, nil)
	propose(command(splitReplay{}), catalog.ErrNotFound)

	c := splitReplay{
		Trim: setTrim{Session: "s", Section: `{"format":{"video":"avc1"}}`, Duration: 70}, Kept: trackInfo{640, 360, 30, true, true},
		Parts: []replayPart{{Video: uuid + "2", Session: "p", Label: "AV1", Duration: 30, Bytes: 300, Tracks: trackInfo{1280, 720, 30, true, true}}},
	}
	propose(command(c), nil)
	c.Parts[0].Video, c.Parts[0].Session = uuid+"3", "q"
	propose(command(c), errTrimChanged) // another node was slower

	section, err := NewStore(db, db).Section("s")
	if err != nil || section.Format.Video != "avc1" {
		t.Errorf("Section = %+v, %v", section, err)
	}
	c.Modified, c.Private = section.Modified, true
	propose(command(c), nil)

	var got string
	err = db.Read(t.Context(), func(q state.Querier) error {
		return q.QueryRowContext(t.Context(), `SELECT group_concat(concat_ws(' ', v.name, v.privacy, p.hash, v.duration, r.made, r.bytes, r.height), '; ' ORDER BY v.uuid)
			FROM video v JOIN recording r ON r.video_id = v.id LEFT JOIN video_password p ON p.video_id = v.id`).Scan(&got)
	})
	if want := "Video 5 secret 70 77 " + wantBytes + " 360; Video (AV1) 5 secret 30 77 300 720; Video (AV1) 3 30 77 300 720"; err != nil || got != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}

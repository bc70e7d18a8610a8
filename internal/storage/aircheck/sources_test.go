package aircheck

import (
	"errors"
	"flag"
	"fmt"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func registerOwn(reg *state.Registry) {
	catalog.RegisterDropouts(reg)
	Register(reg)
}

func register(reg *state.Registry) {
	catalogtest.Register(reg, trim.Register, trim.RegisterCuts)
	catalog.RegisterDeletions(reg)
	registerOwn(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.CorpusOf(t, "testdata", *update, register, registerOwn,
		fsmtest.Script{Name: "excerpts-1", Run: excerptScript}, fsmtest.Script{Name: "dropouts-1", Run: dropoutScript})
}

func TestEpisodeFollowsItsSources(t *testing.T) { excerptScript(t, fsmtest.New(t, register)) }

func TestDropoutsGetOnePrivateReplay(t *testing.T) { dropoutScript(t, fsmtest.New(t, register)) }

func videoUUID(id int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", id) }

func apply(t *testing.T, db *fsmtest.State, commands ...state.Command) {
	t.Helper()
	for _, c := range commands {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
}

func sql(format string, args ...any) state.Command {
	return catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)}
}

// excerptScript has an episode (1) with the segments 10 to 20 of two shows (2 and 3).
func excerptScript(t *testing.T, db *fsmtest.State) {
	c := catalog.New(db, db)
	apply(t, db, catalogtest.User(1, "alice"))
	for id := 1; id <= 4; id++ {
		apply(t, db, catalogtest.Video(int64(id), videoUUID(id), 1))
	}
	sources := []excerptSource{{Session: "s2", From: 10, To: 20}, {Session: "s3", From: 10, To: 20}}
	apply(t, db, sql(`INSERT INTO recording SELECT 's' || id, id, 1, 0, 0, 100, 0, 0, 0, 0, 0, 1 FROM video`),
		linkExcerpt{Video: videoUUID(1), Sources: sources})
	expect := func(after string, want catalog.Privacy) {
		t.Helper()
		v, err := c.Video(t.Context(), videoUUID(1))
		assert.NoError(t, err)
		if v.Privacy != want {
			t.Errorf("after %s, the episode has the privacy %d, want %d", after, v.Privacy, want)
		}
		apply(t, db, sql(`UPDATE video SET privacy = 1 WHERE id = 1`))
	}
	trimTo := func(session string, from, to int) {
		section := fmt.Sprintf(`{"from":{"number":%d},"to":{"number":%d}}`, from, to)
		apply(t, db, sql(`INSERT OR REPLACE INTO trim VALUES ('%s', '%s', 0, 0, 0, 0, '', 0)`, session, section))
	}
	trimTo("s2", 10, 20)
	expect("a trim outside its range", catalog.Public)
	trimTo("s2", 10, 19)
	expect("a trim of its end", catalog.Private)
	assert.NoError(t, c.DropRecording(t.Context(), videoUUID(2), "the disk was nearly full"))
	expect("a show was deleted for space", catalog.Public)

	// An edit moves the second show's media into the recording of another video.
	apply(t, db, sql(`INSERT INTO replacement VALUES ('s3', 's4', 15, -1); DELETE FROM video WHERE id = 3`))
	expect("an edit", catalog.Public)
	trimTo("s4", 15, 30)
	expect("a trim of nothing that was moved", catalog.Public)
	apply(t, db, sql(`DELETE FROM video WHERE id = 4`))
	expect("the edited show was deleted", catalog.Private)
}

func dropoutScript(t *testing.T, db *fsmtest.State) {
	c, music := catalog.New(db, db), catalog.Recording{Session: "music", Duration: 100, Bytes: 100, HasAudio: true}
	apply(t, db, catalogtest.User(1, "alice"), catalogtest.Video(100, videoUUID(100), 1),
		sql(`INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error)
			VALUES (1, 'show', 100, 1000, 2000, 1, 1, '', '')`))
	if _, err := c.SaveDropouts(t.Context(), "unknown", music); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("an unknown show gives %v", err)
	}
	v, err := c.SaveDropouts(t.Context(), "show", music)
	assert.NoError(t, err)
	if v.Privacy != catalog.Private {
		t.Errorf("the music of a public show has the privacy %d", v.Privacy)
	}
	for _, when := range []string{"a second time", "after its deletion"} {
		again, err := c.SaveDropouts(t.Context(), "show", music)
		assert.NoError(t, err)
		if again != nil {
			t.Errorf("the music got a replay %s", when)
		}
		assert.NoError(t, c.DropRecording(t.Context(), v.UUID, ""))
	}
}

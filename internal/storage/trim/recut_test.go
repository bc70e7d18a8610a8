package trim

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replaylanguages"
	"shoal/internal/testkit/assert"
)

func registerWithRecuts(reg *state.Registry) {
	registerWithCuts(reg)
	registerRecuts(reg)
}

func TestCorpusOfRecuts(t *testing.T) {
	fsmtest.CorpusOf(t, "testdata/recuts", *update, registerWithRecuts, RegisterRecuts, fsmtest.Script{Name: "recut-11", Run: recutScript})
}

func TestRecutCommand(t *testing.T) { recutScript(t, fsmtest.New(t, registerWithRecuts)) }

// recutScript joins a public replay with the start of an unlisted one, and the rest with a third.
func recutScript(t *testing.T, db *fsmtest.State) {
	ctx := t.Context()
	video := func(i int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", i) }
	apply := func(c state.Command, accepted bool) {
		t.Helper()
		if _, err := db.Propose(ctx, c); (err == nil) != accepted {
			t.Fatalf("got %v, want accepted = %v", err, accepted)
		}
	}
	apply(catalogtest.User(1, "alice"), true)
	var sources []recutSource
	for i := 1; i <= 3; i++ {
		apply(catalogtest.Video(int64(100+i), video(i), 1), true)
		sources = append(sources, recutSource{Video: video(i), Session: fmt.Sprint("s", 100+i), Privacy: catalog.Public})
	}
	apply(catalogtest.SQLCommand{SQL: `INSERT INTO recording SELECT 's' || id, id, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1 FROM video;
		INSERT INTO session SELECT id, 's' || id, 101, 0, 1, 1, 1, uuid, '' FROM video;
		UPDATE video SET privacy = 2 WHERE id = 102`}, true)
	version, err := state.Get(ctx, db, func(q state.Querier) (string, error) { return sourceVersion(ctx, q, "s101") })
	assert.NoError(t, err)
	for i := range sources {
		sources[i].Version = version
	}
	target := func(session string, keeps int, from ...int) recutTarget {
		result := recutTarget{
			Keeps: keeps, From: from, NewVideo: video(4), Placement: talks.Placement{Session: "s101", Manual: true},
			Media: &movedReplay{Trim: setTrim{Session: session, Section: "{}", Duration: 100}, Duration: 100},
		}
		for _, i := range from {
			result.Replacements = append(result.Replacements, catalog.Replacement{Session: sources[i].Session, Successor: session})
		}
		return result
	}
	cmd := recut{Sources: sources, Targets: []recutTarget{target("n1", 0, 0, 1), target("n2", NewVideo, 1), target("n3", 2, 2)}}
	cmd.Targets[1].Joins = []int{1}
	apply(cmd, false) // the second replay is no longer public
	sources[1].Privacy = catalog.Unlisted
	apply(cmd, true)
	apply(cmd, true) // as when a board has queued it after a lost reply

	got, err := state.Get(ctx, db, func(q state.Querier) (string, error) {
		return state.Value[string](ctx, q, "videos", `SELECT
			group_concat(concat_ws(' ', substr(uuid, 36), privacy, session), ', ' ORDER BY uuid)
			FROM video v LEFT JOIN recording r ON r.video_id = v.id`)
	})
	assert.NoError(t, err)
	if want := "1 3 n1, 3 1 n3, 4 3 n2"; got != want {
		t.Errorf("the videos are %q, want %q", got, want)
	}
}

func TestCorpusOfHistory(t *testing.T) {
	register := func(reg *state.Registry) {
		registerWithRecuts(reg)
		RegisterHistory(reg)
	}
	fsmtest.CorpusOf(t, "testdata/history", *update, register, RegisterHistory, fsmtest.Script{Name: "undo-12", Run: undoScript})
}

// undoScript joins two public replays, and splits them again.
func undoScript(t *testing.T, db *fsmtest.State) {
	const first, second = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
	apply := func(c state.Command) {
		t.Helper()
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	source := func(video, session string) recutSource {
		version, err := state.Get(t.Context(), db, func(q state.Querier) (string, error) { return sourceVersion(t.Context(), q, session) })
		assert.NoError(t, err)
		return recutSource{Video: video, Session: session, Version: version, Privacy: catalog.Public}
	}
	target := func(session string, keeps int, from ...string) recutTarget {
		result := recutTarget{
			Keeps: keeps, NewVideo: second, Placement: talks.Placement{Session: "s1", Manual: true},
			Media: &movedReplay{Trim: setTrim{Session: session, Section: "{}", Duration: 100}, Duration: 100},
		}
		for i, old := range from {
			result.From = append(result.From, i)
			result.Replacements = append(result.Replacements, catalog.Replacement{Session: old, Successor: session})
		}
		return result
	}
	apply(catalogtest.User(1, "alice"))
	apply(catalogtest.Video(1, first, 1))
	apply(catalogtest.Video(2, second, 1))
	apply(catalogtest.SQLCommand{SQL: `INSERT INTO recording SELECT 's' || id, id, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1 FROM video;
		INSERT INTO session SELECT id, 's' || id, 1, 0, 1, 1, 1, uuid, '' FROM video;
		REPLACE INTO counter VALUES ('video', 2)`})

	joined := target("n1", 0, "s1", "s2")
	joined.Joins = []int{1}
	apply(recutV2{
		recut:  recut{Sources: []recutSource{source(first, "s1"), source(second, "s2")}, Targets: []recutTarget{joined}},
		Places: []place{{Session: "s1", Length: 100}, {Session: "s2", Length: 100}},
		Undos:  []targetUndo{{Joined: []catalog.JoinedPlace{{Video: second, Start: 100, End: 200}}}},
	})
	returned := ReturnedVideo{Video: second, ReplayDetails: catalog.ReplayDetails{Privacy: catalog.Public, Language: "fr", Comments: 1}}
	halves := []recutTarget{target("n2", 0, "n1"), target("n3", NewVideo, "n1")}
	split := recutV2{
		recut:  recut{Sources: []recutSource{source(first, "n1")}, Targets: halves},
		Places: []place{{Session: "s1", Length: 200}},
		Undos:  []targetUndo{{}, {Returns: &returned}},
	}
	apply(split)
	apply(split) // as when a board has queued it after a lost reply

	v, err := catalog.New(db, db).VideoOfRecording(t.Context(), "n3")
	assert.NoError(t, err)
	if v.UUID != second || v.Privacy != catalog.Public || v.Language != "fr" {
		t.Errorf("got %+v, want the second video back", v)
	}
}

func TestCopyRestsForStreams(t *testing.T) {
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.start("a", t.TempDir())
	for isOnAir, want := range map[bool]time.Duration{false: time.Second, true: 4 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			n.OnAir = func() bool { return isOnAir }
			c := &copier{Splitter: n.Splitter, restedAt: time.Now()}
			start := time.Now()
			for range 10 {
				time.Sleep(100 * time.Millisecond)
				assert.NoError(t, c.step(t.Context(), 1))
			}
			if got := time.Since(start); got != want {
				t.Errorf("on the air = %v: a second of work took %v, want %v", isOnAir, got, want)
			}
		})
	}
}

func TestEditThatStallsOrCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open := func(path string) *Recuts { return OpenRecuts(path, slog.New(slog.DiscardHandler)) }
		expect := func(q *Recuts, want string) {
			t.Helper()
			results, err := q.observe(t.Context())
			assert.NoError(t, err)
			if len(results) != 1 || results[0].Reason != want {
				t.Errorf("got %+v, want the reason %q", results, want)
			}
		}
		q := open(filepath.Join(t.TempDir(), "edits.json"))
		assert.NoError(t, q.add(order{Stream: "hall"}))
		time.Sleep(stuckTimeout)
		q.advance(1)
		time.Sleep(stuckTimeout)
		expect(q, "")
		time.Sleep(time.Second)
		expect(q, editStuck.Code)
		for range maxAttempts - 1 {
			expect(open(q.path), "")
		}
		expect(open(q.path), editFailed.Code)
	})
}

// refusedRecut is what the merge makes of a board's recut that the server refuses.
type refusedRecut struct{ recut }

func (refusedRecut) Kind() string                      { return "test.recut.refused/1" }
func (c refusedRecut) Apply(tx *state.Tx) (any, error) { return nil, c.Restrict(tx) }

// A board moves media into a replay that has lost German. Its server meanwhile deletes French from that media.
func TestOfflineEditKeepsLanguageDeleted(t *testing.T) {
	ctx := t.Context()
	r := newRoomWith(t, 3, "", func(reg *state.Registry) {
		registerRecuts(reg)
		replaylanguages.Register(reg)
		reg.Add(refusedRecut{})
	})
	n := r.boot("board", t.TempDir(), "aaa", "...aaa")
	languages := replaylanguages.NewStore(r.db, r.db, n.Log)
	assert.NoError(t, languages.Delete(ctx, r.replays[0], r.sessions[0], "de", 0))
	c, err := n.findCut(ctx, r.replays[1])
	assert.NoError(t, err)
	opened, err := n.openCut(ctx, c, n.replicas.Open)
	assert.NoError(t, err)
	last := opened.targets[len(opened.targets)-1]
	o, err := n.newOrder(ctx, opened.moveTo(last))
	assert.NoError(t, err)
	sources, err := n.openSources(ctx, o)
	assert.NoError(t, err)
	edit := &copier{Splitter: n.Splitter, order: o, sources: sources, command: newRecut(o, sources)}
	for i := range o.Targets {
		assert.NoError(t, edit.write(ctx, i, t.TempDir()))
	}

	assert.NoError(t, languages.Delete(ctx, r.replays[1], r.sessions[1], "fr", 0))
	_, err = r.db.Propose(ctx, refusedRecut{edit.command})
	assert.NoError(t, err)
	for i, session := range o.Sessions {
		if !languages.IsDeleted(session, recording.LanguageID("fr")) || languages.IsDeleted(session, recording.LanguageID("de")) {
			t.Errorf("replay %d has media of the second, so it should lack French and keep German", i)
		}
	}
}

// The owner has not seen that the edit would make a video private, so it is a conflict.
func TestRecutIntoVideoThatWasPublishedMeanwhile(t *testing.T) {
	db := fsmtest.New(t, registerWithRecuts)
	for _, c := range []state.Command{
		catalogtest.User(1, "alice"),
		catalogtest.Video(1, "00000000-0000-4000-8000-000000000001", 1),
		catalogtest.Video(2, "00000000-0000-4000-8000-000000000002", 1),
		catalogtest.SQLCommand{SQL: `INSERT INTO recording SELECT 's' || id, id, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1 FROM video;
			UPDATE video SET privacy = 3 WHERE id = 2`},
	} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	version, err := state.Get(t.Context(), db, func(q state.Querier) (string, error) { return sourceVersion(t.Context(), q, "s1") })
	assert.NoError(t, err)
	cmd := recut{
		Sources: []recutSource{
			{Session: "s1", Version: version, Privacy: catalog.Private},
			{Session: "s2", Version: version, Privacy: catalog.Private},
		},
		Targets: []recutTarget{{
			From:         []int{0, 1},
			Joins:        []int{1},
			Media:        &movedReplay{Trim: setTrim{Session: "new", Section: "{}", Duration: 200}, Duration: 200},
			Replacements: []catalog.Replacement{{Session: "s1", Successor: "new"}, {Session: "s2", Successor: "new"}},
		}},
	}
	if _, err := db.Propose(t.Context(), cmd); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
	cmd.Sources[0].Privacy = catalog.Public
	_, err = db.Propose(t.Context(), cmd)
	assert.NoError(t, err)
}

package talks

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record missing corpus files")

func register(reg *state.Registry) {
	catalogtest.Register(reg, catalog.RegisterWithheld)
	Register(reg)
	RegisterRefusals(reg)
}

// registerReleased gives the state of a cluster that still has a node with Shoal 0.4.0.
func registerReleased(reg *state.Registry) {
	catalogtest.Register(reg, catalog.RegisterWithheld)
	registerPrograms(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register,
		fsmtest.Script{Name: "talks-2", Run: latePresses},
		fsmtest.Script{Name: "abstracts-1", Run: saveAbstract},
		fsmtest.Script{Name: "edits-1", Run: saveAbstract},
		fsmtest.Script{Name: "edits-2", Run: applyQueuedEdit},
		fsmtest.Script{Name: "refusals-1", Run: changeDoubts},
		fsmtest.Script{Name: "breaks-1", Run: markBreaks},
	)
}

func saveAbstract(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	h.program[0].Abstract = "Tides.\n\nAnd maps."
	assert.NoError(t, New(db, db).Save(t.Context(), 1, 1, h.program))
	if got := h.get().Talks[0]; got != h.program[0] {
		t.Errorf("stored %+v, want %+v", got, h.program[0])
	}
}

func applyQueuedEdit(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	h.program[0].Title = "Renamed"
	edit := editProgram{Stream: 1, Order: []string{"a", "secret"}, Changed: h.program[:1]}
	queued, err := state.Get(t.Context(), db, func(q state.Querier) (_ state.Command, err error) {
		edit.Base, err = readDigest(t.Context(), q, edit.Stream)
		if err != nil {
			return nil, err
		}
		return edit.Queued(q)
	})
	assert.NoError(t, err)
	h.apply(queued)
	if got := h.get().Talks; !slices.Equal(got, h.program[:2]) {
		t.Errorf("stored %+v, want %+v", got, h.program[:2])
	}
}

func TestSessionsDuringUpgrade(t *testing.T) {
	released := state.NewRegistry()
	registerReleased(released)
	script(t, fsmtest.NewAt(t, register, released.Versions()))
}

// script covers the orders of marks and rollovers that a slow commit can cause.
func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	apply := func(c state.Command) { t.Helper(); _, err := db.Propose(ctx, c); assert.NoError(t, err) }
	start := func(talk string, at Position) error {
		_, err := db.Propose(ctx, startTalk{Stream: 1, Talk: talk, At: at})
		return err
	}
	sql := func(format string, args ...any) {
		t.Helper()
		apply(catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)})
	}
	begin := func(id int, at time.Duration) {
		sql(`UPDATE session SET end_at = 1 WHERE end_at = 0;
			INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error) VALUES (%d, '%[1]d', 1, %d, 0, 1, 1, '', '')`, id, at.Milliseconds())
	}
	rollOver := func(id, segment int) {
		begin(id, 0)
		sql(`INSERT INTO session_continuation (session, previous, previous_bytes, first, first_start, segment) VALUES ('%d', '%d', 0, '1', 0, %d)`, id, id-1, segment)
	}
	check := func(session, want string) {
		t.Helper()
		got, err := state.Get(ctx, db, func(q state.Querier) (string, error) {
			return state.Value[string](ctx, q, "session", `SELECT format('talk=%s replay=%d hidden=%s rewind=%s', m.talk, s.save_replay, t.hidden_from,
				iif(t.rewind_from = `+noRewind+`, 'no', t.rewind_from))`+sessionTables+` WHERE s.uuid = ?`, session)
		})
		if err != nil || got != want {
			t.Errorf("session %s: %q (%v), want %q", session, got, err, want)
		}
	}
	apply(catalogtest.User(1, "alice"))
	apply(catalogtest.Video(1, "00000000-0000-4000-8000-000000000001", 1))
	sql(`INSERT INTO live (video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared) VALUES (1, 'k', x'00', 0, 1, 1, 1, 0, '')`)
	var program []Talk
	for i, id := range []string{"a", "secret", "b"} {
		start := time.Date(2030, 5, 17, 9+i, 0, 0, 0, time.UTC)
		program = append(program, Talk{ID: id, Title: id, Start: start, End: start.Add(time.Hour), DoNotRecord: id == "secret"})
	}
	assert.NoError(t, s.Save(ctx, 1, 0, program))
	assert.NoError(t, start("a", Position{}))
	begin(1, 0)
	check("1", "talk=a replay=1 hidden= rewind=0")
	for i, err := range []error{s.Save(ctx, 1, 0, program), start("b", Position{}), start("gone", Position{Session: "1"})} {
		if !errors.Is(err, errChanged) {
			t.Errorf("outdated change %d: %v", i, err)
		}
	}
	if err := s.Save(ctx, 1, 1, program[1:]); !errors.Is(err, errTalkRunning) {
		t.Errorf("removing the current talk: %v", err)
	}

	assert.NoError(t, start("secret", Position{Session: "1", Current: 10, Next: 11}))
	check("1", "talk=a replay=1 hidden=10 rewind=no")
	assert.NoError(t, start("b", Position{Session: "1", Current: 19, Next: 20}))
	assert.NoError(t, start("b", Position{Session: "1", Current: 22, Next: 23}))
	rollOver(2, 8) // planned before both marks
	check("2", "talk=a replay=1 hidden=10 rewind=21")
	rollOver(3, 12)
	check("3", "talk=secret replay=0 hidden=10 rewind=21")
	if cut, err := s.PendingCut(ctx, "3"); cut == nil || *cut != (Cut{Segment: 21}) {
		t.Errorf("pending cut: %v, %v", cut, err)
	}
	rollOver(4, 21)
	check("4", "talk=b replay=1 hidden= rewind=21")
	begin(5, time.Minute)
	check("5", "talk=b replay=1 hidden= rewind=0")
	begin(6, time.Hour)
	check("6", "talk= replay=1 hidden= rewind=0")
	assert.NoError(t, start("secret", Position{Session: "6", Current: 30, Next: 31}))
	begin(7, time.Hour)
	begin(8, 24*time.Hour)
	check("8", "talk=secret replay=0 hidden=30 rewind=no")

	assert.NoError(t, start("a", Position{Session: "8", Current: 38, Next: 39}))
	rollOver(9, 40)
	assert.NoError(t, start("b", Position{Session: "9", Current: 44, Next: 45})) // quorum is lost before this cut
	assert.NoError(t, errors.Join(s.Hold(ctx, "9"), s.Hold(ctx, "unknown")))
	assert.NoError(t, start("secret", Position{Session: "9", Current: 90, Next: 91}))
	rollOver(10, 60)
	rollOver(11, 90)
	held, err := state.Get(ctx, db, func(q state.Querier) (string, error) {
		return state.Value[string](ctx, q, "held sessions", `SELECT group_concat(session ORDER BY mark) FROM talk_session WHERE held AND session IN withheld_session`)
	})
	if held != "9,10" {
		t.Errorf("held sessions: %s (%v), want 9,10", held, err)
	}
}

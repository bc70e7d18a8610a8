package talks

import (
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

// hall is a stream with the talks "a", "secret" and "b". Its sessions are named by their IDs.
type hall struct {
	*Store
	t       *testing.T
	db      *fsmtest.State
	stream  catalog.Video
	program []Talk
}

func newHall(t *testing.T, db *fsmtest.State) *hall {
	h := &hall{Store: New(db, db), t: t, db: db}
	h.stream = catalog.Video{ID: 1, UUID: "00000000-0000-4000-8000-000000000001"}
	h.apply(catalogtest.User(1, "alice"))
	h.apply(catalogtest.Video(1, h.stream.UUID, 1))
	h.sql(`INSERT INTO live (video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared)
		VALUES (1, 'k', x'00', 0, 1, 1, 1, 0, '')`)
	for i, id := range []string{"a", "secret", "b"} {
		start := time.Date(2030, 5, 17, 9+i, 0, 0, 0, time.UTC)
		h.program = append(h.program, Talk{ID: id, Title: id, Start: start, End: start.Add(time.Hour), DoNotRecord: id == "secret"})
	}
	h.save(h.program)
	return h
}

func (h *hall) apply(c state.Command) {
	h.t.Helper()
	_, err := h.db.Propose(h.t.Context(), c)
	assert.NoError(h.t, err)
}

func (h *hall) sql(format string, args ...any) {
	h.t.Helper()
	h.apply(catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)})
}

func (h *hall) get() Program {
	p, err := h.Get(h.t.Context(), 1)
	assert.NoError(h.t, err)
	return p
}

func (h *hall) save(program []Talk) {
	h.t.Helper()
	assert.NoError(h.t, h.Save(h.t.Context(), 1, h.get().Revision, program))
}

func (h *hall) press(talk Talk, session string, segment uint64) {
	h.t.Helper()
	assert.NoError(h.t, h.Start(h.t.Context(), &h.stream, talk, Position{Session: session, Current: segment, Next: segment}))
}

func (h *hall) end() { h.sql(`UPDATE session SET end_at = 1 WHERE end_at = 0`) }

func (h *hall) begin(id int) {
	h.end()
	h.sql(`INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error)
		VALUES (%d, '%[1]d', 1, 0, 0, 1, 1, '', '')`, id)
}

func (h *hall) rollOver(id, segment int) {
	h.begin(id)
	h.sql(`INSERT INTO session_continuation (session, previous, previous_bytes, first, first_start, segment)
		VALUES ('%d', '%d', 0, '1', 0, %d)`, id, id-1, segment)
}

// check compares a session's talk and the fate of its replay.
func (h *hall) check(session, want string) {
	h.t.Helper()
	got, err := state.Get(h.t.Context(), h.db, func(q state.Querier) (string, error) {
		return state.Value[string](h.t.Context(), q, "session", `SELECT coalesce(m.talk, '') || ' ' || CASE
			WHEN t.hidden_from IS NOT NULL THEN 'hidden' WHEN NOT s.save_replay THEN 'discarded'
			WHEN s.uuid IN withheld_session THEN 'private' ELSE 'published' END`+sessionTables+` WHERE s.uuid = ?`, session)
	})
	if err != nil || got != want {
		h.t.Errorf("session %s: %q (%v), want %q", session, got, err, want)
	}
}

func (h *hall) checkNow(talk string, unrecorded bool) {
	h.t.Helper()
	now := h.get().Now
	if now == nil || now.ID != talk || now.DoNotRecord != unrecorded {
		h.t.Errorf("current talk = %+v, want %s with DoNotRecord = %t", now, talk, unrecorded)
	}
}

func TestLatePresses(t *testing.T) { latePresses(t, fsmtest.New(t, register)) }

// latePresses applies presses to a state that has changed since they were made.
func latePresses(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	a, secret, b := h.program[0], h.program[1], h.program[2]
	h.press(a, "", 1)
	h.begin(1)
	h.press(secret, "1", 10)
	h.save(h.program)
	h.check("1", "a published")
	h.rollOver(2, 10)
	h.check("2", "secret discarded")

	// The cluster has ended the session, whose node went on to the next talk.
	h.end()
	h.press(b, "2", 20)
	h.check("2", "secret private")

	// The talk was marked Do not record meanwhile.
	h.begin(3)
	marked := slices.Clone(h.program)
	marked[0].DoNotRecord = true
	h.save(marked)
	h.press(a, "3", 30)
	h.checkNow("a", true)
	h.rollOver(4, 30)
	h.press(Talk{}, "4", 40)
	h.rollOver(5, 40)
	h.check("4", "a private")

	// An unrecorded talk was started on another node.
	seen := Mark{Segment: 40}
	h.press(secret, "5", 50)
	h.apply(startTalkV2{UUID: h.stream.UUID, Talk: b, Session: "5", Segment: 45, Follows: seen})
	h.checkNow("secret", true)
	h.press(Talk{}, "5", 60)
	h.rollOver(6, 60)

	// The program was removed, and then the stream.
	h.save(nil)
	h.press(secret, "6", 70)
	h.checkNow("secret", true)
	h.apply(startTalkV2{UUID: "00000000-0000-4000-8000-000000000002", Talk: a})
}

// TestBoardCutsAbandonedSession leaves the replay alone, because the board's rollover follows the mark.
func TestBoardCutsAbandonedSession(t *testing.T) {
	h := newHall(t, fsmtest.New(t, register))
	h.press(h.program[0], "", 0)
	h.begin(1)
	h.end()
	assert.NoError(h.t, h.Start(t.Context(), &h.stream, h.program[2], Position{Session: "1", Current: 9, Next: 10, CutsOffline: true}))
	h.check("1", "a published")
}

func TestWithheldAfterMissedCut(t *testing.T) {
	const secret, b, c, d = 1, 2, 3, 4
	for _, tt := range []struct {
		name       string
		talk, next int
		past       time.Duration
		want       bool
	}{
		{name: "ended right after the press", talk: c, next: d, past: 5 * time.Second},
		{name: "ran into the next talk", talk: c, next: d, past: time.Minute, want: true},
		{name: "node is unreachable", talk: c, next: d, past: Unknown, want: true},
		{name: "ended in an unrecorded talk", talk: c, next: secret, want: true},
		{name: "spans an unrecorded talk", talk: c, next: secret, past: time.Second, want: true},
		{name: "unrecorded talk, cut on time", talk: secret, next: b},
		{name: "unrecorded talk, then another", talk: secret, next: b, past: time.Second, want: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHall(t, fsmtest.New(t, register))
			h.save(append(h.program, newTalk(12), newTalk(13)))
			h.program = h.get().Talks
			h.press(h.program[tt.talk], "", 1)
			h.begin(1)
			h.press(h.program[tt.next], "1", 10)
			session, err := h.Session(t.Context(), "1")
			assert.NoError(h.t, err)
			recording := Recording{Length: time.Second, LengthFrom: func(uint64) time.Duration { return tt.past }}
			got, err := h.Withheld(t.Context(), session, recording)
			if got != tt.want || err != nil {
				t.Errorf("Withheld = %t, %v; want %t", got, err, tt.want)
			}
		})
	}
}

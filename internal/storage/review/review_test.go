package review

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record missing corpus files")

func TestCorpus(t *testing.T) {
	own := func(reg *state.Registry) {
		Register(reg)
		catalog.RegisterReviews(reg)
	}
	fsmtest.CorpusOf(t, "testdata", *update, register, own,
		fsmtest.Script{Name: "finish-1", Run: finishOnce},
		fsmtest.Script{Name: "confirm-1", Run: confirmPublication},
		fsmtest.Script{Name: "restore-1", Run: restoreOlderState},
	)
}

func (n *node) expectError(err, want error) {
	n.Helper()
	if !errors.Is(err, want) {
		n.Errorf("got %v, want %v", err, want)
	}
}

func TestFinishOnce(t *testing.T) { finishOnce(t, fsmtest.New(t, register)) }

func finishOnce(t *testing.T, db *fsmtest.State) {
	n := newServer(t, db)
	one := n.give("one")
	n.expect(one, "private 60 marked waits end")
	seen := n.look(one)
	for range 2 {
		assert.NoError(t, n.finish(seen.endingAt(59*time.Minute)))
		n.expect(one, "public 59")
	}
	n.expectError(n.finish(seen.endingAt(0)), catalog.ErrReviewChanged)
	n.expectError(n.finish(seen.keepingPrivate()), catalog.ErrReviewChanged)
	n.expect(one, "public 59")

	// A later tab must not undo a restriction.
	assert.NoError(t, n.update(seen.Video, catalog.VideoChange{Privacy: new(catalog.Private)}))
	n.expectError(n.finish(seen), catalog.ErrReviewChanged)
	n.expect(one, "private 59 marked")
	n.expectError(n.update(seen.Video, catalog.VideoChange{Privacy: new(catalog.Public)}), catalog.ErrRefusedTalk)
}

func TestOnlyTalksWait(t *testing.T) {
	n := newServer(t, fsmtest.New(t, register))
	one, between, two, three := n.give("one"), n.give(""), n.give("two"), n.give("three")
	n.expect(between, "private 60 marked")
	n.expect(three, "public 60")
	seen := n.look(two)

	n.refuse("three", true)
	n.expect(three, "private 60 marked")
	n.expect(two, "private 60 marked waits both")
	n.expectError(n.finish(seen), catalog.ErrReviewChanged)
	n.expectError(n.finish(n.look(three)), catalog.ErrReviewChanged)
	n.expectError(n.finish(n.look(between)), catalog.ErrReviewChanged)

	assert.NoError(t, n.finish(n.look(one).keepingPrivate()))
	n.expect(one, "private 60 marked")

	_, err := n.catalog.DeleteVideo(t.Context(), n.room.UUID)
	assert.NoError(t, err)
	n.expect(between, "private 60 marked")
	n.expect(three, "private 60 marked")
	n.expect(two, "private 60 marked waits both")
	assert.NoError(t, n.finish(n.look(two)))
	n.expect(two, "public 60")
}

func TestReviewReturnsToTheAudience(t *testing.T) {
	n := newServer(t, fsmtest.New(t, register))
	n.refuse("secret", false)
	one, _, two := n.give("one"), n.give(""), n.give("two")
	hashes := []string{"b", "a"}
	assert.NoError(t, n.update(n.video(one).UUID, catalog.VideoChange{Privacy: new(catalog.PasswordProtected), PasswordHashes: &hashes}))
	assert.NoError(t, n.update(n.video(two).UUID, catalog.VideoChange{Privacy: new(catalog.Private)}))
	n.refuse("secret", true)
	n.expect(two, "private 60 marked")
	assert.NoError(t, n.finish(n.look(one)))
	n.expect(one, "password 60")
	if got, err := n.catalog.PasswordHashes(t.Context(), n.video(one).UUID); !slices.Equal(got, hashes) {
		t.Errorf("got the passwords %v (%v), want %v", got, err, hashes)
	}
}

func TestConfirmPublication(t *testing.T) { confirmPublication(t, fsmtest.New(t, register)) }

func confirmPublication(t *testing.T, db *fsmtest.State) {
	n := newServer(t, db)
	one := n.give("one")
	video := n.video(one).UUID
	n.expectError(n.update(video, catalog.VideoChange{Privacy: new(catalog.Unlisted)}), catalog.ErrRefusedTalk)
	assert.NoError(t, n.update(video, catalog.VideoChange{Name: new("Renamed"), Privacy: new(catalog.Private), Reviewed: true}))
	n.expect(one, "private 60 marked waits end")
	assert.NoError(t, n.update(video, catalog.VideoChange{Privacy: new(catalog.Public), Reviewed: true}))
	assert.NoError(t, n.talks.Screen(t.Context(), n.room.ID, db.Now()))
	n.expect(one, "public 60")

	// A refused talk's own recording asks each time.
	n.refuse("one", true)
	for range 2 {
		n.expect(one, "private 60 marked")
		assert.NoError(t, n.update(video, catalog.VideoChange{Privacy: new(catalog.Public), Reviewed: true}))
		n.expect(one, "public 60")
		assert.NoError(t, n.update(video, catalog.VideoChange{Privacy: new(catalog.Private)}))
	}
}

func TestLiftedRefusal(t *testing.T) {
	n := newServer(t, fsmtest.New(t, register))
	one := n.give("one")
	n.refuse("secret", false)
	n.expect(one, "private 60 waits end")
	assert.NoError(t, n.update(n.video(one).UUID, catalog.VideoChange{Privacy: new(catalog.Public)}))
	n.refuse("secret", true)
	n.expect(one, "private 60 marked waits end")
}

func TestUnseenMediaNeedsAnotherReview(t *testing.T) {
	n := newServer(t, fsmtest.New(t, register))
	one := n.give("one")
	assert.NoError(t, n.finish(n.look(one)))
	_, err := n.catalog.CorrectRecording(t.Context(), catalog.Recording{Session: one, Duration: 70 * time.Minute})
	assert.NoError(t, err)
	n.expect(one, "private 70 marked waits end")
}

func TestContinuedStreamKeepsTheMark(t *testing.T) {
	n := newServer(t, fsmtest.New(t, register))
	n.sql(`UPDATE live SET permanent = 0`)
	one := n.give("one")
	_, err := n.catalog.Reopen(t.Context(), n.room.UUID)
	assert.NoError(t, err)
	n.expect(one, "private 60 marked waits end")
}

func TestSplitByCodec(t *testing.T) {
	const part = "00000000-0000-4000-8000-000000000002"
	for _, isRefusedFirst := range []bool{true, false} {
		n := newServer(t, fsmtest.New(t, register))
		n.refuse("secret", isRefusedFirst)
		one := n.give("one")
		reg := state.NewRegistry()
		register(reg)
		split, _, err := reg.Decode(fmt.Appendf(nil, `{"k": "trim.split/1", "c": {"trim": {"session": %q, "section": "{}", "duration": %d},
			"parts": [{"video": %[3]q, "session": %[3]q, "duration": %[2]d, "section": "{\"origin\":\"%[1]s\"}"}]}}`,
			one, 30*time.Minute, part))
		assert.NoError(t, err)
		_, err = n.db.Propose(t.Context(), split)
		assert.NoError(t, err)
		n.refuse("secret", true)
		n.expect(one, "private 30 marked waits end")
		n.expect(part, "private 30 marked waits end")
	}
}

func TestBoardWithoutItsLine(t *testing.T) {
	const waits = "private 60 marked waits end"
	for _, tt := range []struct {
		name      string
		meanwhile func(server *node, recording string)
		want      string
	}{
		{"no conflict", func(*node, string) {}, "public 59"},
		{"new refusal", func(s *node, _ string) { s.refuse("two", true) }, waits},
		{"own refusal", func(s *node, _ string) { s.refuse("one", true) }, "private 60 marked"},
		{"restricted room", func(s *node, _ string) {
			assert.NoError(s, s.update(s.room.UUID, catalog.VideoChange{Privacy: new(catalog.Internal)}))
		}, waits},
		{"kept private", func(s *node, one string) { assert.NoError(s, s.finish(s.look(one).keepingPrivate())) }, "private 60 marked"},
		{"published whole", func(s *node, one string) { assert.NoError(s, s.finish(s.look(one))) }, waits},
		{"published shorter", func(s *node, one string) {
			assert.NoError(s, s.finish(s.look(one).endingAt(58*time.Minute)))
		}, "public 58"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := newServer(t, fsmtest.New(t, register))
			one := server.give("one")
			board, reconnect := server.cutOffBoard()
			assert.NoError(t, board.finish(board.look(one).endingAt(59*time.Minute)))
			board.expect(one, "public 59")
			tt.meanwhile(server, one)
			reconnect()
			server.expect(one, tt.want)
		})
	}
}

func TestTalkRecordedWithoutTheLine(t *testing.T) {
	for want, isRefusedMeanwhile := range map[string]bool{"public 59": false, "private 60 marked waits end": true} {
		server := newServer(t, fsmtest.New(t, register))
		board, reconnect := server.cutOffBoard()
		one := board.give("one")
		board.expect(one, "private 60 marked waits end")
		assert.NoError(t, board.finish(board.look(one).endingAt(59*time.Minute)))
		if isRefusedMeanwhile {
			server.refuse("three", true)
		}
		reconnect()
		server.expect(one, want)
	}
}

func TestLineFailsDuringTheTalk(t *testing.T) {
	server := newServer(t, fsmtest.New(t, register))
	one := server.begin("one")
	board, reconnect := server.cutOffBoard()
	board.end(one, "one")
	assert.NoError(t, board.finish(board.look(one).endingAt(59*time.Minute)))

	// The server makes a replay of its own from what it has.
	partial := &catalog.Recording{Duration: 10 * time.Minute, Bytes: 1}
	_, err := server.catalog.EndSession(t.Context(),
		catalog.EndSession{UUID: one, At: day.Add(partial.Duration), UnreachableNode: "board", Recording: partial})
	assert.NoError(t, err)
	assert.NoError(t, server.talks.Screen(t.Context(), server.room.ID, server.db.Now()))
	server.expect(one, "private 10 marked waits end")
	reconnect()
	server.expect(one, "public 59")
}

func TestRestore(t *testing.T) { restoreOlderState(t, fsmtest.New(t, register)) }

func restoreOlderState(t *testing.T, db *fsmtest.State) {
	n := newServer(t, db)
	n.refuse("secret", false)
	one, _, two := n.give("one"), n.give(""), n.give("two")
	n.refuse("secret", true)
	assert.NoError(t, n.finish(n.look(two).keepingPrivate()))
	kinds := slices.Concat(withdrawals.Registry{n.talks.SuspicionWithdrawals()}, withdrawals.OfCatalog(db, db))
	var list bytes.Buffer
	assert.NoError(t, db.Read(t.Context(), func(q state.Querier) error { return kinds.Write(t.Context(), &list, q, nil) }))
	lines := withdrawals.Lines{}
	for line := range bytes.Lines(list.Bytes()) {
		var head struct{ Kind string }
		assert.NoError(t, json.Unmarshal(line, &head))
		lines[head.Kind] = append(lines[head.Kind], line)
	}

	n.sql(`DELETE FROM replay_review; DELETE FROM withheld_audience; UPDATE video SET privacy = 1 WHERE name IN ('one', 'two')`)
	assert.NoError(t, kinds.Apply(t.Context(), db, lines, slog.New(slog.DiscardHandler)))
	n.expect(one, "private 60 marked waits end")
	n.expect(two, "private 60 marked")
}

func TestDataOfEarlierRelease(t *testing.T) {
	released := state.NewRegistry()
	registerReleased(released)
	n := newServer(t, fsmtest.NewAt(t, register, released.Versions()))
	n.refuse("secret", false)
	held, late := n.give("one"), n.give("secret")
	edited, own, published, other := n.give("two"), n.give("two"), n.give("two"), n.give("three")
	assert.NoError(t, n.talks.Hold(t.Context(), held))
	n.refuse("secret", true)
	n.sql(`INSERT INTO replay_part VALUES ('%s', '%[1]s', '{"unrecorded":["secret"]}'), ('%s', '%[2]s', '{"talk":"secret"}'),
			('%s', '%[3]s', '{"unrecorded":["secret"]}');
		UPDATE video SET privacy = 3 WHERE id IN (SELECT video_id FROM recording WHERE session IN ('%[1]s', '%[2]s', '%[4]s'))`,
		edited, own, published, other)

	shared := fsm.Raise{Package: state.SharedSchema, Version: int(state.StepScreening)}
	_, err := n.db.Propose(t.Context(), fsm.Upgrade{Commands: state.CommandSet080, Schemas: []fsm.Raise{shared}})
	assert.NoError(t, err)
	for _, recording := range []string{held, late, edited, own} {
		n.expect(recording, "private 60 marked")
	}
	n.expect(published, "public 60")
	n.expect(other, "private 60")

	assert.NoError(t, n.talks.Hold(t.Context(), other))
	n.expect(other, "private 60 marked")
}

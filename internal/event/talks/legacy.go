package talks

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Shoal 0.4.0 writes even the talks that must not be recorded to disk, and then hides them. Later
// releases never write them. This file has the code that is still needed to serve recordings from
// 0.4.0, to replay its Raft log, and to run beside it during a rolling upgrade.

// startTalk is the older form of startTalkV2. It stores a mark, which records that a talk starts at a
// segment. It is used while some node of the cluster may still write unrecorded talks to disk.
type startTalk struct {
	Stream int64    `json:"stream"`
	Talk   string   `json:"talk"`
	At     Position `json:"at"`
}

func (startTalk) Kind() string { return "talks.talk.start/1" }

func (c startTalk) Apply(tx *state.Tx) (any, error) {
	p, err := loadProgram(tx, c.Stream)
	if err != nil {
		return nil, err
	}
	var talk, current Talk
	if i := p.index(c.Talk); i >= 0 {
		talk = p.Talks[i]
	}
	if p.Now != nil {
		current = *p.Now
	}
	live, err := isLive(tx, c.Stream)
	switch {
	case err != nil:
		return nil, err
	// The talk has left the program, or the stream has gone live since the command was made.
	case talk.ID != c.Talk, live && c.At.Session == "":
		return nil, errChanged
	case talk.ID == current.ID && talk.DoNotRecord == current.DoNotRecord: // a repeated press
		return nil, nil
	}
	mark := Mark{
		Segment:    c.At.markSegment(talk.DoNotRecord, current.DoNotRecord),
		Talk:       talk.ID,
		Unrecorded: talk.DoNotRecord,
	}
	err = addMark(tx, c.Stream, mark, talk.Title)
	if err == nil {
		err = hideUnrecorded(tx, c.Stream, c.At.Session)
	}
	if err != nil {
		return nil, err
	}
	return nil, limitRewind(tx, c.Stream, c.At.Session)
}

// hideUnrecorded hides a recording from its first unrecorded talk on, whether or not a rollover
// follows. It does nothing once no node writes such talks.
func hideUnrecorded(tx *state.Tx, stream int64, session string) error {
	upgraded, err := state.HasTable(context.Background(), tx, lateMarksTable)
	if err != nil {
		return err
	}
	if upgraded {
		return nil
	}
	// For each affected session t, hidden_from becomes the segment of the first unrecorded mark after
	// the session's own (t.mark), unless it is already lower. t.saves means that the stream saves
	// replays.
	_, err = tx.Exec(`UPDATE talk_session AS t SET
		hidden_from = (SELECT min(segment) FROM (SELECT t.hidden_from AS segment UNION ALL
			SELECT segment FROM talk_mark WHERE video_id = ?1 AND number > t.mark AND unrecorded AND t.saves))
		WHERE `+affectedSessions, stream, session)
	return err
}

// HiddenFrom returns the first segment of a session's recording that must not be served, or nil.
func HiddenFrom(ctx context.Context, q state.Querier, session string) (*uint64, error) {
	migrated, err := state.HasTable(ctx, q, "talk_session")
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	return state.Value[*uint64](ctx, q, "hidden segments", `SELECT (SELECT hidden_from FROM talk_session WHERE session = ?)`, session)
}

// HiddenFrom calls the function HiddenFrom with the current state.
func (s *Store) HiddenFrom(ctx context.Context, session string) (*uint64, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*uint64, error) { return HiddenFrom(ctx, q, session) })
}

// Hold records that a session may contain an unrecorded talk that has no mark. Its replay is made or
// created private, and CheckMove keeps its media out of other replays. An unknown session is ignored.
func (s *Store) Hold(ctx context.Context, session string) error {
	_, err := s.proposer.Propose(ctx, holdSession{session})
	return err
}

type holdSession struct {
	Session string `json:"session"`
}

func (holdSession) Kind() string { return "talks.session.hold/1" }

func (c holdSession) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("talk_session"); err != nil {
		return nil, err
	}
	if err := catalog.WithdrawReplayTx(tx, c.Session); err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	_, err := tx.Exec(`UPDATE talk_session SET held = 1 WHERE session = ?`, c.Session)
	return nil, err
}

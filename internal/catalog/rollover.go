package catalog

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// rolloverTables is schema version 12. A long broadcast "rolls over": its recording so far becomes
// a replay, and a new session continues it. The broadcast is thus a chain of sessions, each with
// its own replay. Every session except the first has a row in session_continuation.
//
// Only a broadcast's first session is announced to followers with an ActivityPub post. When a
// stream is deleted or stops being public, the triggers below record those sessions so that their
// posts can be deleted. The triggers of deletedActorTables are not enough, because they record only
// the last 20 sessions, which may all be continuations.
const rolloverTables = `
CREATE TABLE session_continuation (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE,
	previous TEXT NOT NULL UNIQUE,
	previous_bytes INTEGER NOT NULL,
	first TEXT NOT NULL,
	first_start INTEGER NOT NULL,
	segment INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX session_continuation_first ON session_continuation (first);
CREATE TRIGGER continued_broadcast_hidden BEFORE UPDATE OF privacy ON video ` +
	`WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + withdrawFirstSessions + `
CREATE TRIGGER continued_broadcast_gone BEFORE DELETE ON video WHEN OLD.privacy = 1` + withdrawFirstSessions

// withdrawFirstSessions is a trigger body. It records the first sessions of the stream's last 20
// broadcasts in withdrawn_broadcast, so that their posts can be deleted. Its triggers fire for a
// stream that was public (privacy 1).
const withdrawFirstSessions = ` BEGIN
	INSERT INTO withdrawn_broadcast SELECT OLD.uuid, uuid FROM session
		WHERE video_id = OLD.id AND uuid NOT IN (SELECT session FROM session_continuation)
		ORDER BY start_at DESC, id DESC LIMIT 20 ON CONFLICT DO NOTHING;
END;
`

// Continuation links a session that was started by a rollover to the previous session.
type Continuation struct {
	Previous      string    // UUID of the previous session
	PreviousBytes int64     // size of the previous session's recording
	First         string    // UUID of the broadcast's first session
	FirstStart    time.Time // start of the broadcast
	Segment       uint64    // media sequence number at which the session's recording starts
}

// Continuation returns a session's link to the previous session, or the zero value for a
// broadcast's first session.
func (c *Catalog) Continuation(ctx context.Context, session string) (Continuation, error) {
	return readCached(ctx, c, c.continuations, session, func(q state.Querier) (Continuation, error) {
		return continuationOf(ctx, q, session)
	})
}

func continuationOf(ctx context.Context, q state.Querier, session string) (Continuation, error) {
	migrated, err := hasContinuations(ctx, q)
	if err != nil {
		return Continuation{}, err
	}
	if !migrated {
		return Continuation{}, nil
	}
	scan := func(s scanner) (link Continuation, err error) {
		var start int64
		err = s.Scan(&link.Previous, &link.PreviousBytes, &link.First, &start, &link.Segment)
		link.FirstStart = state.Time(start)
		return link, err
	}
	link, err := queryOne(ctx, q, "previous session", scan,
		`SELECT previous, previous_bytes, first, first_start, segment FROM session_continuation WHERE session = ?`, session)
	if isNotFound(err) {
		return Continuation{}, nil
	}
	return link, err
}

func hasContinuations(ctx context.Context, q state.Querier) (bool, error) {
	return state.HasTable(ctx, q, "session_continuation")
}

// CanRollOver reports whether every node of the cluster supports RollOver.
func (c *Catalog) CanRollOver(ctx context.Context) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return hasContinuations(ctx, q) })
}

// Rollover describes the end of one session and the start of the next within a broadcast.
type Rollover struct {
	Session, Next string // UUIDs of the session that ends and the session that starts
	Segment       uint64 // first media sequence number of the next session
	At            time.Time
	Recording     Recording   // recording of the session that ends
	Fault         ReplayFault // why a part of the recording is missing
	Error         string      // explains Fault to the stream's owner
	ReplayName    string      // as in EndSession
	NoReplay      bool        // save no replay of the next session, whatever the stream's setting
}

// rollOver is the Raft command behind RollOver. It ends a session and begins the next session,
// without changing the stream's state.
type rollOver struct {
	End      endSession `json:"end"`
	Next     string     `json:"next"`
	Segment  uint64     `json:"segment"`
	NoReplay bool       `json:"noReplay,omitempty"`
}

func (rollOver) Kind() string { return "catalog.session.rollover/1" }

// RollOver turns a running session's recording into a replay and opens the next session in one
// step. The stream stays live and is not announced again. It returns the replay, or nil if the
// session saves none. Repeating the call has no further effect. The error is ErrNotFound,
// ErrLiveEnded if the session ended without a rollover, or state.ErrNotYet.
func (c *Catalog) RollOver(ctx context.Context, r Rollover) (*Video, error) {
	var check checker
	r.Next = check.uuid(r.Next)
	if err := check.err(); err != nil {
		return nil, err
	}
	ok, err := c.CanRollOver(ctx)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, state.ErrNotYet
	}
	end := endSession{
		UUID: r.Session, At: r.At.UnixMilli(), Error: truncateUTF16(singleLine(r.Error), maxLongText), ReplayUUID: newUUID(),
		ReplayName: truncateUTF16(singleLine(r.ReplayName), maxVideoName),
		Recording:  new(r.Recording.data()),
	}
	cmd := rollOver{End: end, Next: r.Next, Segment: r.Segment, NoReplay: r.NoReplay}
	return c.proposeEnd(ctx, rollOverV2{rollOver: cmd, Fault: r.Fault}, cmd)
}

func (r rollOver) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, r.End.UUID)
	if err != nil {
		return nil, err
	}
	// If the session has already ended, succeed only if this command is a repeat.
	if !s.End.IsZero() {
		link, err := continuationOf(ctx, tx, r.Next)
		if err != nil {
			return nil, err
		}
		if link.Previous != s.UUID {
			return nil, ErrLiveEnded
		}
		return r.End.loadReplay(tx, s.Replay)
	}
	v, err := liveByUUID(tx, s.Video)
	if err != nil {
		return nil, err
	}
	replay := ""
	if s.SaveReplay {
		replay = r.End.ReplayUUID
	}
	// The end time is at least 1, because 0 marks an open session.
	if _, err := tx.Exec(`UPDATE session SET end_at = ?, replay = ?, error = CASE WHEN ?3 <> '' THEN ?3 ELSE error END WHERE id = ?4`,
		max(r.End.At, 1), replay, r.End.Error, s.ID); err != nil {
		return nil, err
	}
	if replay != "" {
		if err := r.End.createReplay(tx, v, s); err != nil {
			return nil, err
		}
	}
	if err := r.beginNextSession(tx, &v, &s); err != nil {
		return nil, err
	}
	return r.End.loadReplay(tx, replay)
}

// beginNextSession opens the next session after a rollover. The owner's quota is checked again.
func (r rollOver) beginNextSession(tx *state.Tx, v *Video, previous *Session) error {
	saveReplay, reason := v.Live.SaveReplay && !r.NoReplay, ""
	if saveReplay {
		full, err := quotaExhausted(tx, v.Channel.Account.UserID)
		if err != nil {
			return err
		}
		if full {
			saveReplay, reason = false, storedQuotaError
		}
	}
	link, err := continuationOf(context.Background(), tx, previous.UUID)
	if err != nil {
		return err
	}
	// The previous session has no link if it is the broadcast's first.
	if link.First == "" {
		link.First, link.FirstStart = previous.UUID, previous.Start
	}
	id, err := tx.NextID("session")
	if err != nil {
		return err
	}
	// Sessions are ordered by start, so a clock that was set back must not reorder them.
	if _, err := tx.Exec(`INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error)
		SELECT ?, ?, video_id, max(start_at, ?), 0, ?, replay_privacy, '', ? FROM session WHERE id = ?`,
		id, r.Next, r.End.At, saveReplay, reason, previous.ID); err != nil {
		return fmt.Errorf("open next session: %w", err)
	}
	_, err = tx.Exec(`INSERT INTO session_continuation
		(session, previous, previous_bytes, first, first_start, segment) VALUES (?, ?, ?, ?, ?, ?)`,
		r.Next, previous.UUID, r.End.Recording.Bytes, link.First, state.Millis(link.FirstStart), int64(r.Segment))
	return err
}

// RolledSessions lists a stream's sessions that ended in a rollover and still have their replay,
// oldest first. It omits the sessions of broadcasts shorter than minLength. The now argument is the
// current time, which is used to measure the length of a running broadcast.
func (c *Catalog) RolledSessions(ctx context.Context, stream string, minLength time.Duration, now time.Time) ([]Session, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]Session, error) {
		migrated, err := hasContinuations(ctx, q)
		if err != nil {
			return nil, err
		}
		if !migrated {
			return nil, nil
		}
		// In the query, k is the rollover that ended session s. The subquery finds the broadcasts, by
		// their first session, that have a session e ending at least minLength after their start.
		return list(ctx, q, "rolled-over sessions", scanSession, `SELECT `+sessionColumns+sessionTables+`
			JOIN session_continuation k ON k.previous = s.uuid
			WHERE v.uuid = ?1 AND s.replay <> '' AND k.first IN (
				SELECT l.first FROM session e JOIN session_continuation l ON l.session = e.uuid
				WHERE e.video_id = (SELECT id FROM video WHERE uuid = ?1)
					AND CASE e.end_at WHEN 0 THEN ?2 ELSE e.end_at END - l.first_start >= ?3)
			ORDER BY s.id`, stream, now.UnixMilli(), minLength.Milliseconds())
	})
}

// MaxReplayBytes returns the size at which a recording rolls over early, or 0 if there is no such
// limit. The size is a quarter of the storage limit, so that deleting the oldest replay to free
// space never removes most of the stored media. A MaxBytes of Unlimited is negative, and gives 0.
func (l ReplayLimits) MaxReplayBytes() int64 { return max(l.MaxBytes/4, 0) }

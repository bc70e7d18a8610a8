package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// A broadcast is abandoned if the cluster ends it because its ingest node has long been
// unreachable. That node may only have lost its uplink, and still be serving a hall. Until it
// returns, the catalog therefore keeps what the end has removed from the stream.
const abandonedTable = `
CREATE TABLE abandoned_session (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE,
	node TEXT NOT NULL, -- the unreachable node
	stream TEXT NOT NULL -- a savedStream as JSON
) STRICT, WITHOUT ROWID;`

// RegisterAbandoned adds the table and the command for EndSession.UnreachableNode. RegisterEvents
// must be called first.
func RegisterAbandoned(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "abandoned", Steps: []string{abandonedTable}})
	reg.AddSince(state.CommandSet040, abandonSession{})
}

// savedStream holds what a one-time stream loses when it becomes a replay.
type savedStream struct {
	Access    int64    `json:"access"` // Video.Access just after the end
	Privacy   Privacy  `json:"privacy"`
	Passwords []string `json:"passwords"`
	Key       string   `json:"key"`
	// These are JSON arrays of the rows of live, live_event and stream_config.
	Live     string `json:"live"`
	Event    string `json:"event"`
	Settings string `json:"settings"`
}

// abandonSession is like endSessionV2, and prepares for ResumeAbandoned.
type abandonSession struct {
	endSessionV2
	Node string `json:"node"`
}

func (abandonSession) Kind() string { return "catalog.session.abandon/1" }

func (a abandonSession) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("abandoned_session"); err != nil {
		return nil, err
	}
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, a.UUID)
	if err != nil {
		return nil, err
	}
	// The session has already ended, so there is no stream left to save.
	if !s.End.IsZero() {
		return a.loadReplay(tx, s.Replay)
	}
	saved, err := saveStream(tx, s.Video)
	if err != nil {
		return nil, err
	}
	replay, err := a.endSessionV2.Apply(tx)
	if err != nil {
		return nil, err
	}
	// Video.Access is a counter that increases whenever the privacy or the passwords change. Read it
	// after the end, which may have raised it, so that resume detects only a user's later changes.
	if saved.Access, err = state.Value[int64](ctx, tx, "access version", `SELECT access FROM video WHERE uuid = ?`, s.Video); err != nil {
		return nil, err
	}
	text, err := json.Marshal(saved)
	if err == nil {
		_, err = tx.Exec(`INSERT INTO abandoned_session VALUES (?, ?, ?)`, a.UUID, a.Node, string(text))
	}
	return replay, err
}

// savedStreamSQL is the result column and the FROM clause that select a savedStream as JSON. In it,
// v is the video and l its live settings. Prefixing an empty string turns a JSON array into text,
// so that it is stored as a string field. The SQL is part of a schema step, so it must not change
// once released.
const savedStreamSQL = `json_object('privacy', v.privacy, 'key', l.key,
	'passwords', json(nullif((SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = v.id), '[]')),
	'live', '' || json_array(json_array(l.replay_privacy, l.latency, l.takeover)),
	'event', '' || (SELECT json_group_array(json_array(rehearsal, absence)) FROM live_event WHERE video_id = v.id),
	'settings', '' || (SELECT json_group_array(json_array(c.name, c.value, c.admin, c.node) ORDER BY c.name) ` +
	`FROM stream_config c WHERE c.video_id = v.id))
	FROM video v JOIN live l ON l.video_id = v.id`

// saveStream reads what a one-time stream is about to lose. It returns the zero value for a
// permanent stream, which keeps its key and settings.
func saveStream(tx *state.Tx, video string) (s savedStream, err error) {
	v, err := liveByUUID(tx, video)
	if err != nil {
		return s, err
	}
	if v.Live.Permanent {
		return s, nil
	}
	text, err := state.Value[string](context.Background(), tx, "the stream", `SELECT `+savedStreamSQL+` WHERE v.id = ?`, v.ID)
	if err == nil {
		err = json.Unmarshal([]byte(text), &s)
	}
	return s, err
}

// HasAbandoned reports whether the cluster has ended broadcasts of a node while it was unreachable.
func (c *Catalog) HasAbandoned(ctx context.Context, node string) (bool, error) {
	return state.Get(ctx, state.TableReader(c.reader, "abandoned_session"), func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "abandoned broadcasts", `SELECT ? IN (SELECT node FROM abandoned_session)`, node)
	})
}

// IsAbandoned reports whether the cluster has ended a session without its ingest node, and that node
// has not returned yet.
func (c *Catalog) IsAbandoned(ctx context.Context, session string) (bool, error) {
	return state.Get(ctx, state.TableReader(c.reader, "abandoned_session"), func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "abandoned broadcast", `SELECT ? IN (SELECT session FROM abandoned_session)`, session)
	})
}

// ResumeAbandoned is a step of a Raft command, for a node that has returned. If one of its abandoned
// broadcasts is still running there, the stream is made ready to continue with the same link and
// key. The others are forgotten. It returns the broadcasts whose streams can continue.
func ResumeAbandoned(tx *state.Tx, node string, running []string) (resumed []string, err error) {
	// Each row holds a session's UUID and its savedStream as JSON.
	rows, err := list(context.Background(), tx, "abandoned broadcasts", func(r scanner) (row [2]string, err error) {
		err = r.Scan(&row[0], &row[1])
		return row, err
	}, `SELECT session, stream FROM abandoned_session WHERE node = ? ORDER BY session`, node)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		session, saved := row[0], savedStream{}
		if !slices.Contains(running, session) {
			continue
		}
		if err := json.Unmarshal([]byte(row[1]), &saved); err != nil {
			return nil, err
		}
		if ok, err := saved.resume(tx, session); err != nil {
			return nil, err
		} else if ok {
			resumed = append(resumed, session)
		}
	}
	_, err = tx.Exec(`DELETE FROM abandoned_session WHERE node = ?`, node)
	return resumed, err
}

// resume makes the stream of an abandoned session wait for its encoder again, and reports whether
// it did. It does nothing if the video's audience has changed or another broadcast has followed.
func (saved savedStream) resume(tx *state.Tx, session string) (bool, error) {
	ctx := context.Background()
	// Find the stream's latest session. If it is not the abandoned one, another broadcast has followed.
	s, err := sessionBy(ctx, tx, `s.video_id = (SELECT video_id FROM session WHERE uuid = ?) ORDER BY s.id DESC LIMIT 1`, session)
	if err != nil {
		return false, err
	}
	if s.UUID != session {
		return false, nil
	}
	v, err := videoByUUID(ctx, tx, s.Video)
	if err != nil {
		return false, err
	}
	// A user has changed the privacy or the passwords since the end.
	if v.Access != saved.Access {
		return false, nil
	}
	// Without live settings, the video is a one-time stream that has become its replay.
	if v.Live == nil {
		taken, err := keyTaken(tx, saved.Key, 0) // 0 exempts no stream from the check
		if err != nil {
			return false, err
		}
		if taken {
			return false, nil
		}
		if err := detachReplay(tx, v, s); err != nil {
			return false, err
		}
		if err := saved.restore(tx, &v); err != nil {
			return false, err
		}
	}
	v.State, v.Updated = WaitingForLive, tx.Now()
	if err := writeVideo(tx, &v); err != nil {
		return false, err
	}
	// The broadcast is still running, so the stream must not wait for Go live (see Event.Released).
	_, err = tx.Exec(`UPDATE live_event SET released = 1 WHERE video_id = ?`, v.ID)
	return true, err
}

// breakOfSession holds the FROM and WHERE clauses that find the break setting of a session.
const breakOfSession = ` FROM stream_config WHERE name = 'break' AND value->>'session' = ?`

// RehearseAfterBreak is a step of a Raft command that continues a stream after the given session. A
// break ends with its broadcast, so a stream that was on one continues in rehearsal. That means
// that its media stays private until the owner presses Go live (released = 0). Nothing changes if
// the session had no break.
func RehearseAfterBreak(tx *state.Tx, session string) error {
	_, err := tx.Exec(`INSERT INTO live_event (video_id, rehearsal, released, absence)
		SELECT video_id, 1, 0, 0`+breakOfSession+`
		ON CONFLICT DO UPDATE SET rehearsal = 1, released = 0`, session)
	return err
}

// detachReplay moves the recording and captions of a one-time stream's replay to a new video.
func detachReplay(tx *state.Tx, v Video, s Session) error {
	streamID := v.ID
	passwords, err := replayPasswords(tx, &v, streamID)
	if err != nil {
		return err
	}
	// The replay's UUID is a hash of the session's, so that every node derives the same one. It is
	// marked as version 4, because media is served only for such UUIDs.
	replayUUID := uuid.NewHash(sha256.New(), uuid.Nil, []byte(s.UUID), 4).String()
	// From here on, v is the new video. It starts without an ID, alias, views or thumbnail.
	v.ID, v.UUID, v.Alias, v.Views, v.Access, v.Poster = 0, replayUUID, "", 0, 0, 0
	v.Name, v.Created = datedName(v.Name, s.Start), tx.Now()
	if err := writeVideo(tx, &v); err != nil {
		return err
	}
	if err := writeTags(tx, &v); err != nil {
		return err
	}
	if err := writePasswords(tx, v.ID, passwords); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE recording SET video_id = ? WHERE video_id = ?`, v.ID, streamID); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE caption SET video_id = ? WHERE video_id = ?`, v.ID, streamID); err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE session SET replay = ? WHERE id = ?`, v.UUID, s.ID)
	return err
}

// restore turns a replay back into its stream. The caller writes v.
func (saved savedStream) restore(tx *state.Tx, v *Video) error {
	// Raising the access version invalidates the media tokens that were issued for the replay.
	if v.Privacy != saved.Privacy {
		v.Access++
	}
	v.IsLive, v.Duration, v.Privacy = true, 0, saved.Privacy
	// The stream is one-time (permanent = 0) and saves its replay (save_replay = 1). In each query,
	// value->>N is column N of a row that savedStreamSQL has encoded.
	if _, err := tx.Exec(`INSERT INTO live (video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared)
		SELECT ?, ?, ?, 0, 1, value->>0, value->>1, value->>2, '' FROM json_each(?)`,
		v.ID, saved.Key, keyHash(saved.Key), saved.Live); err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO live_event (video_id, rehearsal, released, absence)
		SELECT ?, value->>0, 1, value->>1 FROM json_each(?)`, v.ID, saved.Event); err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO stream_config (video_id, name, value, admin, node)
		SELECT ?, value->>0, value->>1, value->>2, value->>3 FROM json_each(?)`, v.ID, saved.Settings); err != nil {
		return err
	}
	return writePasswords(tx, v.ID, saved.Passwords)
}

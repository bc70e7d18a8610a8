package eventname

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/narrow"
)

// Register adds the table and the command. talks.RegisterDetails and talks.RegisterParts must be called first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "event_names", Steps: []string{tables}})
	reg.AddSince(state.CommandSet070, setName{})
}

const (
	table = "event_name"
	// nameLifetime is how long a room keeps its event's name after the last talk of its program starts.
	// It equals collections.EventGap, but is part of a command, so it must never change.
	nameLifetime = 48 * time.Hour
)

// tables stores the event's name for each room and each talk's replay. A trigger copies the room's name
// to a replay as that is created, unless the talk is planned after the column until. It compares only
// planned times, so a wrong clock changes nothing.
const tables = `
CREATE TABLE event_name (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE, -- a room or a talk's replay
	name TEXT NOT NULL,
	until TEXT NOT NULL DEFAULT '' -- a room's talks that are planned later belong to another event; RFC 3339 in UTC
) STRICT;

-- A replay that was cut on the timeline has its room and its talk from its placement, and any other from its session.
CREATE TRIGGER event_name_copied AFTER INSERT ON talk_replay BEGIN
	INSERT OR IGNORE INTO event_name (video_id, name) SELECT NEW.video_id, n.name
		FROM (
			SELECT 0 AS rank, s.video_id AS room, p.placement ->> 'talk' AS talk
				FROM recording r CROSS JOIN replay_part p ON p.recording = r.session CROSS JOIN session s ON s.uuid = p.session
				WHERE r.video_id = NEW.video_id
			UNION ALL SELECT 1, s.video_id, m.talk FROM session s
				LEFT JOIN talk_session t ON t.session = s.uuid LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
				WHERE s.replay = (SELECT uuid FROM video WHERE id = NEW.video_id) AND s.replay <> ''
			ORDER BY rank LIMIT 1) origin
		CROSS JOIN event_name n ON n.video_id = origin.room
		WHERE NOT EXISTS (SELECT 1 FROM talk_program p CROSS JOIN json_each(p.talks) e
			WHERE p.video_id = origin.room AND e.value ->> 'id' = origin.talk AND e.value ->> 'start' > n.until);
END;

-- No command would reach the name of a video that is neither a talk nor a room.
CREATE TRIGGER event_name_dropped AFTER DELETE ON talk_replay BEGIN
	DELETE FROM event_name WHERE video_id = OLD.video_id AND video_id NOT IN (SELECT video_id FROM talk_program);
END;`

// namedVideo is a room or a talk's replay.
type namedVideo struct {
	UUID string `json:"uuid"`
	Old  string `json:"old,omitempty"` // the name that the proposer has read
}

// setName gives rooms and replays the name of their event, or removes it if Name is empty. The
// command may have waited in the offline queue of a node without quorum, so it ignores a video that
// has been deleted meanwhile.
type setName struct {
	Name   string       `json:"name"`
	Videos []namedVideo `json:"videos"`
	// ForProgram extends a room's name to all talks that are in its program now.
	ForProgram bool `json:"forProgram,omitempty"`
}

func (setName) Kind() string { return "eventname.set/1" }

func (c setName) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(table); err != nil {
		return nil, err
	}
	for _, v := range c.Videos {
		if err := c.applyTo(tx, v); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// applyTo stores the name for one video. If someone else has set another name since v.Old was read,
// that name stays, but loses the words that this command removes from v.Old.
func (c setName) applyTo(tx *state.Tx, v namedVideo) error {
	current, err := state.One(context.Background(), tx, "name of an event", nil, state.ScanColumn[string],
		`SELECT name FROM event_name WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, v.UUID)
	if err != nil {
		return err
	}
	name := c.Name
	if current != v.Old && current != c.Name {
		name = c.editOf(v).Withdraw(current)
	}
	if name == "" {
		_, err = tx.Exec(`DELETE FROM event_name WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, v.UUID)
		return err
	}
	until, err := endOfName(tx, v.UUID)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO event_name (video_id, name, until) SELECT id, ?2, ?3 FROM video WHERE uuid = ?1
		ON CONFLICT DO UPDATE SET name = excluded.name, until = iif(?4, excluded.until, until)`, v.UUID, name, until, c.ForProgram)
	return err
}

// endOfName returns the column until for a room's present program, or "" for a video without one.
func endOfName(tx *state.Tx, video string) (string, error) {
	last, err := state.Value[string](context.Background(), tx, "last talk", `SELECT coalesce(max(e.value ->> 'start'), '')
		FROM talk_program p CROSS JOIN json_each(p.talks) e WHERE p.video_id = (SELECT id FROM video WHERE uuid = ?)`, video)
	if err != nil {
		return "", err
	}
	if last == "" {
		return "", nil
	}
	return parseTime(last).Add(nameLifetime).Format(time.RFC3339Nano), nil
}

// parseTime returns the zero time for an empty text.
func parseTime(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t.UTC()
}

func (c setName) editOf(v namedVideo) narrow.TextEdit {
	return narrow.TextEdit{Old: v.Old, New: c.Name, IsTitle: true}
}

// Declare lets the command wait in the offline queue. With an effect.Target, the queued command would
// be refused after a concurrent change. It names none, because applyTo resolves such conflicts
// itself.
func (c *setName) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Channel, Withdraws: effect.Sometimes, Offline: &effect.Offline{Find: c.findWithdrawal}}
}

// findWithdrawal reports a withdrawal if the command removes words from the name of any video.
func (c *setName) findWithdrawal(state.Querier) (effect.Finding, error) {
	for _, v := range c.Videos {
		if c.editOf(v).RemovesWords() {
			return effect.Withdrawn, nil
		}
	}
	return effect.NothingWithdrawn, nil
}

package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// RegisterRefusals adds the tables and the commands for an event's refusals and marked breaks, and
// the other commands of the same release. Register must be called first.
//
// A Refusal records that a speaker does not want a talk recorded. Another talk that may be the same
// one is "in doubt" until a person decides (see Doubt).
func RegisterRefusals(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "talks_refusals", Steps: []string{refusalTables + leftMarkTables + breakTables}})
	reg.AddSince(state.CommandSet070, changeRefusals{}, setBreaks{}, editProgramV2{})
}

// EventSpan is how far apart two talks of one event can be. A refusal says nothing about the
// channel's earlier or later events.
const EventSpan = 30 * 24 * time.Hour

const (
	doubtsTable = "talk_doubt"
	// maxRefusals is how many refusals a channel keeps. Those of the earliest talks are removed first.
	maxRefusals = 5000
)

// refusalTables stores each Refusal and Doubt. catalog.Cutoff also reads the view, which
// consentTables replaces.
const refusalTables = `
CREATE TABLE talk_refusal (
	channel_id INTEGER NOT NULL REFERENCES channel ON DELETE CASCADE,
	key TEXT NOT NULL,
	room TEXT NOT NULL, -- UUID of a stream that may have been deleted
	talk TEXT NOT NULL,
	title TEXT NOT NULL,
	speakers TEXT NOT NULL,
	start TEXT NOT NULL, -- RFC 3339 in UTC, as in talk_program
	event_from TEXT NOT NULL, -- start, less and plus EventSpan
	event_until TEXT NOT NULL,
	PRIMARY KEY (channel_id, key)
) STRICT, WITHOUT ROWID;
CREATE INDEX talk_refusal_by_key ON talk_refusal (key);
CREATE INDEX talk_refusal_by_title ON talk_refusal (channel_id, title);

CREATE TABLE talk_doubt (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	title TEXT NOT NULL,
	speakers TEXT NOT NULL,
	refusal TEXT NOT NULL, -- talk_refusal.key, or '' if the doubt is settled
	settled INTEGER NOT NULL,
	PRIMARY KEY (video_id, talk)
) STRICT, WITHOUT ROWID;

-- The talks that wait for a decision. A talk with exactly the title and the speakers of a refusal
-- needs no row in talk_doubt: an offline board and its server each know only one of the two.
CREATE VIEW talk_in_doubt AS SELECT * FROM (
	SELECT p.video_id, e.key AS position, e.value ->> 'id' AS talk, coalesce(
		(SELECT key FROM talk_refusal WHERE key = d.refusal),
		(SELECT min(r.key) FROM talk_refusal r
			WHERE r.channel_id = v.channel_id AND r.title = e.value ->> 'title' AND r.speakers = e.value ->> 'speakers'
				AND e.value ->> 'start' BETWEEN r.event_from AND r.event_until)) AS refusal
	FROM talk_program p CROSS JOIN video v ON v.id = p.video_id CROSS JOIN json_each(p.talks) e
	LEFT JOIN talk_doubt d ON d.video_id = p.video_id AND d.talk = e.value ->> 'id'
	WHERE (v.channel_id IN (SELECT channel_id FROM talk_refusal) OR v.id IN (SELECT video_id FROM talk_doubt))
		AND NOT e.value ->> 'doNotRecord'
		AND NOT coalesce(d.settled AND d.title = e.value ->> 'title' AND d.speakers = e.value ->> 'speakers', 0)
) WHERE refusal IS NOT NULL;

-- The replay of such a talk is private, even if the node that ends the session does not know why.
CREATE TRIGGER talk_in_doubt_ended AFTER UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 BEGIN
	INSERT INTO withheld_session SELECT t.session
		FROM talk_session t CROSS JOIN talk_mark m ON m.video_id = NEW.video_id AND m.number = t.mark
		WHERE t.session = NEW.uuid AND m.talk IN (SELECT talk FROM talk_in_doubt WHERE video_id = NEW.video_id)
		ON CONFLICT DO NOTHING;
END;`

type talkOfRoom struct {
	Room string `json:"room"` // UUID
	Talk string `json:"talk"`
}

// changeRefusals changes an event's refusals and doubts. The command may have waited on a node
// without quorum, so it ignores a channel or a room that has been deleted meanwhile.
type changeRefusals struct {
	Channel int64        `json:"channel"`
	Refuse  []Refusal    `json:"refuse,omitempty"`
	Forget  []string     `json:"forget,omitempty"` // keys of refusals
	Doubts  []Doubt      `json:"doubts,omitempty"` // each replaces the talk's earlier one
	Clear   []talkOfRoom `json:"clear,omitempty"`  // talks whose Doubt is removed
}

func (changeRefusals) Kind() string { return "talks.refusals.change/1" }

func (c changeRefusals) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(doubtsTable); err != nil {
		return nil, err
	}
	return nil, withdrawingDoubts(tx, c.Channel, func() error {
		if err := c.storeRefusals(tx); err != nil {
			return err
		}
		return c.storeDoubts(tx)
	})
}

// withdrawingDoubts runs a change. If that puts one of the channel's talks in doubt, it makes the talk's
// replays private: withdrawingParts handles those that were cut on the timeline, and the loop handles
// whole sessions.
func withdrawingDoubts(tx *state.Tx, channel int64, change func() error) error {
	before, err := sessionsInDoubt(tx, channel)
	if err != nil {
		return err
	}
	err = withdrawingParts(tx, `room.channel_id = ?`, channel, change)
	if err != nil {
		return err
	}
	after, err := sessionsInDoubt(tx, channel)
	if err != nil {
		return err
	}
	for _, session := range after {
		if slices.Contains(before, session) {
			continue // the owner may have published it since
		}
		if err := catalog.WithdrawReplayTx(tx, session); err != nil {
			return err
		}
	}
	return nil
}

// sessionsInDoubt lists the ended sessions of the talks that wait for a decision.
func sessionsInDoubt(tx *state.Tx, channel int64) ([]string, error) {
	return state.List(context.Background(), tx, "recordings in doubt", state.ScanColumn[string], `SELECT s.uuid`+sessionTables+`
		WHERE s.end_at <> 0 AND (s.video_id, m.talk) IN (
			SELECT d.video_id, d.talk FROM video v CROSS JOIN talk_in_doubt d ON d.video_id = v.id WHERE v.channel_id = ?)
		ORDER BY s.id`, channel)
}

func (c changeRefusals) storeRefusals(tx *state.Tx) error {
	for _, key := range c.Forget {
		if _, err := tx.Exec(`DELETE FROM talk_refusal WHERE channel_id = ? AND key = ?`, c.Channel, key); err != nil {
			return err
		}
	}
	for _, r := range c.Refuse {
		_, err := tx.Exec(`INSERT OR REPLACE INTO talk_refusal SELECT id, ?, ?, ?, ?, ?, ?, ?, ? FROM channel WHERE id = ?`,
			r.Key, r.Room, r.Talk, r.Title, r.Speakers,
			formatTime(r.Start), formatTime(r.Start.Add(-EventSpan)), formatTime(r.Start.Add(EventSpan)), c.Channel)
		if err != nil {
			return err
		}
		// The Refusal replaces the flag that was kept when the talk's room left the event (see LeftMark).
		_, err = tx.Exec(`DELETE FROM talk_left_mark WHERE channel_id = ? AND room = ? AND talk = ?`, c.Channel, r.Room, r.Talk)
		if err != nil {
			return err
		}
	}
	_, err := tx.Exec(`DELETE FROM talk_refusal WHERE channel_id = ?1 AND key NOT IN (
		SELECT key FROM talk_refusal WHERE channel_id = ?1 ORDER BY start DESC, key LIMIT ?2)`, c.Channel, maxRefusals)
	return err
}

// formatTime returns a text that SQL can compare, because commands cannot use SQLite's date functions.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (c changeRefusals) storeDoubts(tx *state.Tx) error {
	for _, t := range c.Clear {
		_, err := tx.Exec(`DELETE FROM talk_doubt WHERE video_id = (SELECT id FROM video WHERE uuid = ?) AND talk = ?`, t.Room, t.Talk)
		if err != nil {
			return err
		}
	}
	for _, d := range c.Doubts {
		_, err := tx.Exec(`INSERT OR REPLACE INTO talk_doubt SELECT id, ?, ?, ?, ?, ? FROM video WHERE uuid = ?`,
			d.Talk, d.Title, d.Speakers, d.Refusal, d.Settled, d.Room)
		if err != nil {
			return err
		}
	}
	return nil
}

package talks

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// PartsTable exists once every node can edit a timeline.
const PartsTable = "replay_part"

// RegisterParts adds the table that places edited replays. Register and RegisterDetails must be called
// first.
func RegisterParts(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "talks_parts", Steps: []string{partsTables}})
}

// partsTables stores each Placement under the UUID of the replay's recording instead of its video,
// because catalog.Reopen moves a recording to another video. That UUID is in the column
// recording.session, whereas replay_part.session is Placement.Session.
const partsTables = `
CREATE TABLE replay_part (
	recording TEXT PRIMARY KEY,
	session TEXT NOT NULL REFERENCES session (uuid) ON DELETE CASCADE,
	placement TEXT NOT NULL -- JSON
) STRICT, WITHOUT ROWID;
CREATE INDEX replay_part_session ON replay_part (session);

CREATE TRIGGER replay_part_deleted AFTER DELETE ON recording BEGIN
	DELETE FROM replay_part WHERE recording = OLD.session;
END;`

// Placement says where a Part, which is a replay, lies on its stream's timeline. It is stored once a user
// has cut that replay anew. It is included in a Raft command, so its encoding must not change.
type Placement struct {
	// Session is the session in which the part begins. Offset counts from that session's start, so it
	// stays right when a board corrects its dates.
	Session string        `json:"session"`
	Offset  time.Duration `json:"offset"`
	Length  time.Duration `json:"length"` // by the clock, including gaps
	Resumes []Resumption  `json:"resumes,omitempty"`
	// FirstSegment is 0 at the start of a broadcast, and EndSegment at its end.
	FirstSegment uint64 `json:"first"`
	EndSegment   uint64 `json:"end"`

	Talk string `json:"talk"`
	// Unrecorded lists the unrecorded talks that the part may contain. An unknown one is "". Once there
	// is a ReviewsTable, an edit stores them as suspicions too, and Parts reads those instead.
	Unrecorded []string `json:"unrecorded,omitempty"`
	// Manual reports that a person has chosen the part and its talk on the timeline.
	Manual bool `json:"manual,omitempty"`
	// Music reports that the part was made only of a station's music. The command decides that.
	Music bool `json:"music,omitempty"`
}

// Resumption is the end of a gap in a part.
type Resumption struct {
	Segment uint64        `json:"segment"`
	At      time.Duration `json:"at"` // by the clock, from the part's start
}

// The functions below are steps of Raft commands, so their effects must not change once released.

// PlaceTx stores the placement of a recording, unless its stream has been deleted.
func PlaceTx(tx *state.Tx, recording string, p Placement) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT OR REPLACE INTO replay_part SELECT ?, uuid, ? FROM session WHERE uuid = ?`, recording, string(text), p.Session)
	return err
}

// SetRoomTx lists a video as a talk that was held in a room, or as no talk if room is empty. PlaceTx
// must come first, because the placement decides which event the talk belongs to.
func SetRoomTx(tx *state.Tx, video int64, room string) error {
	if room == "" {
		_, err := tx.Exec(`DELETE FROM talk_replay WHERE video_id = ?`, video)
		return err
	}
	_, err := tx.Exec(`INSERT INTO talk_replay VALUES (?, ?) ON CONFLICT DO UPDATE SET room = excluded.room`, video, room)
	return err
}

// Refused lists the IDs of a stream's talks that are not to be recorded, or are in doubt.
func Refused(ctx context.Context, q state.Querier, stream int64) ([]string, error) {
	query := `SELECT e.value ->> 'id' FROM talk_program p, json_each(p.talks) e WHERE p.video_id = ?1 AND e.value ->> 'doNotRecord'`
	hasDoubts, err := state.HasTable(ctx, q, doubtsTable)
	if err != nil {
		return nil, err
	}
	if hasDoubts {
		query += ` UNION SELECT talk FROM talk_in_doubt WHERE video_id = ?1`
	}
	return state.List(ctx, q, "refused talks", state.ScanColumn[string], query, stream)
}

// refusedParts lists the videos that a person has given to a talk that is now not to be recorded, or
// is in doubt. The condition selects their stream, which is named room.
func refusedParts(tx *state.Tx, condition string, arg int64) (videos []string, err error) {
	ctx := context.Background()
	exists, err := state.HasTable(ctx, tx, PartsTable)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	type part struct {
		stream      int64
		video, talk string
	}
	parts, err := state.List(ctx, tx, "parts of talks", func(row state.Row) (p part, err error) {
		err = row.Scan(&p.stream, &p.video, &p.talk)
		return p, err
	}, `SELECT room.id, v.uuid, p.placement ->> 'talk' FROM video room CROSS JOIN session s ON s.video_id = room.id
		CROSS JOIN replay_part p ON p.session = s.uuid CROSS JOIN recording r ON r.session = p.recording
		CROSS JOIN video v ON v.id = r.video_id WHERE `+condition+` ORDER BY v.id`, arg)
	if err != nil {
		return nil, err
	}
	refused := map[int64][]string{}
	for _, p := range parts {
		if _, ok := refused[p.stream]; !ok {
			refused[p.stream], err = Refused(ctx, tx, p.stream)
		}
		if err != nil {
			return nil, err
		}
		if slices.Contains(refused[p.stream], p.talk) {
			videos = append(videos, p.video)
		}
	}
	return videos, nil
}

// withdrawingParts runs a change, and then makes each part private that the change has added to
// refusedParts. Parts that were listed before are left alone, because their owner may have published
// them since. The condition and its argument are those of refusedParts.
func withdrawingParts(tx *state.Tx, condition string, arg int64, change func() error) error {
	before, err := refusedParts(tx, condition, arg)
	if err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	after, err := refusedParts(tx, condition, arg)
	if err != nil {
		return err
	}
	for _, video := range after {
		if slices.Contains(before, video) {
			continue
		}
		if err := catalog.ReviseReplayTx(tx, video, catalog.ReplayRevision{Private: true}); err != nil {
			return err
		}
	}
	return nil
}

// manualPlacement returns the placement of a replay that a person has cut on the timeline, or nil.
func manualPlacement(ctx context.Context, q state.Querier, replay string) (*Placement, error) {
	exists, err := state.HasTable(ctx, q, PartsTable)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	return state.One(ctx, q, "placement of a replay", nil, func(row state.Row) (p *Placement, err error) {
		var text []byte
		if err := row.Scan(&text); err != nil {
			return nil, err
		}
		err = json.Unmarshal(text, &p)
		return p, err
	}, `SELECT p.placement FROM video v CROSS JOIN recording r ON r.video_id = v.id CROSS JOIN replay_part p ON p.recording = r.session
		WHERE v.uuid = ? AND p.placement ->> 'manual'`, replay)
}

// Description returns the description of a talk's replay, in the form that detailsTables gives it.
func (t Talk) Description(room, roomDescription string) string {
	const maxRunes = 10000
	join := func(separator string, texts ...string) string {
		return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), separator)
	}
	text := []rune(join("\n\n", join(bylineSeparator, t.Speakers, room), t.Abstract, roomDescription))
	return string(text[:min(len(text), maxRunes)])
}

package talks

import (
	"context"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// RegisterDetails adds the rules that copy a talk's details to its replay. Register must be called
// first.
func RegisterDetails(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "talk_details", Steps: []string{detailsTables}})
}

// bylineSeparator stands between the speakers and the room in the first line of a description.
const bylineSeparator = " · "

// detailsTables puts the details into the replay's description and original date, in the
// transaction that creates it. Search, feeds and remote instances know those fields, and the owner
// can correct them.
const detailsTables = `
CREATE TABLE talk_replay (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	room TEXT NOT NULL -- the stream's name at the time
) STRICT;

-- The program's entry for each session of a recorded talk.
CREATE VIEW talk_entry AS
	SELECT s.uuid AS session, s.replay, s.start_at, room.name AS room,
		nullif(e.value ->> 'speakers', '') AS speakers, nullif(e.value ->> 'abstract', '') AS abstract
	FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
	CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
	CROSS JOIN video room ON room.id = s.video_id
	LEFT JOIN talk_program p ON p.video_id = s.video_id
	LEFT JOIN json_each(p.talks) e ON e.value ->> 'id' = m.talk
	WHERE m.talk <> '' AND NOT m.unrecorded;

CREATE TRIGGER talk_replay_created AFTER INSERT ON recording WHEN NEW.video_id NOT IN (SELECT video_id FROM talk_replay) BEGIN
	INSERT INTO talk_replay SELECT NEW.video_id, room FROM talk_entry
		WHERE session = NEW.session AND replay = (SELECT uuid FROM video WHERE id = NEW.video_id);
	UPDATE video SET (original, description) = (
		SELECT start_at, substr(concat_ws(char(10, 10),
			concat_ws('` + bylineSeparator + `', speakers, room), abstract, nullif(video.description, '')), 1, 10000)
		FROM talk_entry WHERE session = NEW.session)
	WHERE id = (SELECT video_id FROM talk_replay WHERE video_id = NEW.video_id);
END;

-- A board corrects its dates when it learns the time.
CREATE TRIGGER talk_replay_redated AFTER UPDATE OF start_at ON session BEGIN
	UPDATE video SET original = NEW.start_at WHERE uuid = NEW.replay AND original = OLD.start_at;
END;`

// Details describes the talk in a replay.
type Details struct {
	Speakers string
	Room     string
	Abstract string    // the rest of the description
	Date     time.Time // when the talk began
}

// Details returns the details of a talk's replay, or nil for any other video. It reads them from
// the description, so they follow the owner's edits.
func (s *Store) Details(ctx context.Context, v *catalog.Video) (*Details, error) {
	room, err := state.Get(ctx, state.TableReader(s.reader, "talk_replay"), func(q state.Querier) (string, error) {
		return state.One(ctx, q, "room of a replay", nil, state.ScanColumn[string],
			`SELECT room FROM talk_replay WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, v.UUID)
	})
	if err != nil {
		return nil, err
	}
	if room == "" { // talk_replay has no row for the video
		return nil, nil
	}
	d := &Details{Room: room, Date: v.Original}
	if d.Date.IsZero() {
		d.Date = v.Published
	}
	d.Speakers, d.Abstract = splitDescription(v.Description, room)
	return d, nil
}

// splitDescription separates the speakers from the rest. A first line that does not end with the
// room is ordinary text.
func splitDescription(description, room string) (speakers, rest string) {
	byline, rest, _ := strings.Cut(description, "\n")
	byline, rest = strings.TrimSpace(byline), strings.TrimSpace(rest)
	if byline == room {
		return "", rest
	}
	speakers, ok := strings.CutSuffix(byline, bylineSeparator+room)
	if !ok {
		return "", description
	}
	return speakers, rest
}

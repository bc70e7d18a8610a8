package talks

import (
	"context"

	"shoal/cluster/state"
)

// In this file, a "mark" is the DoNotRecord of a program's entry, and not a row of talk_mark.
//
// Releases up to 0.6.0 store a speaker's refusal to be recorded only as such a mark. The mark becomes
// a Refusal at the event's next change. If the room is deleted or moves to another channel before
// that change, the refusal would be lost. Triggers therefore keep the marks that the room has left
// behind. The triggers cannot store a Refusal themselves: a break has DoNotRecord too, and SQL cannot
// tell it from a refused talk.

// leftMarkTables holds those marks. changeRefusals removes one when it stores its Refusal.
const leftMarkTables = `
CREATE TABLE talk_left_mark (
	channel_id INTEGER NOT NULL REFERENCES channel ON DELETE CASCADE,
	room TEXT NOT NULL, -- UUID
	talk TEXT NOT NULL,
	title TEXT NOT NULL,
	speakers TEXT NOT NULL,
	start TEXT NOT NULL, -- as in talk_program
	PRIMARY KEY (channel_id, room, talk)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER talk_room_deleted BEFORE DELETE ON video
WHEN OLD.id IN (SELECT video_id FROM talk_program) BEGIN` + keepMarks + `END;

CREATE TRIGGER talk_room_moved AFTER UPDATE OF channel_id ON video
WHEN NEW.channel_id <> OLD.channel_id AND OLD.id IN (SELECT video_id FROM talk_program) BEGIN` + keepMarks + `END;`

// keepMarks copies the marks that have no Refusal, unless the channel itself is being deleted. Breaks
// never get a Refusal and would pile up, so only the channel's latest marks are kept.
const keepMarks = `
	INSERT OR REPLACE INTO talk_left_mark
	SELECT c.id, OLD.uuid, e.value ->> 'id', e.value ->> 'title', e.value ->> 'speakers', e.value ->> 'start'
	FROM channel c CROSS JOIN talk_program p CROSS JOIN json_each(p.talks) e
	WHERE c.id = OLD.channel_id AND p.video_id = OLD.id AND e.value ->> 'doNotRecord' AND NOT EXISTS (
		SELECT 1 FROM talk_refusal r WHERE r.channel_id = c.id AND r.room = OLD.uuid AND r.talk = e.value ->> 'id'
			AND r.title = e.value ->> 'title' AND r.speakers = e.value ->> 'speakers');
	DELETE FROM talk_left_mark WHERE channel_id = OLD.channel_id AND (room, talk) NOT IN (
		SELECT room, talk FROM talk_left_mark WHERE channel_id = OLD.channel_id ORDER BY start DESC, room, talk LIMIT 5000);
`

// LeftMark is a talk with DoNotRecord whose room has left the event, and that has no Refusal yet. It may
// be a break.
type LeftMark struct {
	Room string // UUID
	Talk Talk   // without End and Abstract
}

func readLeftMarks(ctx context.Context, q state.Querier, channel int64) ([]LeftMark, error) {
	scan := func(row state.Row) (LeftMark, error) {
		r, err := scanRefusal(row)
		talk := Talk{ID: r.Talk, Title: r.Title, Speakers: r.Speakers, Start: r.Start, DoNotRecord: true}
		return LeftMark{Room: r.Room, Talk: talk}, err
	}
	return state.List(ctx, q, "marks of former rooms", scan,
		`SELECT '' AS key, room, talk, title, speakers, start FROM talk_left_mark WHERE channel_id = ? ORDER BY room, talk`, channel)
}

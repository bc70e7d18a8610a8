package talks

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog/breaktitle"
)

const breaksTable = "talk_break"

// breakTables stores Talk.MarkedBreak in a table of its own, because the released commands that save
// a program cannot carry that field. A break and a talk whose speaker refuses recording both have
// DoNotRecord, and MarkedBreak tells them apart. readProgramWithBreaks uses a row only while its
// entry has DoNotRecord and the same title and speakers. An entry that was edited into a speaker's
// refusal is thus never taken for a break.
const breakTables = `
CREATE TABLE talk_break (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	title TEXT NOT NULL,
	speakers TEXT NOT NULL,
	PRIMARY KEY (video_id, talk)
) STRICT, WITHOUT ROWID;

-- A break leaves no refusal behind when its room is deleted or moved.
CREATE TRIGGER talk_break_left AFTER INSERT ON talk_left_mark BEGIN
	DELETE FROM talk_left_mark WHERE channel_id = NEW.channel_id AND room = NEW.room AND talk = NEW.talk AND EXISTS (
		SELECT 1 FROM video v CROSS JOIN talk_break b ON b.video_id = v.id
		WHERE v.uuid = NEW.room AND b.talk = NEW.talk AND b.title = NEW.title AND b.speakers = NEW.speakers);
END;`

type markedBreak struct {
	Talk     string `json:"talk"`
	Title    string `json:"title"`
	Speakers string `json:"speakers"`
}

func breakOf(t Talk) markedBreak {
	return markedBreak{Talk: t.ID, Title: t.Title, Speakers: t.Speakers}
}

// SaveRoom is like Save, and also stores which talks have MarkedBreak. New breaks are stored first and
// old ones are removed last, so that no break ever counts as a refusal.
func (s *Store) SaveRoom(ctx context.Context, room Room) error {
	old, err := s.Get(ctx, room.ID)
	if err != nil {
		return err
	}
	if err := s.saveBreaks(ctx, room, slices.Concat(old.Talks, room.Talks)); err != nil {
		return err
	}
	if err := s.Save(ctx, room.ID, room.Revision, room.Talks); err != nil {
		return err
	}
	return s.saveBreaks(ctx, room, room.Talks)
}

// saveBreaks does nothing until all nodes support it, and a marked break then counts as a refusal.
func (s *Store) saveBreaks(ctx context.Context, room Room, entries []Talk) error {
	command := setBreaks{Room: room.UUID}
	for _, t := range entries {
		if t.MarkedBreak && t.DoNotRecord && !slices.Contains(command.Breaks, breakOf(t)) {
			command.Breaks = append(command.Breaks, breakOf(t))
		}
	}
	isNeeded, err := state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		stored, isSupported, err := readBreaks(ctx, q, room.ID)
		isNew := func(b markedBreak) bool { return !slices.Contains(stored, b) }
		return isSupported && (len(stored) != len(command.Breaks) || slices.ContainsFunc(command.Breaks, isNew)), err
	})
	if err != nil {
		return err
	}
	if !isNeeded {
		return nil
	}
	_, err = s.proposer.Propose(ctx, command)
	return err
}

func readBreaks(ctx context.Context, q state.Querier, stream int64) (all []markedBreak, isSupported bool, err error) {
	isSupported, err = state.HasTable(ctx, q, breaksTable)
	if err != nil {
		return nil, false, err
	}
	if !isSupported {
		return nil, false, nil
	}
	all, err = state.List(ctx, q, "breaks", func(row state.Row) (b markedBreak, err error) {
		err = row.Scan(&b.Talk, &b.Title, &b.Speakers)
		return b, err
	}, `SELECT talk, title, speakers FROM talk_break WHERE video_id = ?`, stream)
	return all, true, err
}

// readEarlierBreaks returns those of a program's entries that 0.7.0 has stored as breaks by their titles,
// although they name a speaker.
func readEarlierBreaks(ctx context.Context, q state.Querier, stream int64, all []Talk) (found []markedBreak, err error) {
	isMigrated, err := state.HasTable(ctx, q, beforeReviewsTable)
	for _, t := range all {
		if err != nil {
			break
		}
		isBreak := t.DoNotRecord && breaktitle.NamesSpeaker(t.Speakers) && breaktitle.IsBreak(t.Title, t.Speakers)
		if isBreak && isMigrated {
			isBreak, err = state.Value[bool](ctx, q, "earlier break",
				`SELECT EXISTS (SELECT 1 FROM talk_before_reviews WHERE video_id = ? AND talk = ? AND speakers = ?)`,
				stream, t.ID, t.Speakers)
		}
		if isBreak {
			found = append(found, breakOf(t))
		}
	}
	return found, err
}

// readProgramWithBreaks is like readProgram, and also sets MarkedBreak and the current break.
func readProgramWithBreaks(ctx context.Context, q state.Querier, stream int64) (Program, error) {
	p, err := readProgram(ctx, q, stream)
	if err != nil {
		return p, err
	}
	if p.Revision == 0 {
		return p, nil
	}
	breaks, _, err := readBreaks(ctx, q, stream)
	if err != nil {
		return p, err
	}
	earlier, err := readEarlierBreaks(ctx, q, stream, p.Talks)
	if err != nil {
		return p, err
	}
	breaks = append(breaks, earlier...)
	mark := func(t *Talk) { t.MarkedBreak = t.DoNotRecord && slices.Contains(breaks, breakOf(*t)) }
	for i := range p.Talks {
		mark(&p.Talks[i])
	}
	if p.Now != nil {
		mark(p.Now)
		return p, nil
	}
	current, err := readCurrentBreak(ctx, q, stream)
	if i := p.index(current); i >= 0 && p.Talks[i].IsBreak() {
		p.SetCurrent(new(p.Talks[i]))
	}
	return p, err
}

// setBreaks replaces a room's marked breaks. The command may have waited on a node without quorum, so
// it ignores a room that has been deleted meanwhile.
type setBreaks struct {
	Room   string        `json:"room"` // UUID
	Breaks []markedBreak `json:"breaks,omitempty"`
}

func (setBreaks) Kind() string { return "talks.breaks.set/1" }

func (c setBreaks) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(breaksTable); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM talk_break WHERE video_id IN (SELECT id FROM video WHERE uuid = ?)`, c.Room); err != nil {
		return nil, err
	}
	for _, b := range c.Breaks {
		_, err := tx.Exec(`INSERT OR REPLACE INTO talk_break SELECT id, ?, ?, ? FROM video WHERE uuid = ?`,
			b.Talk, b.Title, b.Speakers, c.Room)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

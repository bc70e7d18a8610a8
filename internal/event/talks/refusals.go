package talks

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
)

// Refusal records that a speaker has refused a recording. It belongs to the event, so it remains
// when the talk leaves its room's program, and when the room is deleted.
type Refusal struct {
	Key      string    `json:"key"`
	Room     string    `json:"room" doc:"UUID of the stream whose program has or had the talk."`
	Talk     string    `json:"talk" doc:"The talk's ID in that program."`
	Title    string    `json:"title"`
	Speakers string    `json:"speakers"`
	Start    time.Time `json:"start"`
}

// NewRefusal returns the refusal of a talk in the room with the given UUID.
func NewRefusal(room string, t Talk) Refusal {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", room, t.ID, t.Title, t.Speakers))
	return Refusal{
		Key:      fmt.Sprintf("%.12x", sum),
		Room:     room,
		Talk:     t.ID,
		Title:    t.Title,
		Speakers: t.Speakers,
		Start:    t.Start.UTC().Truncate(time.Second), // as it is stored
	}
}

// Doubt says that a talk without DoNotRecord may be the one that a Refusal is about, for example
// because their titles are similar. The doubt is "open" until a person decides. The talk is recorded,
// but its replay is private unless the doubt is settled by then.
type Doubt struct {
	Room     string `json:"room"` // UUID
	Talk     string `json:"talk"`
	Title    string `json:"title"`
	Speakers string `json:"speakers"`
	Refusal  string `json:"refusal,omitempty"` // its key; empty once the doubt is settled
	// Settled means that the talk may be published, for as long as it has this title and these speakers.
	Settled bool `json:"settled,omitempty"`
}

// Room is a stream of an event.
type Room struct {
	ID   int64
	UUID string
	Program
}

// Event holds the programs and the refusals of a channel.
type Event struct {
	Channel  int64
	Rooms    []Room // those that have a program
	Refusals []Refusal
	Doubts   []Doubt
	// LeftMarks are the talks with DoNotRecord of rooms that have left the event. Except for breaks,
	// they count as refusals that are not stored yet.
	LeftMarks []LeftMark
	// KeepsRefusals is false until every node can store Refusals and Doubts.
	KeepsRefusals bool

	UnclearConsents []UnclearConsent
	// KeepsConsents is false until every node can store UnclearConsents.
	KeepsConsents bool
}

// Event returns the event of the channel with the given ID.
func (s *Store) Event(ctx context.Context, channel int64) (Event, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (e Event, err error) {
		e.Channel = channel
		e.Rooms, err = readRooms(ctx, q, channel)
		if err != nil {
			return e, err
		}
		e.KeepsRefusals, err = state.HasTable(ctx, q, doubtsTable)
		if err != nil {
			return e, err
		}
		if !e.KeepsRefusals {
			return e, nil
		}
		e.Refusals, err = state.List(ctx, q, "refusals", func(row state.Row) (Refusal, error) { return scanRefusal(row) },
			`SELECT `+refusalColumns+` FROM talk_refusal r WHERE channel_id = ? ORDER BY start, key`, channel)
		if err != nil {
			return e, err
		}
		e.LeftMarks, err = readLeftMarks(ctx, q, channel)
		if err != nil {
			return e, err
		}
		e.Doubts, err = readDoubts(ctx, q, channel)
		if err != nil {
			return e, err
		}
		e.KeepsConsents, err = state.HasTable(ctx, q, consentTable)
		if err != nil {
			return e, err
		}
		if e.KeepsConsents {
			e.UnclearConsents, err = readUnclearConsents(ctx, q, channel)
		}
		return e, err
	})
}

func readRooms(ctx context.Context, q state.Querier, channel int64) ([]Room, error) {
	rooms, err := state.List(ctx, q, "rooms", func(row state.Row) (r Room, err error) {
		err = row.Scan(&r.ID, &r.UUID)
		return r, err
	}, `SELECT v.id, v.uuid FROM talk_program p CROSS JOIN video v ON v.id = p.video_id WHERE v.channel_id = ? ORDER BY v.id`, channel)
	if err != nil {
		return nil, err
	}
	for i := range rooms {
		rooms[i].Program, err = readProgramWithBreaks(ctx, q, rooms[i].ID)
		if err != nil {
			return nil, err
		}
	}
	return rooms, nil
}

const refusalColumns = `r.key, r.room, r.talk, r.title, r.speakers, r.start`

// scanRefusal scans the refusalColumns, and any further columns into rest.
func scanRefusal(row state.Row, rest ...any) (r Refusal, err error) {
	var start string
	err = row.Scan(append([]any{&r.Key, &r.Room, &r.Talk, &r.Title, &r.Speakers, &start}, rest...)...)
	if err != nil {
		return r, err
	}
	r.Start, err = time.Parse(time.RFC3339, start)
	return r, err
}

func readDoubts(ctx context.Context, q state.Querier, channel int64) ([]Doubt, error) {
	return state.List(ctx, q, "doubts", func(row state.Row) (d Doubt, err error) {
		err = row.Scan(&d.Room, &d.Talk, &d.Title, &d.Speakers, &d.Refusal, &d.Settled)
		return d, err
	}, `SELECT v.uuid, d.talk, d.title, d.speakers, d.refusal, d.settled
		FROM talk_doubt d CROSS JOIN video v ON v.id = d.video_id WHERE v.channel_id = ? ORDER BY v.id, d.talk`, channel)
}

// OpenDoubt is a talk that waits for a person's decision.
type OpenDoubt struct {
	Talk    string  `json:"talk" doc:"The ID of the talk that waits."`
	Refusal Refusal `json:"refusal" doc:"The refusal that may be about it. With unclearConsent, it describes the talk itself, and has no key."`

	UnclearConsent bool   `json:"unclearConsent,omitempty" doc:"An imported file did not clearly allow a recording."`
	Remark         string `json:"remark,omitempty" doc:"What that file says."`
}

// OpenDoubts lists the talks of a stream that wait for a decision. A talk that is in doubt for both
// reasons is listed with its refusal, until that is settled.
func (s *Store) OpenDoubts(ctx context.Context, stream int64) ([]OpenDoubt, error) {
	return state.Get(ctx, state.TableReader(s.reader, doubtsTable), func(q state.Querier) ([]OpenDoubt, error) {
		query := `SELECT ` + refusalColumns + `, d.talk, 0, ''
			FROM talk_in_doubt d CROSS JOIN talk_refusal r ON r.key = d.refusal WHERE d.video_id = ?1 GROUP BY d.position`
		hasConsents, err := state.HasTable(ctx, q, consentTable)
		if err != nil {
			return nil, err
		}
		if hasConsents {
			query += ` UNION ALL SELECT '', v.uuid, u.talk, u.title, u.speakers, u.start, d.talk, 1, d.remark
				FROM talk_in_doubt d CROSS JOIN talk_unclear_consent u ON u.video_id = d.video_id AND u.talk = d.talk
				CROSS JOIN video v ON v.id = d.video_id WHERE d.video_id = ?1 AND d.refusal IS NULL`
		}
		return state.List(ctx, q, "open doubts", func(row state.Row) (d OpenDoubt, err error) {
			d.Refusal, err = scanRefusal(row, &d.Talk, &d.UnclearConsent, &d.Remark)
			return d, err
		}, query, stream)
	})
}

// RestrictEvent stores the refusals and doubts that the planned event has and the stored one lacks. It
// removes nothing and settles no open doubt, so it is safe before the programs are saved.
func (s *Store) RestrictEvent(ctx context.Context, stored, planned Event) error {
	c := difference(stored, planned)
	c.Forget, c.Clear = nil, nil // the refusals and the doubts to remove
	c.Doubts = slices.DeleteFunc(c.Doubts, func(d Doubt) bool {
		return d.Settled && slices.ContainsFunc(stored.Doubts, func(old Doubt) bool { return !old.Settled && old.isAboutSameTalk(d) })
	})
	return s.proposeRefusals(ctx, c)
}

// UpdateEvent replaces the refusals and doubts of the stored event with those of the planned one.
func (s *Store) UpdateEvent(ctx context.Context, stored, planned Event) error {
	return s.proposeRefusals(ctx, difference(stored, planned))
}

func (s *Store) proposeRefusals(ctx context.Context, c changeRefusals) error {
	if len(c.Refuse)+len(c.Doubts)+len(c.Forget)+len(c.Clear) == 0 {
		return nil
	}
	_, err := s.proposer.Propose(ctx, c)
	return err
}

func (d Doubt) isAboutSameTalk(other Doubt) bool { return d.Room == other.Room && d.Talk == other.Talk }

// difference returns the command that turns the stored refusals and doubts into the planned ones.
func difference(stored, planned Event) changeRefusals {
	c := changeRefusals{Channel: stored.Channel}
	for _, r := range planned.Refusals {
		if !slices.ContainsFunc(stored.Refusals, func(old Refusal) bool { return old.Key == r.Key && old.Start.Equal(r.Start) }) {
			c.Refuse = append(c.Refuse, r)
		}
	}
	for _, old := range stored.Refusals {
		if !slices.ContainsFunc(planned.Refusals, func(r Refusal) bool { return r.Key == old.Key }) {
			c.Forget = append(c.Forget, old.Key)
		}
	}
	for _, d := range planned.Doubts {
		if !slices.Contains(stored.Doubts, d) {
			c.Doubts = append(c.Doubts, d)
		}
	}
	for _, old := range stored.Doubts {
		if !slices.ContainsFunc(planned.Doubts, old.isAboutSameTalk) {
			c.Clear = append(c.Clear, talkOfRoom{Room: old.Room, Talk: old.Talk})
		}
	}
	return c
}

// Package eventname stores the name of an event, such as a conference.
//
// An event is not stored itself: package collections derives it from a channel's talks. Each room
// therefore holds the name, and each talk's replay gets a copy. The name outlasts the rooms, a room can
// be used again for another event, and a visitor learns a name only from a video that they may see.
package eventname

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/collections"
	"shoal/internal/event/talks"
	"shoal/internal/sys/memo"
	"shoal/internal/sys/recurrence"
)

const (
	// overrun is how long before or after its program a talk of an event may be recorded.
	overrun     = 6 * time.Hour
	cachedRooms = 64
)

// Store reads and changes the names. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	rooms    memo.Cache[int64, member] // by video ID
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, table), rooms: memo.New[int64, member](cachedRooms)}
}

// member is a video that can hold an event's name: a room (a stream with a program), or a talk's replay.
type member struct {
	uuid       string
	isRoom     bool
	room       string // UUID of the room, or of the one that recorded the replay if it still exists
	privacy    catalog.Privacy
	start, end time.Time // for a room, the starts of its first and last talk; for a replay, both are its date
	name       string
	until      time.Time // a room's name does not apply to later talks; zero for a replay
}

// nameAt returns the name of the member's event that begins at the given time.
func (m member) nameAt(start time.Time) string {
	if m.isRoom && start.After(m.until) {
		return ""
	}
	return m.name
}

func (m member) overlaps(p recurrence.Period) bool {
	return m.start.Sub(p.End) <= overrun && p.Start.Sub(m.end) <= overrun
}

// readMembers returns the members that an SQL condition on the video v selects, oldest first.
func readMembers(ctx context.Context, q state.Querier, where string, args ...any) ([]member, error) {
	scanRoom := func(row state.Row) (member, error) {
		m := member{isRoom: true}
		var start, end, until string
		err := row.Scan(&m.uuid, &m.privacy, &start, &end, &m.name, &until)
		m.room, m.start, m.end, m.until = m.uuid, parseTime(start), parseTime(end), parseTime(until)
		return m, err
	}
	rooms, err := state.List(ctx, q, "rooms", scanRoom, `
		SELECT v.uuid, v.privacy, min(e.value ->> 'start'), max(e.value ->> 'start'), coalesce(n.name, ''), coalesce(n.until, '')
		FROM talk_program p CROSS JOIN video v ON v.id = p.video_id CROSS JOIN json_each(p.talks) e
		LEFT JOIN event_name n ON n.video_id = v.id WHERE `+where+` GROUP BY v.id ORDER BY v.id`, args...)
	if err != nil {
		return nil, err
	}
	scanTalk := func(row state.Row) (m member, err error) {
		var date int64
		err = row.Scan(&m.uuid, &m.privacy, &date, &m.name, &m.room)
		m.start, m.end = time.UnixMilli(date), time.UnixMilli(date)
		return m, err
	}
	replays, err := state.List(ctx, q, "talks", scanTalk, `
		SELECT v.uuid, v.privacy, iif(v.original <> 0, v.original, v.published), coalesce(n.name, ''), coalesce(room.uuid, '')
		FROM talk_replay t CROSS JOIN video v ON v.id = t.video_id LEFT JOIN video room ON room.id = `+talks.StreamOfReplay+`
		LEFT JOIN event_name n ON n.video_id = v.id WHERE `+where+` ORDER BY v.id`, args...)
	all := slices.Concat(rooms, replays)
	slices.SortStableFunc(all, func(a, b member) int { return a.start.Compare(b.start) })
	return all, err
}

// members returns a channel's members, or state.ErrNotYet until every node is upgraded.
func (s *Store) members(ctx context.Context, channel int64) (all []member, err error) {
	// The reader skips the callback while the table does not exist.
	isStored := false
	err = s.reader.Read(ctx, func(q state.Querier) error {
		isStored = true
		all, err = readMembers(ctx, q, `v.channel_id = ?1`, channel)
		return err
	})
	if err != nil {
		return nil, err
	}
	if !isStored {
		return nil, state.ErrNotYet
	}
	return all, nil
}

// OfRoom returns the name of the event that begins in a room at the given time, or "".
func (s *Store) OfRoom(ctx context.Context, room int64, start time.Time) (string, error) {
	m, err := memo.Load(s.rooms, s.reader.Index(), room, func() (member, error) {
		found, err := state.Get(ctx, s.reader, func(q state.Querier) ([]member, error) { return readMembers(ctx, q, `v.id = ?1`, room) })
		if err != nil {
			return member{}, err
		}
		if len(found) == 0 {
			return member{}, nil
		}
		return found[0], nil
	})
	return m.nameAt(start), err
}

// OfPeriod returns the name that a channel's event in the given period has, or "". It returns
// state.ErrNotYet until every node is upgraded.
func (s *Store) OfPeriod(ctx context.Context, channel int64, p recurrence.Period) (string, error) {
	all, err := s.members(ctx, channel)
	if err != nil {
		return "", err
	}
	return nameIn(all, p), nil
}

func nameIn(all []member, p recurrence.Period) string {
	for _, m := range all {
		if name := m.nameAt(p.Start); name != "" && m.overlaps(p) {
			return name
		}
	}
	return ""
}

// NameRooms names the event that some rooms of a channel, given by UUID, hold in a period. An empty name
// removes the stored one. Of the channel's rooms and replays in that period, it changes:
//   - the given rooms, and the talks that they have recorded;
//   - those that have the event's previous name (see OfPeriod);
//   - if there was no previous name, those without one, but only if one of the given rooms is public.
//     A private event's name would otherwise appear on public videos.
func (s *Store) NameRooms(ctx context.Context, channel int64, rooms []string, p recurrence.Period, name string) error {
	all, err := s.members(ctx, channel)
	if err != nil {
		return err
	}
	old := nameIn(all, p)
	isPublic := slices.ContainsFunc(all, func(m member) bool { return slices.Contains(rooms, m.uuid) && m.privacy == catalog.Public })
	event := slices.DeleteFunc(all, func(m member) bool {
		isOfGivenRoom := slices.Contains(rooms, m.room)
		hasPreviousName := old != "" && m.name == old
		mayGetFirstName := old == "" && m.name == "" && isPublic
		belongs := isOfGivenRoom || hasPreviousName || mayGetFirstName
		return !belongs || !m.overlaps(p)
	})
	return s.propose(ctx, setName{Name: name, ForProgram: true}, event)
}

// Name names the event of a room or of a talk's replay. It returns catalog.ErrNotFound for any other video.
func (s *Store) Name(ctx context.Context, v *catalog.Video, name string) error {
	all, err := s.members(ctx, v.Channel.ID)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(m member) bool { return m.uuid == v.UUID })
	if i < 0 {
		return catalog.ErrNotFound
	}
	// A room's event is everything in the channel that overlaps its program.
	if all[i].isRoom {
		period := recurrence.Period{Start: all[i].start, End: all[i].end}
		event := slices.DeleteFunc(all, func(m member) bool { return !m.overlaps(period) })
		return s.propose(ctx, setName{Name: name, ForProgram: true}, event)
	}
	// A replay's event is the unbroken series of talks before and after it.
	before := slices.Clone(all[:i])
	slices.Reverse(before)
	event := slices.Concat(all[i:i+1], adjoiningTalks(all[i], before), adjoiningTalks(all[i], all[i+1:]))
	// Also rename the rooms that have one of those talks' names. Their next talk would otherwise
	// bring the old name back.
	for _, m := range all {
		if m.isRoom && m.name != "" && slices.ContainsFunc(event, func(talk member) bool { return talk.name == m.name }) {
			event = append(event, m)
		}
	}
	return s.propose(ctx, setName{Name: name}, event)
}

// adjoiningTalks returns the talks that continue the event of the first one, given the members in
// order of their distance from it. It includes restricted talks, which may be published later. But it
// does not let them join two events that the archive shows apart.
func adjoiningTalks(first member, others []member) (event []member) {
	previous, previousListed := first.start, first.start
	for _, m := range others {
		if m.isRoom {
			continue
		}
		// Each talk's gap counts from the previous talk. The archive shows only listed talks, so a
		// listed talk's gap counts from the previous listed one instead.
		const loggedIn = true
		if m.privacy.IsListedFor(loggedIn) {
			previous, previousListed = previousListed, m.start
		}
		if m.start.Sub(previous).Abs() > collections.EventGap {
			break
		}
		previous = m.start
		event = append(event, m)
	}
	return event
}

// propose applies a command to those of the members that it would change.
func (s *Store) propose(ctx context.Context, c setName, members []member) error {
	for _, m := range members {
		// A room's name lasts until nameLifetime after the start of its last talk. If the program
		// has changed that time, the room needs the command even if it already has the name.
		hasOtherProgram := c.ForProgram && m.isRoom && m.name != "" && !m.until.Equal(m.end.Add(nameLifetime))
		if m.name != c.Name || hasOtherProgram {
			c.Videos = append(c.Videos, namedVideo{UUID: m.uuid, Old: m.name})
		}
	}
	if len(c.Videos) == 0 {
		return nil
	}
	_, err := s.proposer.Propose(ctx, c)
	return err
}

// Withdrawals keeps the restore of an older backup from bringing back a name that was changed or removed.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[string]{
		Info: withdrawals.Info{Name: "event name", Table: table, Commands: []string{"eventname.set"}},
		List: withdrawals.Query(`SELECT v.uuid, v.uuid, json_quote(n.name)
			FROM event_name n CROSS JOIN video v ON v.id = n.video_id ORDER BY v.id`),
		Apply: func(ctx context.Context, video string, old, newer *string) error {
			c := setName{Videos: []namedVideo{{UUID: video, Old: *old}}}
			if newer != nil {
				c.Name = *newer
			}
			_, err := s.proposer.Propose(ctx, c)
			return err
		},
	}
}

package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Aired is a session of a room: all or part of a talk, or the time between two talks.
type Aired struct {
	Session    string
	Room       string // UUID
	RoomName   string
	Talk       string // "" between talks
	Title      string
	Speakers   string
	Unrecorded bool
	Start, End time.Time // End is zero while the session runs
	ReplayID   int64     // 0 if there is no replay that the user may manage
	Replay     Replay

	stream    int64
	hasByline bool // Speakers come from the replay's description
}

// HistoryFilter selects sessions.
type HistoryFilter struct {
	// User selects the rooms that the user runs, as the owner or in the crew.
	User catalog.User
	// Room, if not 0, selects that stream instead. The caller must check the user's access to it.
	Room        int64
	From, Until time.Time // limits on the start; zero for none
	Limit       int
}

// History lists the latest sessions that match a filter, oldest first.
func (s *Store) History(ctx context.Context, f HistoryFilter) ([]Aired, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Aired, error) {
		all, err := listAired(ctx, q, f)
		if err != nil {
			return nil, err
		}
		slices.Reverse(all)
		return all, addPlannedSpeakers(ctx, q, all)
	})
}

func listAired(ctx context.Context, q state.Querier, f HistoryFilter) ([]Aired, error) {
	hasDetails, err := state.HasTable(ctx, q, "talk_replay")
	if err != nil {
		return nil, err
	}
	bylineRoom := `''`
	if hasDetails {
		bylineRoom = `coalesce((SELECT room FROM talk_replay WHERE video_id = v.id), '')`
	}
	return state.List(ctx, q, "history of talks", scanAired, `
		WITH mine AS (
			SELECT c.id FROM account a CROSS JOIN channel c ON c.account_id = a.id WHERE a.user_id = ?1
			UNION SELECT value FROM json_each('[' || ?2 || ']'))
		SELECT s.uuid, room.id, room.uuid, room.name, coalesce(m.talk, ''), coalesce(m.title, ''), coalesce(m.unrecorded, 0),
			s.start_at, s.end_at, coalesce(v.id, 0), coalesce(v.uuid, ''), coalesce(v.name, ''), coalesce(v.privacy, 0), coalesce(v.duration, 0),
			`+followsReplay+`, coalesce(substr(v.description, 1, 500), ''), `+bylineRoom+`
		FROM talk_session t CROSS JOIN session s ON s.uuid = t.session CROSS JOIN video room ON room.id = s.video_id
		LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
		LEFT JOIN video v ON v.uuid = s.replay AND (v.channel_id = room.channel_id OR v.channel_id IN mine)
		WHERE iif(?3, room.id = ?3, room.channel_id IN mine) AND s.start_at >= ?4 AND (?5 = 0 OR s.start_at < ?5)
		ORDER BY s.start_at DESC, s.id DESC LIMIT ?6`,
		f.User.ID, string(f.User.Crew), f.Room, state.Millis(f.From), state.Millis(f.Until), f.Limit)
}

func scanAired(row state.Row) (a Aired, err error) {
	var start, end int64
	var description, bylineRoom string
	r := &a.Replay
	err = row.Scan(&a.Session, &a.stream, &a.Room, &a.RoomName, &a.Talk, &a.Title, &a.Unrecorded,
		&start, &end, &a.ReplayID, &r.UUID, &r.Name, &r.Privacy, &r.Duration, &r.HasCut, &description, &bylineRoom)
	a.Start, a.End = state.Time(start), state.Time(end)
	r.Talk = a.Talk
	a.hasByline = bylineRoom != ""
	a.Speakers, _ = splitDescription(description, bylineRoom)
	return a, err
}

// addPlannedSpeakers takes the speakers from the program where no replay names them.
func addPlannedSpeakers(ctx context.Context, q state.Querier, all []Aired) (err error) {
	programs := map[int64]Program{}
	for i, a := range all {
		if a.hasByline || a.Talk == "" {
			continue
		}
		p, ok := programs[a.stream]
		if !ok {
			p, err = readProgram(ctx, q, a.stream)
			if err != nil {
				return err
			}
			programs[a.stream] = p
		}
		if planned := p.index(a.Talk); planned >= 0 {
			all[i].Speakers = p.Talks[planned].Speakers
		}
	}
	return nil
}

package talks

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Aired is a session of a room: all or part of a talk, or the time between two talks.
type Aired struct {
	Session       string // "" for a part that was cut out of a session afterwards
	Room          string // UUID
	RoomName      string
	Talk          string // "" between talks
	Title         string
	Speakers      string
	Unrecorded    bool
	IsMarkedBreak bool      // see Talk.MarkedBreak
	Start, End    time.Time // End is zero while the session runs
	ReplayID      int64     // 0 if there is no replay that the user may manage
	Replay        Replay

	// IsDivided reports that the timeline has given the session, or parts of it, to other talks.
	IsDivided bool
	// SessionStart and SessionEnd differ from Start and End if the replay was cut on the timeline.
	SessionStart, SessionEnd time.Time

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
		if err := addPlannedDetails(ctx, q, all); err != nil {
			return nil, err
		}
		return withParts(ctx, q, all)
	})
}

// airedTables joins each session s with its room, the mark that started its talk, and its replay. A
// replay that was moved to another channel is joined only if the user runs that channel.
const airedTables = `
	FROM talk_session t
	CROSS JOIN session s ON s.uuid = t.session
	CROSS JOIN video room ON room.id = s.video_id
	LEFT JOIN talk_mark mark ON mark.video_id = s.video_id AND mark.number = t.mark
	LEFT JOIN video replay ON replay.uuid = s.replay
		AND (replay.channel_id = room.channel_id OR replay.channel_id IN user_channels)`

// userChannels defines user_channels, the channels that a user owns or is in the crew of.
const userChannels = `
	WITH user_channels AS (
		SELECT c.id FROM account a CROSS JOIN channel c ON c.account_id = a.id WHERE a.user_id = :user
		UNION SELECT value FROM json_each(:crew))`

// listAired lists the sessions that match a filter, newest first.
func listAired(ctx context.Context, q state.Querier, f HistoryFilter) ([]Aired, error) {
	hasDetails, err := state.HasTable(ctx, q, "talk_replay")
	if err != nil {
		return nil, err
	}
	var row airedRow
	expressions, targets := row.columns(hasDetails)
	scan := func(r state.Row) (Aired, error) {
		err := r.Scan(targets...)
		return row.aired(), err
	}
	// :room, :from and :until are 0 if the filter does not set them.
	query := userChannels + ` SELECT ` + strings.Join(expressions, ", ") + airedTables + `
		WHERE iif(:room, room.id = :room, room.channel_id IN user_channels)
			AND s.start_at >= :from AND (:until = 0 OR s.start_at < :until)
		ORDER BY s.start_at DESC, s.id DESC LIMIT :limit`
	return state.List(ctx, q, "history of talks", scan, query,
		sql.Named("user", f.User.ID),
		sql.Named("crew", f.User.Crew.JSON()),
		sql.Named("room", f.Room),
		sql.Named("from", state.Millis(f.From)),
		sql.Named("until", state.Millis(f.Until)),
		sql.Named("limit", f.Limit))
}

// airedRow is an Aired with the columns that must be converted first.
type airedRow struct {
	Aired
	start, end  int64
	description string // the start of the replay's description
	bylineRoom  string // the room's name in the description's byline, or "" if there is no byline
}

// columns returns the SQL expressions to select from airedTables, and the fields that receive them.
// hasDetails says whether the table talk_replay exists. It holds the room's name as it appears in a
// replay's byline, which is the part of the description that names the speakers.
func (r *airedRow) columns(hasDetails bool) (expressions []string, targets []any) {
	add := func(target any, expression string) {
		targets = append(targets, target)
		expressions = append(expressions, expression)
	}
	add(&r.Session, `s.uuid`)
	add(&r.start, `s.start_at`)
	add(&r.end, `s.end_at`)
	add(&r.stream, `room.id`)
	add(&r.Room, `room.uuid`)
	add(&r.RoomName, `room.name`)
	add(&r.Talk, `coalesce(mark.talk, '')`)
	add(&r.Title, `coalesce(mark.title, '')`)
	add(&r.Unrecorded, `coalesce(mark.unrecorded, 0)`)
	add(&r.ReplayID, `coalesce(replay.id, 0)`)
	add(&r.Replay.UUID, `coalesce(replay.uuid, '')`)
	add(&r.Replay.Name, `coalesce(replay.name, '')`)
	add(&r.Replay.Privacy, `coalesce(replay.privacy, 0)`)
	add(&r.Replay.Duration, `coalesce(replay.duration, 0)`)
	add(&r.Replay.HasCut, followsReplay)
	add(&r.description, `coalesce(substr(replay.description, 1, 500), '')`)
	if hasDetails {
		add(&r.bylineRoom, `coalesce((SELECT room FROM talk_replay WHERE video_id = replay.id), '')`)
	}
	return expressions, targets
}

func (r *airedRow) aired() Aired {
	a := r.Aired
	a.Start, a.End = state.Time(r.start), state.Time(r.end)
	a.SessionStart, a.SessionEnd = a.Start, a.End
	a.Replay.Talk = a.Talk
	a.hasByline = r.bylineRoom != ""
	a.Speakers, _ = splitDescription(r.description, r.bylineRoom)
	return a
}

// addPlannedDetails takes the speakers and the mark of a break from the program where no replay names the speakers.
func addPlannedDetails(ctx context.Context, q state.Querier, all []Aired) (err error) {
	programs := map[int64]Program{}
	for i, a := range all {
		if a.hasByline || a.Talk == "" {
			continue
		}
		p, ok := programs[a.stream]
		if !ok {
			p, err = readProgramWithBreaks(ctx, q, a.stream)
			if err != nil {
				return err
			}
			programs[a.stream] = p
		}
		if planned := p.index(a.Talk); planned >= 0 {
			all[i].Speakers = p.Talks[planned].Speakers
			all[i].IsMarkedBreak = p.Talks[planned].MarkedBreak
		}
	}
	return nil
}

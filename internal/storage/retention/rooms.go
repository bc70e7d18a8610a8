package retention

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/event/talks"
	"shoal/internal/media"
)

// roomContent says what a replay that was recorded with a program holds.
type roomContent int

const (
	notOfRoom roomContent = iota
	// spareTime is private time between talks that nobody has touched, and that holds no planned talk.
	spareTime
	// possibleTalk is private time in which a planned talk may be. It is never deleted for space.
	possibleTalk
	// keptLikeTalk is a talk, a replay that a person has adopted, or one whose program is unknown.
	keptLikeTalk
)

// roomReplay is a replay that was recorded with a program.
type roomReplay struct {
	video, recording string
	stream           media.LiveID
	owner            int64 // the room's
	bytes            int64
	end              time.Time
	content          roomContent
}

// roomSession is a session of a room, whether or not it has a replay.
type roomSession struct {
	roomReplay // end is the session's, and zero while it runs

	id        int64
	uuid      string
	broadcast string // UUID of its first session
	start     time.Time
	talk      string // "" between talks
	// isAtRefusal reports that the session began in a refused talk. Its media is then of other talks.
	isAtRefusal  bool
	isPrivate    bool
	isAdopted    bool
	awaitsReview bool
}

// adoptions are the conditions under which another table shows that a person has made use of the
// replay v, whose recording is r. A title that is neither generated nor that of the mark m is a person's.
var adoptions = []struct{ table, condition string }{
	{"generated_title", `v.id NOT IN generated_title AND v.name IS NOT m.title`},
	{"trim", `r.session IN (SELECT session FROM trim)`},
	{talks.ReviewsTable, `r.session IN (SELECT recording FROM replay_review WHERE reviewed)`},
	{"playlist_video", `v.id IN (SELECT video FROM playlist_video)`},
	{"short_link", `v.id IN (SELECT video_id FROM short_link)`},
	{"publishing_copy", `v.uuid IN (SELECT video FROM publishing_copy)`},
}

// adoptedSQL returns the condition that a person has changed or used the replay v of a room. v.access
// counts the changes of its privacy.
func adoptedSQL(ctx context.Context, q state.Querier) (string, error) {
	adopted := `v.access > 0 OR v.id = room.id OR r.session <> s.uuid
		OR (v.channel_id, v.description, v.tags) <> (room.channel_id, room.description, room.tags)`
	for _, a := range adoptions {
		exists, err := state.HasTable(ctx, q, a.table)
		if err != nil {
			return "", err
		}
		if exists {
			adopted += ` OR ` + a.condition
		}
	}
	return adopted, nil
}

// roomReplays lists the replays of all rooms, oldest first.
func (e *Enforcer) roomReplays(ctx context.Context) ([]roomReplay, error) {
	rooms, err := state.Get(ctx, state.TableReader(e.running.State, "talk_session"), func(q state.Querier) ([]room, error) {
		return readRooms(ctx, q)
	})
	if err != nil {
		return nil, err
	}
	var all []roomSession
	for _, r := range rooms {
		program, err := e.running.Talks.Get(ctx, r.id)
		if err != nil {
			return nil, err
		}
		all = append(all, classify(program.Talks, r.sessions, r.parts, e.clock.Now())...)
	}
	slices.SortStableFunc(all, func(a, b roomSession) int { return cmp.Compare(a.id, b.id) })
	replays := make([]roomReplay, len(all))
	for i := range all {
		replays[i] = all[i].roomReplay
	}
	return replays, nil
}

// room is a stream that has been recorded with a program.
type room struct {
	id       int64
	sessions []roomSession
	parts    []talks.Part
}

func readRooms(ctx context.Context, q state.Querier) ([]room, error) {
	ids, err := state.List(ctx, q, "rooms", state.ScanColumn[int64],
		`SELECT DISTINCT s.video_id FROM talk_session t CROSS JOIN session s ON s.uuid = t.session`)
	if err != nil {
		return nil, err
	}
	rooms := make([]room, len(ids))
	for i, id := range ids {
		rooms[i].id = id
		if rooms[i].sessions, err = listSessions(ctx, q, id); err != nil {
			return nil, err
		}
		if rooms[i].parts, err = talks.Parts(ctx, q, id); err != nil {
			return nil, err
		}
	}
	return rooms, nil
}

// listSessions lists a room's sessions in the order of their IDs, which no clock affects.
func listSessions(ctx context.Context, q state.Querier, room int64) ([]roomSession, error) {
	adopted, err := adoptedSQL(ctx, q)
	if err != nil {
		return nil, err
	}
	hasReviews, err := state.HasTable(ctx, q, talks.ReviewsTable)
	if err != nil {
		return nil, err
	}
	awaitsReview := `0`
	if hasReviews {
		awaitsReview = `s.uuid IN (SELECT recording FROM replay_review WHERE NOT reviewed)`
	}
	scan := func(row state.Row) (s roomSession, err error) {
		var start, end int64
		err = row.Scan(&s.id, &s.uuid, &s.broadcast, &start, &end, &s.stream, &s.owner, &s.talk, &s.isAtRefusal,
			&s.video, &s.recording, &s.bytes, &s.isPrivate, &s.isAdopted, &s.awaitsReview)
		s.start, s.end = time.UnixMilli(start), state.Time(end)
		return s, err
	}
	return state.List(ctx, q, "sessions of a room", scan, `SELECT s.id, s.uuid, coalesce(k.first, s.uuid), s.start_at, s.end_at,
			room.uuid, coalesce(a.user_id, 0), coalesce(m.talk, ''), coalesce(m.unrecorded, 0) OR t.held,
			coalesce(v.uuid, ''), coalesce(r.session, ''), coalesce(r.bytes, 0), v.privacy IS 3,
			coalesce(`+adopted+`, 1), `+awaitsReview+`
		FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
		CROSS JOIN video room ON room.id = s.video_id CROSS JOIN account a ON a.id = room.account_id
		LEFT JOIN session_continuation k ON k.session = s.uuid
		LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
		LEFT JOIN video v ON v.uuid = s.replay LEFT JOIN recording r ON r.video_id = v.id AND r.position = 0
		WHERE s.video_id = ? ORDER BY s.id`, room)
}

// classify returns a room's sessions that have a replay, with their content. It adds the parts that a
// person has cut out of them.
func classify(program []talks.Talk, sessions []roomSession, parts []talks.Part, now time.Time) (all []roomSession) {
	history := newHistory(program, sessions, parts, now)
	for i, s := range sessions {
		isBetweenTalks := s.talk == "" || s.isAtRefusal
		wasCut := slices.ContainsFunc(parts, func(p talks.Part) bool { return p.Edited && p.Video == s.video })
		switch {
		case s.video == "":
			continue
		case isBetweenTalks && !s.isPrivate && !s.isAdopted:
			continue // the program is not in use, so this is an ordinary replay
		case !isBetweenTalks, !s.isPrivate, wasCut:
			s.content = keptLikeTalk
		case s.isAtRefusal, s.awaitsReview:
			s.content = possibleTalk
		default:
			s.content = history.contentOf(i)
		}
		if s.content == spareTime && s.isAdopted {
			s.content = keptLikeTalk
		}
		all = append(all, s)
	}
	for _, p := range parts {
		isListed := slices.ContainsFunc(all, func(s roomSession) bool { return s.video == p.Video })
		if p.Edited && !isListed {
			cut := roomReplay{video: p.Video, recording: p.Recording, stream: sessions[0].stream, content: keptLikeTalk}
			all = append(all, roomSession{roomReplay: cut})
		}
	}
	return all
}

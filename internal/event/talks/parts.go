package talks

import (
	"context"
	"encoding/json"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Part is one of the replays on a stream's timeline (see the package comment), or the recording that is
// still running.
type Part struct {
	Placement
	Video     string // UUID; "" while the part is being recorded
	VideoID   int64
	Name      string
	Privacy   catalog.Privacy
	Visible   time.Duration // the video's duration
	Recording string        // the session that names the video's recording
	HasVideo  bool

	InOtherAccount, InOtherChannel bool // than the stream

	// Start and End place the part on the stream's timeline, where no parts overlap. End leaves room
	// for the gaps in the recording.
	Start, End time.Time
	// SessionStart is the start of Placement.Session.
	SessionStart time.Time
	// Follows reports that the part begins with the segment after the previous part's last one.
	Follows bool
	// Edited reports that the Placement is stored. Otherwise it comes from the session.
	Edited bool
	// Mark is the number of the mark (the stored start or finish of a talk) at which Placement.Session
	// began.
	Mark int64
	// Reviewed lists the refused talks for which a person has checked what the part's video shows.
	Reviewed []string

	duration   time.Duration // of the whole recording
	sessionEnd time.Time
	hadProgram bool // the session was recorded with a program
}

// Parts lists a stream's parts in order.
func Parts(ctx context.Context, q state.Querier, stream int64) ([]Part, error) {
	with, err := optionalTables(ctx, q)
	if err != nil {
		return nil, err
	}
	// listed pairs each recording with the session s that places it. A session whose replay was edited
	// is represented by rows of replay_part instead. t has the session's data about talks, and m is
	// the mark that was current when the session began.
	all, err := state.List(ctx, q, "parts of a stream", scanPart, with+`,
		listed (session, recording, placement) AS (
			SELECT s.uuid, r.session, '' FROM session s
				LEFT JOIN video v ON v.uuid = s.replay LEFT JOIN recording r ON r.video_id = v.id AND r.position = 0
				WHERE s.video_id = ?1 AND iif(s.end_at = 0, s.save_replay,
					r.session IS NOT NULL AND NOT EXISTS (SELECT 1 FROM parts WHERE recording = r.session))
			UNION ALL
			SELECT s.uuid, p.recording, p.placement FROM session s CROSS JOIN parts p ON p.session = s.uuid WHERE s.video_id = ?1)
		SELECT s.uuid, s.start_at, s.end_at, l.placement, coalesce(r.session, ''), coalesce(r.duration, 0), coalesce(r.has_video, 1),
			coalesce(v.id, 0), coalesce(v.uuid, ''), coalesce(v.name, ''), coalesce(v.privacy, 3), coalesce(v.duration, 0),
			coalesce(v.account_id <> room.account_id, 0), coalesce(v.channel_id <> room.channel_id, 0),
			coalesce((SELECT segment FROM session_continuation WHERE session = s.uuid), 0),
			coalesce((SELECT segment FROM session_continuation WHERE previous = s.uuid), 0),
			t.session IS NOT NULL, coalesce(t.mark, 0), coalesce(t.held, 0), coalesce(m.talk, ''), coalesce(m.unrecorded, 0),
			EXISTS (SELECT 1 FROM late WHERE video_id = s.video_id AND number = t.mark)
		FROM listed l CROSS JOIN session s ON s.uuid = l.session CROSS JOIN video room ON room.id = s.video_id
		LEFT JOIN recording r ON r.session = l.recording LEFT JOIN video v ON v.id = r.video_id
		LEFT JOIN talk_session t ON t.session = s.uuid LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
		ORDER BY s.start_at, s.id, nullif(l.placement, '') ->> 'offset'`, stream)
	if err != nil {
		return nil, err
	}
	place(all)
	return all, addSuspicions(ctx, q, stream, all)
}

// optionalTables returns a WITH clause that defines parts (the stored Placements) and late (the marks
// whose talk got DoNotRecord after it had started). Each is empty until every node has its table.
func optionalTables(ctx context.Context, q state.Querier) (string, error) {
	parts, late := `SELECT '', '', '' WHERE 0`, `SELECT 0, 0 WHERE 0`
	hasParts, err := state.HasTable(ctx, q, PartsTable)
	if err != nil {
		return "", err
	}
	if hasParts {
		parts = `SELECT recording, session, placement FROM replay_part`
	}
	hasLate, err := state.HasTable(ctx, q, lateMarksTable)
	if hasLate {
		late = `SELECT video_id, number FROM talk_marked_late`
	}
	return `WITH parts (recording, session, placement) AS NOT MATERIALIZED (` + parts + `),
		late (video_id, number) AS NOT MATERIALIZED (` + late + `)`, err
}

// scanPart scans a row of the query in Parts. Without a stored Placement, it derives one from the session.
func scanPart(row state.Row) (p Part, err error) {
	var start, end int64
	var stored string
	var held, unrecorded, markedLate bool
	err = row.Scan(&p.Session, &start, &end, &stored, &p.Recording, &p.duration, &p.HasVideo,
		&p.VideoID, &p.Video, &p.Name, &p.Privacy, &p.Visible, &p.InOtherAccount, &p.InOtherChannel,
		&p.FirstSegment, &p.EndSegment, &p.hadProgram, &p.Mark, &held, &p.Talk, &unrecorded, &markedLate)
	if err != nil {
		return p, err
	}
	p.SessionStart, p.sessionEnd, p.Edited = time.UnixMilli(start).UTC(), state.Time(end), stored != ""
	if p.Edited {
		p.Placement = Placement{}
		return p, json.Unmarshal([]byte(stored), &p.Placement)
	}
	// A talk with DoNotRecord is not written, so any media in its session is from other talks. The
	// exception is a talk that got DoNotRecord only after it had started ("marked late").
	if unrecorded && markedLate {
		p.Unrecorded = append(p.Unrecorded, p.Talk)
	} else if unrecorded {
		p.Talk = ""
	}
	// held means that some unrecorded talk may be in the session, but not which one.
	if held {
		p.Unrecorded = append(p.Unrecorded, "")
	}
	return p, nil
}

const (
	// rolloverTolerance is how far a session's start may be from the time of its first segment.
	rolloverTolerance = 15 * time.Second
	// maxDrift is how far the media's clock may get ahead of the node's before it is set back.
	maxDrift = time.Minute
)

// place sets the times of the parts. It needs no media, so all nodes and all ranges agree on them.
func place(all []Part) {
	for i := range all {
		p := &all[i]
		p.Start = p.SessionStart.Add(p.Offset)
		if i > 0 {
			p.placeAfter(&all[i-1])
		}
		p.End = p.Start.Add(max(p.duration, p.Length).Truncate(time.Millisecond))
	}
	// A session that lasted longer than its media may have gaps. Its part extends to the session's end,
	// or to the next part's start if that is earlier.
	for i := range all {
		p := &all[i]
		limit := p.sessionEnd
		if i+1 < len(all) && all[i+1].Start.Before(limit) {
			limit = all[i+1].Start
		}
		if !p.Edited && limit.After(p.End) {
			p.End = limit
		}
	}
}

// placeAfter fits a part to the previous one. A start comes from the node's clock and a length from the
// media, so two parts can overlap or leave a gap although their media is continuous.
func (p *Part) placeAfter(previous *Part) {
	p.Follows = p.FirstSegment != 0 && p.FirstSegment == previous.EndSegment && previous.Video != ""
	overlap := previous.End.Sub(p.Start) // negative for a gap
	timesAreUnreliable := p.hasUnplacedCut() && previous.hasUnplacedCut()
	switch {
	// The media is continuous, so close a small gap or overlap, or any if the times are unreliable.
	case p.Follows && (overlap.Abs() <= rolloverTolerance || timesAreUnreliable):
		p.Start = previous.End
	// The previous part is long and its media has run ahead of the clock, so shorten it. Moving p instead
	// would let the error add up for years on a station that never stops.
	case overlap > rolloverTolerance && overlap <= maxDrift && previous.duration > 2*maxDrift:
		previous.End = p.Start
	case overlap > 0:
		p.Start = previous.End
	}
}

// hasUnplacedCut reports that a release before 0.7.0 has moved one of the part's cuts, so that its
// session's times do not describe it.
func (p *Part) hasUnplacedCut() bool { return !p.Edited && p.Video != "" && p.Recording != p.Session }

// StreamOfReplay is SQL for the ID of the stream that has recorded the video v, or NULL. It needs PartsTable.
const StreamOfReplay = `coalesce((SELECT video_id FROM session WHERE replay = v.uuid AND replay <> ''),
	(SELECT s.video_id FROM recording r CROSS JOIN replay_part p ON p.recording = r.session
		CROSS JOIN session s ON s.uuid = p.session WHERE r.video_id = v.id))`

// StreamOf returns the ID of the stream that a video is, was, or is a part of. It returns
// catalog.ErrNotFound for any other video.
func StreamOf(ctx context.Context, q state.Querier, video string) (int64, error) {
	with, err := optionalTables(ctx, q)
	if err != nil {
		return 0, err
	}
	return state.One(ctx, q, "stream of a replay", catalog.ErrNotFound, state.ScanColumn[int64], with+`
		SELECT id FROM video WHERE uuid = ?1 AND is_live
		UNION ALL SELECT video_id FROM session WHERE replay = ?1 AND replay <> ''
		UNION ALL SELECT s.video_id FROM video v CROSS JOIN recording r ON r.video_id = v.id
			CROSS JOIN parts p ON p.recording = r.session CROSS JOIN session s ON s.uuid = p.session WHERE v.uuid = ?1
		LIMIT 1`, video)
}

// Presses lists a stream's marks in order. Each is a press of the crew that started or finished a talk.
// It leaves out those that were set and passed while the stream was off the air.
func Presses(ctx context.Context, q state.Querier, stream int64) ([]Mark, error) {
	return state.List(ctx, q, "marks", func(row state.Row) (m Mark, err error) {
		err = row.Scan(&m.Number, &m.Segment, &m.Talk, &m.Unrecorded)
		return m, err
	}, `SELECT number, segment, talk, unrecorded FROM talk_mark WHERE video_id = ?1 AND (segment > 0
		OR number IN (SELECT t.mark FROM session s CROSS JOIN talk_session t ON t.session = s.uuid WHERE s.video_id = ?1))
		ORDER BY number`, stream)
}

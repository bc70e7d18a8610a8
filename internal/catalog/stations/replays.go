package stations

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media"
)

// Content tells what a replay holds, which decides when it may be deleted to make room.
type Content int

const (
	// Ordinary is a replay of a stream that does not separate shows from music.
	Ordinary Content = iota
	// Music is the time between a station's shows.
	Music
	// Episode is a show, or a station's replay that its owner has renamed or published by hand. A
	// replay that was cut on the stream's timeline is an episode too if it has any media of one.
	Episode
)

// Replay describes a replay that holds music or an episode.
type Replay struct {
	Stream   media.LiveID
	Content  Content
	Duration time.Duration
	Session  string // names its recording
	// BeginsIn is the session in which the replay begins, unless its recording is that session's
	// own. It is set for a replay that was cut on the timeline, and for the replay of a show's
	// dropouts. That is the fallback music that played while the presenter's source was missing.
	BeginsIn string
	// Overhang is how much younger than its computed age a replay that was cut on the timeline may
	// be. It takes its age from an existing recording, but can end up to this much later.
	Overhang time.Duration
}

// replayRow is what the database knows about a replay's content.
type replayRow struct {
	video, stream      string
	session, beginsIn  string
	duration, overhang time.Duration
	isPrivate          bool
	isRenamed          bool
	isMixed            bool // it was cut on the timeline, and has more than music
	isShow             bool
	betweenShows       bool // false if the stream had no schedule
}

// content classifies a replay by the radio settings of its stream.
func (r replayRow) content(stream Stream) Content {
	switch {
	case r.isShow:
		return Episode
	case stream.Station == nil && stream.Schedule == nil:
		return Ordinary
	case r.isRenamed, r.isMixed:
		return Episode
	// A station that publishes only its shows saves its music as private. If such a replay is not
	// private, the owner has published it by hand.
	case stream.Station.ShowsOnly() && r.isPrivate:
		return Music
	case stream.Station.ShowsOnly():
		return Episode
	case r.betweenShows:
		return Music
	}
	return Ordinary
}

// Replays returns the replays that hold music or an episode, by UUID.
func (s *Store) Replays(ctx context.Context) (map[string]Replay, error) {
	scan := func(row state.Row) (r replayRow, err error) {
		err = row.Scan(&r.video, &r.stream, &r.session, &r.beginsIn, &r.duration, &r.overhang,
			&r.isPrivate, &r.isRenamed, &r.isMixed, &r.isShow, &r.betweenShows)
		return r, err
	}
	rows, err := state.Get(ctx, state.TableReader(s.reader, "episode"), func(q state.Querier) ([]replayRow, error) {
		defaultNameSQL, err := hasDefaultName(ctx, q)
		if err != nil {
			return nil, err
		}
		dropoutsSQL, err := catalog.DropoutTable(ctx, q)
		if err != nil {
			return nil, err
		}
		editedSQL, err := partsTable(ctx, q)
		if err != nil {
			return nil, err
		}
		unconfirmedSQL, err := catalog.UnconfirmedQuery(ctx, q)
		if err != nil {
			return nil, err
		}
		// The table replay (r) joins three kinds of replays: those of whole sessions, those of a
		// show's dropouts, and those that were cut on the timeline (edited). r.show is the show's
		// name, an empty string for music between shows, or NULL if neither is known. Dropouts count
		// as music between shows, and so does edited music. The selected columns are in the order of
		// replayRow's fields.
		return state.List(ctx, q, "replays of stations", scan, `WITH `+dropoutsSQL+`, `+editedSQL+`,
			unconfirmed AS (`+unconfirmedSQL+`),
			replay (video_id, stream_id, dropout_of, show) AS (
				SELECT v.id, s.video_id, '', e.name
					FROM session s CROSS JOIN video v ON v.uuid = s.replay LEFT JOIN episode e ON e.session_id = s.id
					WHERE s.replay <> ''
				UNION ALL SELECT d.video_id, s.video_id, s.uuid, '' FROM dropout_replay d CROSS JOIN session s ON s.id = d.session_id
				UNION ALL SELECT video_id, stream_id, '', iif(is_music, '', NULL) FROM edited)
			SELECT v.uuid, stream.uuid, (SELECT COALESCE(MIN(session), '') FROM recording WHERE video_id = v.id),
				COALESCE(part.begins_in, r.dropout_of), (SELECT COALESCE(SUM(duration), 0) FROM recording WHERE video_id = v.id),
				COALESCE(part.overhang, 0), v.privacy = ? AND v.id NOT IN (SELECT video_id FROM unconfirmed),
				NOT `+defaultNameSQL+`, COALESCE(NOT part.is_music, FALSE),
				COALESCE(r.show <> '', FALSE), r.show IS ''
			FROM replay r
			CROSS JOIN video v ON v.id = r.video_id
			CROSS JOIN video stream ON stream.id = r.stream_id
			LEFT JOIN edited part ON part.video_id = v.id`, catalog.Private)
	})
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, nil
	}
	snap, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	replays := map[string]Replay{}
	for _, row := range rows {
		stream := media.LiveID(row.stream)
		content := row.content(snap.streams[stream])
		if content != Ordinary {
			replays[row.video] = Replay{
				Stream:   stream,
				Content:  content,
				Duration: row.duration,
				Session:  row.session,
				BeginsIn: row.beginsIn,
				Overhang: row.overhang,
			}
		}
	}
	return replays, nil
}

// partsTable returns SQL for a WITH clause that defines the table edited, which lists the replays
// that were cut on a timeline (parts). The table is empty until every node can cut them. For
// begins_in and overhang, see Replay. Both are left empty for a part that uses its session's own
// recording.
func partsTable(ctx context.Context, q state.Querier) (string, error) {
	const table = `edited (video_id, stream_id, is_music, begins_in, overhang) AS `
	exists, err := state.HasTable(ctx, q, "replay_part")
	if exists {
		return table + `(SELECT r.video_id, s.video_id, COALESCE(p.placement ->> 'music', FALSE),
				iif(p.recording = p.session, '', p.session), iif(p.recording = p.session, 0, p.placement ->> 'length')
			FROM replay_part p CROSS JOIN recording r ON r.session = p.recording CROSS JOIN session s ON s.uuid = p.session)`, nil
	}
	return table + `(SELECT 0, 0, FALSE, '', 0 WHERE 0)`, err
}

// MusicKept returns the total length of a station's recordings of music.
func (s *Store) MusicKept(ctx context.Context, id media.LiveID) (time.Duration, error) {
	replays, err := s.Replays(ctx)
	var total time.Duration
	for _, r := range replays {
		if r.Stream == id && r.Content == Music {
			total += r.Duration
		}
	}
	return total, err
}

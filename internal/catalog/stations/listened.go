package stations

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// listenedTable defines the table listened, which sums up the measured seconds in watch_time by the
// hour and the show. The older table listening has only estimates, and applies to the hours that
// listened lacks. Measuring can begin in the middle of an hour. The first trigger then copies that
// hour's estimate so far into listened, so that its earlier minutes still count.
const listenedTable = `
ALTER TABLE watch_time ADD COLUMN show TEXT; -- NULL unless the stream is a station

CREATE TABLE listened (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	hour INTEGER NOT NULL, -- since 1970
	show TEXT NOT NULL, -- empty between shows
	estimated INTEGER NOT NULL,
	seconds INTEGER NOT NULL, -- of all listeners
	peak INTEGER NOT NULL,
	PRIMARY KEY (video_id, hour, show, estimated)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER listened_counted AFTER INSERT ON watch_time WHEN NEW.show IS NOT NULL BEGIN
	INSERT INTO listened SELECT video_id, hour, '', 1, minutes * 60, peak FROM listening l
		WHERE video_id = (SELECT video_id FROM session WHERE uuid = NEW.session) AND hour = NEW.minute / 60
		AND NOT EXISTS (SELECT 1 FROM listened WHERE video_id = l.video_id AND hour = l.hour);
	INSERT INTO listened SELECT video_id, NEW.minute / 60, NEW.show, 0, NEW.seconds, NEW.viewers` + addListened + `
CREATE TRIGGER listened_recounted AFTER UPDATE ON watch_time WHEN NEW.show IS NOT NULL BEGIN
	INSERT INTO listened SELECT video_id, NEW.minute / 60, NEW.show, 0, NEW.seconds - OLD.seconds, NEW.viewers` + addListened

// addListened is the shared end of both triggers. It adds the selected row to its hour's totals.
const addListened = ` FROM session WHERE uuid = NEW.session
		ON CONFLICT DO UPDATE SET seconds = seconds + excluded.seconds, peak = max(peak, excluded.peak);
END;`

// Listened is a station's audience in one hour, or in the part of it that belongs to one show.
type Listened struct {
	Hour    time.Time // a full hour in UTC
	Show    string    // empty between shows, and in an estimate
	Seconds int64     // of all listeners together
	Peak    int       // the highest number of listeners at once
	// Estimated means that Seconds adds up each minute's peak, and is therefore too high.
	Estimated bool
}

// Listening returns a stream's audience in the range [from, to), in no particular order. Both times
// are rounded down to the hour in UTC.
func (s *Store) Listening(ctx context.Context, video int64, from, to time.Time) ([]Listened, error) {
	const inRange = ` WHERE video_id = ?1 AND hour >= ?2 AND hour < ?3`
	return state.Get(ctx, state.TableReader(s.reader, "listening"), func(q state.Querier) ([]Listened, error) {
		isMeasuring, err := state.HasTable(ctx, q, "listened")
		if err != nil {
			return nil, err
		}
		// The table listening has estimates, so the query selects 1 for Estimated. Once the table
		// listened exists, its measurements replace the estimates of the hours that it covers.
		query := `SELECT hour, '', minutes * 60, peak, 1 FROM listening` + inRange
		if isMeasuring {
			query += ` AND hour NOT IN (SELECT hour FROM listened` + inRange + `)
				UNION ALL SELECT hour, show, seconds, peak, estimated FROM listened` + inRange
		}
		return state.List(ctx, q, "listening time", scanListened, query, video, from.Unix()/3600, to.Unix()/3600)
	})
}

func scanListened(r state.Row) (l Listened, err error) {
	var hour int64
	err = r.Scan(&hour, &l.Show, &l.Seconds, &l.Peak, &l.Estimated)
	l.Hour = time.Unix(hour*3600, 0).UTC()
	return l, err
}

// ShowAt returns the name of the show that a station has scheduled at a time, or "".
func (s *Store) ShowAt(ctx context.Context, video string, at time.Time) (name string, isStation bool, err error) {
	stream, err := s.Get(ctx, media.LiveID(video))
	if airing := stream.Schedule.At(at); airing != nil && airing.Show {
		name = airing.Name
	}
	return name, stream.Station != nil, err
}

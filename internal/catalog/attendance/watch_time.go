package attendance

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/cluster/state"
)

// watchTimeTable holds the viewers and the watch time of each minute of a conference talk. Unlike
// the rows of the table attendance, these are kept even if the talk has no replay. The table also
// holds the last few days of radio stations' listening time (see saveListened). When the clock is
// corrected, only the stations' rows are moved.
const watchTimeTable = `
CREATE TABLE watch_time (
	session TEXT NOT NULL REFERENCES session (uuid) ON DELETE CASCADE,
	minute INTEGER NOT NULL, -- only tells a session's rows apart, so clock corrections ignore it
	viewers INTEGER NOT NULL,
	seconds INTEGER NOT NULL, -- of all viewers together
	PRIMARY KEY (session, minute)
) STRICT, WITHOUT ROWID;`

// count is the audience of one minute.
type count struct {
	viewers int           // the highest number at once
	watched time.Duration // by all viewers together
	movedBy int64         // minutes by which the clock has since been corrected
}

// minutes maps minutes since 1970 to their audience.
type minutes map[int64]count

// saveCountsV2 is like saveCounts, and also stores the watch time of a talk or a station.
type saveCountsV2 struct {
	Session string     `json:"session"`
	Counts  [][3]int64 `json:"counts"` // minute, viewers and seconds watched
	// Shows is set for a station. It has the name of each count's show, or "".
	Shows []string `json:"shows,omitempty"`
}

// keepHigherCount ends an INSERT. If the minute is already stored, it keeps the higher values.
const keepHigherCount = ` ON CONFLICT DO UPDATE SET viewers = max(viewers, excluded.viewers), seconds = max(seconds, excluded.seconds)`

func (saveCountsV2) Kind() string { return "attendance.save/2" }

// withoutWatchTime returns the older command, which stores only each minute's viewers.
func (c saveCountsV2) withoutWatchTime() saveCounts {
	old := saveCounts{Session: c.Session}
	for _, count := range c.Counts {
		old.Counts = append(old.Counts, [2]int64{count[0], count[1]})
	}
	return old
}

func (c saveCountsV2) Apply(tx *state.Tx) (any, error) {
	for _, table := range []string{"watch_time", "talk_session"} {
		if err := tx.RequireTable(table); err != nil {
			return nil, err
		}
	}
	if err := c.saveListened(tx); err != nil {
		return nil, err
	}
	for _, count := range c.Counts {
		// Insert the minute (?2), viewers (?3) and seconds (?4), but only if the session is a talk.
		_, err := tx.Exec(`INSERT INTO watch_time (session, minute, viewers, seconds) SELECT uuid, ?2, ?3, ?4 FROM session
			WHERE uuid = ?1 AND EXISTS (SELECT 1 FROM talk_session WHERE session = ?1)`+keepHigherCount,
			c.Session, count[0], count[1], count[2])
		if err != nil {
			return nil, err
		}
	}
	return c.withoutWatchTime().Apply(tx)
}

// Total is the live audience of a talk.
type Total struct {
	Peak    int           // the highest number of viewers at once
	Watched time.Duration // by all viewers together; 0 if Shoal 0.4.0 did the counting
}

// Total returns the audience of a talk's session, including the counts that are not saved yet.
func (r *Recorder) Total(ctx context.Context, session string) (total Total, err error) {
	all, err := r.watchTime(ctx, session)
	for _, c := range all {
		total.Peak = max(total.Peak, c.viewers)
		total.Watched += c.watched
	}
	return total, err
}

// Interval is the audience of the part of a minute that lies in one session.
type Interval struct {
	Start, End time.Time
	Total
}

// Intervals divides the Total of a session that ran from start to end into its minutes, in no
// particular order. Minutes without viewers are omitted.
func (r *Recorder) Intervals(ctx context.Context, session string, start, end time.Time) ([]Interval, error) {
	all, err := r.watchTime(ctx, session)
	if err != nil {
		return nil, err
	}
	corrected, err := r.Counts(ctx, session)
	if err != nil {
		return nil, err
	}
	// A correction of the clock moves the session and its Counts, but not the watch time that was
	// saved before the correction. Such misdated minutes now lie outside the session. They were the
	// session's first minutes with viewers, so shift them until the earliest one falls on the first
	// minute of the corrected Counts.
	isMisdated := func(minute int64) bool { return minute < minuteOf(start) || minute > minuteOf(end)+1 }
	misdated := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(minute int64) bool { return !isMisdated(minute) })
	var correction int64
	if len(misdated) > 0 {
		first := minuteOf(start)
		if len(corrected) > 0 {
			first = slices.Min(slices.Collect(maps.Keys(corrected)))
		}
		correction = first - slices.Min(misdated)
	}
	var intervals []Interval
	for minute, c := range all {
		if isMisdated(minute) {
			minute += correction
		}
		// Keep the minute within the session. The session does not include the instant end.
		minute = min(max(minute, minuteOf(start)), minuteOf(end.Add(-time.Millisecond)))
		intervals = append(intervals, Interval{
			Start: time.UnixMilli(max(minute*60_000, start.UnixMilli())),
			End:   time.UnixMilli(min((minute+1)*60_000, end.UnixMilli())),
			Total: Total{Peak: c.viewers, Watched: c.watched},
		})
	}
	return intervals, nil
}

// watchTime returns the minutes of a talk's session, including those that are not saved yet.
func (r *Recorder) watchTime(ctx context.Context, session string) (minutes, error) {
	all := minutes{}
	maps.Copy(all, r.pending(session)) // read first, or a concurrent save could hide counts
	// The query converts seconds to nanoseconds, the unit of time.Duration.
	err := state.TableReader(r.opts.Reader, "watch_time").Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "watch time", func(row state.Row) error {
			var minute int64
			var saved count
			err := row.Scan(&minute, &saved.viewers, &saved.watched)
			// A minute can be both saved and still in memory. Count it once, with the higher values.
			all[minute] = count{viewers: max(saved.viewers, all[minute].viewers), watched: max(saved.watched, all[minute].watched)}
			return err
		}, `SELECT minute, viewers, seconds * 1000000000 FROM watch_time WHERE session = ?`, session)
	})
	if err != nil {
		return nil, err
	}
	if len(all) > 0 {
		return all, nil
	}
	// Shoal 0.4.0 wrote only the table attendance, which gives the viewers but no watch time.
	older, err := loadCounts(ctx, r.opts.Reader, session, 0)
	for minute, viewers := range older {
		all[minute] = count{viewers: viewers}
	}
	return all, err
}

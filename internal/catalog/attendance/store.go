// Package attendance records how many viewers a broadcast had in each minute. It stores totals
// only, and no data about individual viewers.
package attendance

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Register adds the tables and the commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "attendance", Steps: []string{tables}})
	reg.AddSince(state.CommandSetSecondRelease, saveCounts{})
	reg.AddSchema(state.Schema{Package: "watch_time", Steps: []string{watchTimeTable}})
	reg.AddSince(state.CommandSet050, saveCountsV2{})
}

// tables is schema version 1. A broadcast's rows are deleted with its recording. If it has no
// recording, they are deleted with its session. A replay outlives the session row when its
// permanent stream is deleted, so there is no foreign key.
const tables = `
CREATE TABLE attendance (
	session TEXT NOT NULL,
	minute INTEGER NOT NULL, -- since 1970
	viewers INTEGER NOT NULL,
	PRIMARY KEY (session, minute)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER attendance_recording AFTER DELETE ON recording BEGIN
	DELETE FROM attendance WHERE session = OLD.session;
END;
CREATE TRIGGER attendance_session AFTER DELETE ON session WHEN NOT EXISTS (SELECT 1 FROM recording WHERE session = OLD.uuid) BEGIN
	DELETE FROM attendance WHERE session = OLD.uuid;
END;`

// Counts maps minutes since 1970 to the highest number of viewers. Minutes without viewers are
// omitted.
type Counts map[int64]int

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }

// loadCounts returns a broadcast's saved counts, starting at firstMinute.
func loadCounts(ctx context.Context, r state.Reader, session string, firstMinute int64) (Counts, error) {
	counts := Counts{}
	err := state.TableReader(r, "attendance").Read(ctx, func(q state.Querier) error {
		_, err := state.List(ctx, q, "audience history", func(r state.Row) (minute int64, err error) {
			var viewers int
			err = r.Scan(&minute, &viewers)
			counts[minute] = viewers
			return minute, err
		}, `SELECT minute, viewers FROM attendance WHERE session = ? AND minute >= ?`, session, firstMinute)
		return err
	})
	return counts, err
}

// saveCounts is the command that stores counts. It keeps the higher value for each minute, so it is
// safe to repeat.
type saveCounts struct {
	Session string     `json:"session"`
	Counts  [][2]int64 `json:"counts"` // minute and viewers
}

func (saveCounts) Kind() string { return "attendance.save/1" }

func (c saveCounts) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("attendance"); err != nil {
		return nil, err
	}
	for _, count := range c.Counts {
		if _, err := tx.Exec(`INSERT INTO attendance (session, minute, viewers) SELECT ?1, ?2, ?3
			WHERE EXISTS (SELECT 1 FROM session WHERE uuid = ?1) OR EXISTS (SELECT 1 FROM recording WHERE session = ?1)
			ON CONFLICT DO UPDATE SET viewers = max(viewers, excluded.viewers)`, c.Session, count[0], count[1]); err != nil {
			return nil, err
		}
	}
	// Without a replay, only the last 30 days of a stream's latest broadcast are kept. In the query,
	// "this" is the command's session, and s is that or an earlier session of the same stream. A
	// running session (end_at = 0) that will save a replay is spared.
	_, err := tx.Exec(`DELETE FROM attendance WHERE (session <> ?1 OR minute < ?2) AND session IN (
		SELECT s.uuid FROM session this JOIN session s ON s.video_id = this.video_id AND s.id <= this.id
		WHERE this.uuid = ?1 AND s.replay = '' AND (s.end_at <> 0 OR NOT s.save_replay))`, c.Session, tx.Now().Unix()/60-30*24*60)
	return nil, err
}

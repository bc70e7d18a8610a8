package attendance

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// shows returns the name of the radio show that was scheduled in each of the sorted minutes, which
// count from 1970. It returns nil if the stream is not a radio station.
func (r *Recorder) shows(ctx context.Context, video string, sorted []int64, counts minutes) (names []string, err error) {
	if r.opts.Show == nil {
		return nil, nil
	}
	for _, minute := range sorted {
		// A correction of the clock has moved this count by movedBy minutes. The station chose its
		// show before that correction, so look up the uncorrected time.
		scheduled := minute - counts[minute].movedBy
		name, isStation, err := r.opts.Show(ctx, video, time.Unix(scheduled*60, 0))
		if err != nil {
			return nil, err
		}
		if !isStation {
			return nil, nil
		}
		names = append(names, name)
	}
	return names, nil
}

// saveListened stores a station's counts in watch_time, with one row per minute. Triggers of
// package stations add those rows to the totals in the table listened. A node may save a minute
// again, and its row then keeps it from being added twice. Once no node can do that, the row is
// deleted.
func (c saveCountsV2) saveListened(tx *state.Tx) error {
	const keptMinutes = 2 * 24 * 60 // longer than a node keeps unsaved counts (maxAge)
	// Only a station has a show for each count.
	if len(c.Shows) != len(c.Counts) {
		return nil
	}
	if err := tx.RequireTable("listened"); err != nil {
		return err
	}
	// Delete the stations' old minutes. Only a station's rows have a show, and the rows of
	// conference talks are kept.
	_, err := tx.Exec(`DELETE FROM watch_time WHERE show IS NOT NULL AND minute < ?
		AND session NOT IN (SELECT session FROM talk_session)`, minuteOf(tx.Now())-keptMinutes)
	if err != nil {
		return err
	}
	// Each count holds a minute, its viewers and the seconds watched.
	for i, count := range c.Counts {
		_, err := tx.Exec(`INSERT INTO watch_time SELECT uuid, ?2, ?3, ?4, ?5 FROM session WHERE uuid = ?1`+keepHigherCount,
			c.Session, count[0], count[1], count[2], c.Shows[i])
		if err != nil {
			return err
		}
	}
	return nil
}

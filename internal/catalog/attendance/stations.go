package attendance

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// shows returns the show of each of a stream's minutes, or nil if the stream is not a station.
func (r *Recorder) shows(ctx context.Context, video string, sorted []int64, counts minutes) (names []string, err error) {
	if r.opts.Show == nil {
		return nil, nil
	}
	for _, minute := range sorted {
		// If the clock was corrected, the station chose its show by the old time, so look that time
		// up.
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

// saveListened stores a station's minutes, which the triggers of package stations add up. A minute
// is kept only while a node might save it again, so that it never counts twice.
func (c saveCountsV2) saveListened(tx *state.Tx) error {
	const keptMinutes = 2 * 24 * 60 // longer than maxAge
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

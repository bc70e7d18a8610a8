package redate

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// shiftV2 is like shift, and also moves the listener statistics of package stations.
//
// The statistics are totals by the hour, which triggers compute from the minutes in the table
// watch_time. The totals cannot simply be moved: a clock step is rarely whole hours, and the first
// hour may also hold correct minutes from before a restart. moveListeners therefore works in three
// steps:
//   - It takes the minutes that are still in watch_time out of the totals.
//   - It moves what remains of the totals by the step, rounded to whole hours.
//   - It inserts the minutes again with their corrected times.
type shiftV2 shift

func (shiftV2) Kind() string { return "redate.shift/2" }

// In these statements, ?1 and ?2 are the first and the last minute to move. ?3 is the step in minutes,
// and ?4 in hours.
const (
	// The touched hours are those that contain a minute to move, and touchedMinutes selects all of
	// a station's minutes in them. The moved hours are those that start with a minute to move.
	touchedHours   = ` BETWEEN ?1 / 60 AND ?2 / 60`
	touchedMinutes = ` show IS NOT NULL AND minute / 60` + touchedHours
	movedHours     = ` hour * 60` + inRange

	// readMinutes returns the touched minutes as JSON, with their times already corrected.
	readMinutes = `SELECT json_group_array(json_array(session, minute + iif(minute` + inRange + `, ?3, 0), viewers, seconds, show)
		ORDER BY session, minute) FROM watch_time WHERE` + touchedMinutes
)

// listenerUpdates holds the statements that run between readMinutes and restoreMinutes. The table
// listened has measured totals by the hour, and listening has estimates, which apply to the hours
// that listened lacks.
var listenerUpdates = []string{
	// Delete the estimates of measured hours. Otherwise they would reappear once the measurements
	// have moved.
	`DELETE FROM listening WHERE (video_id, hour) IN (SELECT video_id, hour FROM listened WHERE hour` + touchedHours + `)`,

	// A trigger subtracts the seconds from the totals.
	`UPDATE watch_time SET seconds = 0 WHERE` + touchedMinutes,
	`DELETE FROM watch_time WHERE` + touchedMinutes,
	`DELETE FROM listened WHERE seconds = 0 AND hour` + touchedHours,

	// The hour is in the primary key, so a moved row could collide with one that has not moved yet.
	// The rows are therefore negated first, and then added to their new hour.
	`UPDATE listened SET hour = -hour WHERE` + movedHours,
	`INSERT INTO listened SELECT video_id, ?4 - hour, show, estimated, seconds, peak FROM listened WHERE hour < 0
		ON CONFLICT DO UPDATE SET seconds = seconds + excluded.seconds, peak = max(peak, excluded.peak)`,
	`DELETE FROM listened WHERE hour < 0`,
	`UPDATE listening SET hour = -hour WHERE` + movedHours,
	`INSERT INTO listening SELECT video_id, ?4 - hour, minutes, peak FROM listening WHERE hour < 0
		ON CONFLICT DO UPDATE SET minutes = minutes + excluded.minutes, peak = max(peak, excluded.peak)`,
	`DELETE FROM listening WHERE hour < 0`,
}

// restoreMinutes inserts the result of readMinutes, which triggers add to the totals.
const restoreMinutes = `INSERT INTO watch_time (session, minute, viewers, seconds, show)
	SELECT value ->> 0, value ->> 1, value ->> 2, value ->> 3, value ->> 4 FROM json_each(?) ORDER BY key
	ON CONFLICT DO UPDATE SET seconds = seconds + excluded.seconds, viewers = max(viewers, excluded.viewers)`

func (c shiftV2) Apply(tx *state.Tx) (any, error) {
	if err := c.moveListeners(tx); err != nil {
		return nil, fmt.Errorf("move listener statistics: %w", err)
	}
	return shift(c).Apply(tx)
}

func (c shiftV2) moveListeners(tx *state.Tx) error {
	const minute = 60_000 // milliseconds
	ctx := context.Background()
	migrated, err := state.HasTable(ctx, tx, "listened")
	if err != nil {
		return err
	}
	if !migrated {
		return nil
	}
	// The first minute to move is From, rounded up. It is at least 1, because 0 means no date.
	first := (max(c.From, 1)-1)/minute + 1
	step := time.Duration(c.By) * time.Millisecond
	hours := int64(step.Round(time.Hour) / time.Hour)
	args := []any{first, c.To / minute, c.By / minute, hours}
	minutes, err := state.Value[string](ctx, tx, "watch time", readMinutes, args...)
	if err != nil {
		return err
	}
	for _, statement := range listenerUpdates {
		if _, err := tx.Exec(statement, args...); err != nil {
			return err
		}
	}
	_, err = tx.Exec(restoreMinutes, minutes)
	return err
}

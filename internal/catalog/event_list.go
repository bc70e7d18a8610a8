package catalog

import (
	"fmt"
	"time"
)

// nextStart returns an SQL expression for a listed video's next start time. The expression is NULL
// for a video without an upcoming start time.
func (l *lister) nextStart() (string, error) {
	migrated, err := hasEvents(l.ctx, l.q)
	if err != nil {
		return "NULL", err
	}
	if !migrated {
		return "NULL", nil
	}
	return fmt.Sprintf(nextStartSQL, time.Now().Add(-lateStartWindow).UnixMilli()), nil
}

// applySchedule adds the condition of VideoFilter.OnlyScheduled and the order of ByNextStart.
func (l *lister) applySchedule(extra *conditions) error {
	if !l.filter.OnlyScheduled && !l.filter.ByNextStart {
		return nil
	}
	// A blocked user's stream cannot start.
	extra.where += fmt.Sprintf(` AND (v.class %% 256 / 4 <> %d OR NOT EXISTS (
		SELECT 1 FROM account owner CROSS JOIN user u ON u.id = owner.user_id
		WHERE owner.id = v.account_id AND u.blocked))`, WaitingForLive)
	nextStartExpr, err := l.nextStart()
	if l.filter.OnlyScheduled {
		// Keep a waiting stream only if it has a next start. The indexed column class packs several
		// fields (see tables in schema.go), and class % 256 / 4 is the video's state. Using it
		// saves SQLite from reading the rows of videos that are not waiting.
		extra.where += fmt.Sprintf(` AND (v.class %% 256 / 4 <> %d OR %s IS NOT NULL)`, WaitingForLive, nextStartExpr)
	}
	if l.filter.ByNextStart {
		extra.where += ` AND v.is_live`
		// The direction follows the whole expression, so it applies only to v.id: the earliest start
		// comes first, and ties are ordered from newest to oldest.
		l.sort, l.direction = videoSort{column: nextStartExpr + ` NULLS LAST, v.id`}, " DESC"
	}
	return err
}

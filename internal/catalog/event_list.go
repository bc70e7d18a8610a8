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
	nextStartExpr, err := l.nextStart()
	if l.filter.OnlyScheduled {
		// Read the video's state from its class (see tables), because the class is in the indexes.
		// SQLite then does not have to read the rows of videos that are not waiting.
		extra.where += fmt.Sprintf(` AND (v.class %% 256 / 4 <> %d OR %s IS NOT NULL)`, WaitingForLive, nextStartExpr)
	}
	if l.filter.ByNextStart {
		extra.where += ` AND v.is_live`
		l.sort, l.direction = videoSort{column: nextStartExpr + ` NULLS LAST, v.id`}, " DESC"
	}
	return err
}

package publishing

import (
	"context"
	"errors"
	"time"

	"shoal/internal/storage/publishing/remote"
)

// PeerTube calls a video published once its largest resolution is ready. The smaller ones may still
// fail, above all if a change of privacy has moved the file from which they are transcoded. An
// account cannot ask whether such jobs remain, so a copy is "watched" after each change: checked
// again at growing intervals.
const watchPeriod = 24 * time.Hour

func (t *transfer) isWatched() bool { return !t.WatchedSince.IsZero() }

// watchCopy checks a watched copy once. If the copy no longer plays, it clears Playable, so that the
// queue runs stepCheck, which reports the cause. Only a successful check ends the watch, so a node
// that was offline for days still finds a failure.
func (q *Queue) watchCopy(ctx context.Context, it *item) error {
	err := q.account(it.to).CheckPlayable(ctx, it.Ref)
	if errors.Is(err, remote.ErrUnusable) || remote.ReasonOf(err) == remote.Moderation {
		return q.save(ctx, it, func(c *videoCopy) { c.Playable = false })
	}
	if err != nil {
		return err
	}
	if !q.hasPassed(watchPeriod, it.WatchedSince) {
		return nil
	}
	return q.save(ctx, it, func(c *videoCopy) { c.WatchedSince = time.Time{} })
}

// hasPassed reports whether a period has passed since start. A clock that is set back by more than the
// period ends it too.
func (q *Queue) hasPassed(period time.Duration, start time.Time) bool {
	return q.Cluster.Node.Now().Sub(start).Abs() > period
}

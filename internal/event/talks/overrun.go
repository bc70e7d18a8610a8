package talks

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

const (
	// A refused talk may exceed its planned length by half, within these limits.
	minOverrun, maxOverrun = 5 * time.Minute, 15 * time.Minute
	// maxHeadStart limits the extra time for a talk that was started before its planned start. A
	// larger difference means that the talk was moved, or that the clock is wrong.
	maxHeadStart = 15 * time.Minute
)

var refusalOverrun = &health.Reason{
	Code:         "refusal_overrun",
	Audience:     health.Owners,
	Page:         health.StudioPage,
	EmailedSince: health.Release080,
}

// RefusalOverruns reports whether a refused talk has run so long that the crew has probably forgotten
// to start the next one. It measures from the talk's real start, because the day may run late.
func RefusalOverruns(talk *Talk, startedAt, now time.Time) bool {
	length := talk.End.Sub(talk.Start)
	headStart := min(max(talk.Start.Sub(startedAt), 0), maxHeadStart)
	return now.Sub(startedAt) > headStart+length+min(max(length/2, minOverrun), maxOverrun)
}

// runningRefusal is the refused talk for which a stream's recording is paused.
type runningRefusal struct {
	talk      string
	startedAt time.Time // has a monotonic reading, so that setting the clock does not change its age
}

// overrunCheck holds the state of Starter.OverrunCheck.
type overrunCheck struct {
	StarterOptions
	running map[media.LiveID]runningRefusal
}

// OverrunCheck reports this node's broadcasts that lose their replays to a refused talk that nobody has
// finished.
func (s *Starter) OverrunCheck() health.Check {
	c := &overrunCheck{StarterOptions: s.opts}
	return health.Check{Name: "refused_talk", Scope: health.OfBroadcast, Reasons: []*health.Reason{refusalOverrun}, Observe: c.observe}
}

func (c *overrunCheck) observe(ctx context.Context) ([]health.Result, error) {
	var results []health.Result
	running := map[media.LiveID]runningRefusal{}
	for _, s := range c.Lives.Local() {
		if s.Recording.Pause != broadcast.PausedForRefusal {
			continue
		}
		stream, _, err := c.Holds.library.Stream(s.ID)
		if err != nil {
			return nil, err
		}
		if stream.Live == nil || !stream.Live.SaveReplay {
			continue
		}
		talk, err := c.refusedTalk(ctx, stream.ID)
		if err != nil {
			return nil, err
		}
		r, isKnown := c.running[s.ID]
		if !isKnown || r.talk != talk.ID {
			age, err := c.Store.timeSinceAired(ctx, stream.ID, talk.ID)
			if err != nil {
				return nil, err
			}
			r = runningRefusal{talk: talk.ID, startedAt: time.Now().Add(-age)}
		}
		running[s.ID] = r
		if RefusalOverruns(talk, r.startedAt, time.Now()) {
			results = append(results, refusalOverrun.Broken(string(s.ID), ""))
		}
	}
	c.running = running
	return results, nil
}

// refusedTalk returns a stream's current talk. If the program no longer has that talk, the result is
// the zero Talk, which is due to end at once.
func (c *overrunCheck) refusedTalk(ctx context.Context, stream int64) (*Talk, error) {
	if held := c.Holds.Talk(stream); held != nil {
		return held, nil
	}
	p, err := c.Store.Get(ctx, stream)
	if p.Now == nil {
		return &Talk{}, err
	}
	return p.Now, err
}

// timeSinceAired returns the age of the first session under a stream's current mark, so that a restart
// or a failover does not put off the alert. It is 0 if the mark has no session, or is another talk's.
func (s *Store) timeSinceAired(ctx context.Context, stream int64, talk string) (time.Duration, error) {
	start, err := state.Get(ctx, s.reader, func(q state.Querier) (int64, error) {
		return state.Value[int64](ctx, q, "start of current talk", `SELECT coalesce(min(s.start_at), 0)`+sessionTables+`
			WHERE s.video_id = ?1 AND m.talk = ?2 AND m.number = (SELECT number FROM talk_current WHERE video_id = ?1)`, stream, talk)
	})
	if start == 0 {
		return 0, err
	}
	return max(time.Since(time.UnixMilli(start)), 0), err
}

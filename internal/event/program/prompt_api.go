package program

import (
	"context"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

type streamTalk struct {
	stream int64
	talk   string
}

// sightings remembers when this node first saw each talk running. It is safe for concurrent use.
type sightings interface {
	ContainsOrAdd(streamTalk, time.Time) (found, evicted bool)
	Get(streamTalk) (time.Time, bool)
}

func newSightings() sightings {
	cache, _ := lru.New[streamTalk, time.Time](4 * maxCachedStreams) // fails only for a size below 1
	return cache
}

type promptQuery struct {
	Now int64 `json:"now" rule:"min=0" doc:"The caller's time, in milliseconds since 1970. It counts while the server's clock is not confirmed."`
}

type promptReply struct {
	Prompt *Prompt `json:"prompt"`
}

func (r *Routes) getPrompt(c *api.Call, q *promptQuery, _ *api.None) (promptReply, error) {
	var callerTime time.Time
	if q.Now > 0 {
		callerTime = time.UnixMilli(q.Now)
	}
	p, err := r.Prompt(c.Context(), &c.Video, callerTime)
	return promptReply{p}, err
}

// Prompt returns what a stream's crew should press now, or nil. callerTime counts while the node's
// clock is not confirmed, and may be zero. Prompt does not check access.
func (r *Routes) Prompt(ctx context.Context, stream *catalog.Video, callerTime time.Time) (*Prompt, error) {
	status, isKnown := r.o.Lives.Get(stream.LiveID())
	isOnAir := isKnown && status.State.IsOpen()
	isPaused := r.o.Lives.IsPaused(stream.LiveID())
	if !isOnAir {
		return nil, nil
	}
	p, err := r.load(ctx, stream.ID)
	if err != nil {
		return nil, err
	}
	now := r.promptTime(stream.ID, callerTime)
	state := room{talks: p.Talks, current: p.Now, last: p.lastTalk(), isPaused: isPaused}
	if state.last >= 0 {
		state.lastStart, err = r.startTime(ctx, stream.ID, p.Talks[state.last].ID, state.inTalk(), now)
		if err != nil {
			return nil, err
		}
	}
	return state.prompt(now), nil
}

// startTime returns when the crew started a talk, by the clock that gave now, or zero if unknown.
func (r *Routes) startTime(ctx context.Context, stream int64, talk string, isRunning bool, now time.Time) (time.Time, error) {
	stored, err := r.o.Store.FirstAired(ctx, stream, talk)
	if err != nil {
		return time.Time{}, err
	}
	if !stored.IsZero() {
		// stored is by the cluster's clock, which may be wrong. Its age by that clock is still right.
		return now.Add(-r.o.ClusterTime().Sub(stored)), nil
	}
	// A talk has no session until the next keyframe, and none at all in a room without replays. Use the
	// time at which this node first saw it running.
	key := streamTalk{stream, talk}
	if isRunning {
		r.firstSeen.ContainsOrAdd(key, time.Now())
	}
	seen, ok := r.firstSeen.Get(key)
	if !ok {
		return time.Time{}, nil
	}
	return now.Add(-time.Since(seen)), nil
}

// lastTalk returns the index of the last entry before s.Next that is no break, or -1. That is the talk
// that the crew has reached.
func (s *snapshot) lastTalk() int {
	next := len(s.Talks)
	if s.Next != nil {
		next = slices.IndexFunc(s.Talks, func(t talks.Talk) bool { return t.ID == s.Next.ID })
	}
	last := next - 1
	for last >= 0 && slices.Contains(s.breaks, s.Talks[last].ID) {
		last--
	}
	return last
}

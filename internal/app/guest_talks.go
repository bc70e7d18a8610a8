package app

import (
	"context"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/event/collections"
	"shoal/internal/event/program"
	"shoal/internal/event/talks"
	"shoal/internal/sys/memo"
)

// guestTalks gives the API the talks of rooms and replays. Both are cached until the replicated
// state changes, because every guest's home page lists them.
type guestTalks struct {
	programs *program.Routes
	store    *talks.Store
	index    func() uint64
	now      func() time.Time
	recorded memo.Cache[replayVersion, *shape.RecordedTalk]
}

// replayVersion includes the description, because the caller may have read it at an earlier index.
type replayVersion struct{ uuid, description string }

func (n *features) newGuestTalks() guestTalks {
	const cachedReplays = 256
	return guestTalks{
		programs: n.programs,
		store:    n.register.Talks,
		index:    n.queue.Index,
		now:      n.cluster.Now,
		recorded: memo.New[replayVersion, *shape.RecordedTalk](cachedReplays),
	}
}

func (g guestTalks) RecordedTalk(ctx context.Context, v *catalog.Video) (*shape.RecordedTalk, error) {
	key := replayVersion{uuid: v.UUID, description: v.Description}
	return memo.Load(g.recorded, g.index(), key, func() (*shape.RecordedTalk, error) {
		d, err := g.store.Details(ctx, v)
		if err != nil {
			return nil, err
		}
		if d == nil {
			return nil, nil
		}
		return &shape.RecordedTalk{Speakers: d.Speakers, Room: d.Room, Date: d.Date, Abstract: d.Abstract}, nil
	})
}

func (g guestTalks) Lineup(ctx context.Context, stream int64) (*shape.Lineup, error) {
	current, err := g.programs.Current(ctx, stream)
	if err != nil {
		return nil, err
	}
	if current.Count == 0 {
		return nil, nil
	}
	event, err := g.programs.Period(ctx, stream, g.now(), collections.EventGap)
	if err != nil {
		return nil, err
	}
	return &shape.Lineup{
		Revision: current.Revision,
		Start:    event.Start,
		End:      event.End,
		Now:      lineupTalk(current.Now),
		Next:     lineupTalk(current.Next),
	}, nil
}

func lineupTalk(t *talks.Talk) *shape.LineupTalk {
	if t == nil {
		return nil
	}
	return &shape.LineupTalk{ID: t.ID, Title: t.Title, Speakers: t.Speakers, Start: t.Start, DoNotRecord: t.DoNotRecord}
}

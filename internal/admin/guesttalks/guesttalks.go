// Package guesttalks gives the REST API the talks of rooms and replays, in the API's own types.
package guesttalks

import (
	"context"

	"shoal/cluster"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/offline"
	"shoal/internal/event/collections"
	"shoal/internal/event/eventname"
	"shoal/internal/event/program"
	"shoal/internal/event/talks"
	"shoal/internal/sys/memo"
)

// cachedReplays is the number of replays whose talks are kept.
const cachedReplays = 256

// Source caches its results until the replicated state changes, because every guest's home page lists
// them.
type Source struct {
	programs *program.Routes
	store    *talks.Store
	names    *eventname.Store
	queue    *offline.Queue
	cluster  *cluster.Node
	recorded memo.Cache[replayVersion, *shape.RecordedTalk]
}

// replayVersion is the cache's key. It includes the description, because the caller may have read
// the video before the last change of the state. A result that is derived from such an outdated
// description must not be served for the current one.
type replayVersion struct{ uuid, description string }

// New returns a Source. The store must read from the queue.
func New(programs *program.Routes, store *talks.Store, names *eventname.Store, queue *offline.Queue, node *cluster.Node) *Source {
	return &Source{
		programs: programs,
		store:    store,
		names:    names,
		queue:    queue,
		cluster:  node,
		recorded: memo.New[replayVersion, *shape.RecordedTalk](cachedReplays),
	}
}

// RecordedTalk returns nil if the video is not the replay of a talk.
func (s *Source) RecordedTalk(ctx context.Context, v *catalog.Video) (*shape.RecordedTalk, error) {
	key := replayVersion{uuid: v.UUID, description: v.Description}
	return memo.Load(s.recorded, s.queue.Index(), key, func() (*shape.RecordedTalk, error) {
		d, err := s.store.Details(ctx, v)
		if err != nil {
			return nil, err
		}
		if d == nil {
			return nil, nil
		}
		return &shape.RecordedTalk{Speakers: d.Speakers, Room: d.Room, Date: d.Date, Abstract: d.Abstract}, nil
	})
}

// Lineup returns nil if the stream has no program.
func (s *Source) Lineup(ctx context.Context, stream int64) (*shape.Lineup, error) {
	current, err := s.programs.Current(ctx, stream)
	if err != nil {
		return nil, err
	}
	if current.Count == 0 {
		return nil, nil
	}
	event, err := s.programs.Period(ctx, stream, s.cluster.Now(), collections.EventGap)
	if err != nil {
		return nil, err
	}
	name, err := s.names.OfRoom(ctx, stream, event.Start)
	if err != nil {
		return nil, err
	}
	return &shape.Lineup{
		Event:    name,
		Revision: current.Revision,
		Start:    event.Start,
		End:      event.End,
		Now:      lineupTalk(current.Now),
		Next:     lineupTalk(current.Next),
	}, nil
}

func lineupTalk(t *program.Entry) *shape.LineupTalk {
	if t == nil {
		return nil
	}
	return &shape.LineupTalk{ID: t.ID, Title: t.Title, Speakers: t.Speakers, Start: t.Start, DoNotRecord: t.DoNotRecord, Break: t.Break}
}

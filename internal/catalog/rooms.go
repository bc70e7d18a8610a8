package catalog

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	maxRooms = 24
	// roomHorizon is how long before its scheduled start a stream counts as a room.
	roomHorizon = 12 * time.Hour
)

// Rooms lists a channel's rooms, oldest first. A room is a public or internal stream that is on the
// air or could start soon (see RunsSoon). Every viewer's status poll calls Rooms, so its reads are
// cached.
func (c *Catalog) Rooms(ctx context.Context, channel string, now time.Time) (rooms []*Video, err error) {
	index := c.reader.Index()
	streams, ok := c.rooms.Get(index, channel)
	if !ok {
		// List the streams as a logged-in user would, in order to include the internal ones.
		streams, _, err = c.Videos(ctx, VideoFilter{
			Viewer: Viewer{LoggedIn: true, Role: RegularUser}, Channel: channel, IsLive: new(true),
			States: []VideoState{Published, WaitingForLive}, Count: maxRooms,
		})
		if err != nil {
			return nil, err
		}
		slices.SortFunc(streams, func(a, b Video) int { return cmp.Compare(a.ID, b.ID) })
		c.rooms.Put(index, channel, streams)
	}
	for i := range streams {
		if soon, err := c.RunsSoon(ctx, &streams[i], now); err != nil {
			return nil, err
		} else if soon {
			rooms = append(rooms, &streams[i])
		}
	}
	return rooms, nil
}

// RunsSoon reports whether a stream is on the air or could start soon. A waiting stream could start
// soon if it has no upcoming start time, or one that is less than roomHorizon away.
func (c *Catalog) RunsSoon(ctx context.Context, v *Video, now time.Time) (bool, error) {
	if v.State != WaitingForLive {
		return v.State == Published, nil
	}
	e, err := c.Event(ctx, v.UUID)
	// Without a schedule, NextStart is the zero time, so the stream counts as starting soon.
	return e.NextStart(now).Before(now.Add(roomHorizon)), err
}

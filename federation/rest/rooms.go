package rest

import (
	"context"
	"slices"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
)

// talkSource knows the talks of a conference. A "room" is one of the conference's streams, and its
// "program" lists the talks.
type talkSource interface {
	// Lineup returns a room's current and next talk, or nil if the stream has no program. The
	// caller may change the result.
	Lineup(ctx context.Context, stream int64) (*shape.Lineup, error)
	// RecordedTalk returns nil if the video is not the replay of a talk.
	RecordedTalk(context.Context, *catalog.Video) (*shape.RecordedTalk, error)
}

// UseTalks adds talks to the details of rooms and replays. It must be called before the API serves
// requests.
func (a *API) UseTalks(source talkSource) { a.talks = source }

// recordedTalk describes the talk of which v is the replay, or returns nil. It ignores errors,
// because the video's description has the same details.
func (c *call) recordedTalk(v *catalog.Video) *shape.RecordedTalk {
	if c.api.talks == nil || v.IsLive || v.Remote != nil {
		return nil
	}
	talk, _ := c.api.talks.RecordedTalk(c.Context(), v)
	return talk
}

// addRoomDetails adds a stream's sort order and, if it has a program, its current and next talk.
func (c *call) addRoomDetails(reply *shape.Live, v *catalog.Video) error {
	reply.Order = v.ID
	if c.api.talks == nil || !reply.Permanent || v.Remote != nil {
		return nil
	}
	lineup, err := c.api.talks.Lineup(c.Context(), v.ID)
	if err != nil {
		return err
	}
	if lineup == nil {
		return nil
	}
	if reply.State != broadcast.Running.String() && reply.State != broadcast.Interrupted.String() {
		lineup.Now = nil // a room that is off the air has no current talk
	}
	reply.Lineup = lineup
	return nil
}

// rooms lists the streams that a viewer of c.Video can switch between, including c.Video. It
// returns nil unless there are several.
func (c *call) rooms() (rooms []shape.Room, err error) {
	if c.Video.Live == nil {
		return nil, nil
	}
	streams, err := c.api.catalog.Rooms(c.Context(), c.Video.Channel.Name, c.Now)
	streams = slices.DeleteFunc(streams, func(v *catalog.Video) bool { return !c.CanList(v) })
	includesCurrent := slices.ContainsFunc(streams, func(v *catalog.Video) bool { return v.UUID == c.Video.UUID })
	if len(streams) < 2 || !includesCurrent {
		return nil, err // err is nil unless reading the list has failed
	}
	for _, v := range streams {
		// Use an empty list entry only to learn whether the broadcast is interrupted.
		var listed shape.VideoBase
		c.addInterruption(&listed, v)
		rooms = append(rooms, shape.Room{UUID: v.UUID, Name: v.Name, Live: c.onAir(v) && !listed.Interrupted})
	}
	return rooms, nil
}

// isReopened reports whether a one-time stream is waiting for a new broadcast after the one that s
// describes. The catalog's state alone cannot tell. It is also "waiting" if that broadcast ran
// while the node was cut off from its cluster, so that the catalog never learned of it. The catalog
// must therefore also have the end of that broadcast (its session).
func (c *call) isReopened(v *catalog.Video, s *broadcast.Status) bool {
	if v.Live == nil || v.Live.Permanent || v.State != catalog.WaitingForLive {
		return false
	}
	session, err := c.api.catalog.Session(c.Context(), s.Session)
	return err == nil && !session.End.IsZero()
}

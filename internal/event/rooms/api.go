// Package rooms serves the routes that keep an event's rooms running: the number of streams that can
// run at once, and continuing a stream that was ended by accident.
package rooms

import (
	"context"
	"net/http"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/capacity"
)

// Routes implements api.Routes.
type Routes struct {
	Catalog  *catalog.Catalog
	Now      func() time.Time // the cluster's time
	Capacity *capacity.Limiter
	// OnReplay receives the UUID of a replay that has become a separate video.
	OnReplay func(video string)
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "getStreamLimit", Method: "GET", Path: "/video-channels/{id}/stream-limit", Subject: api.ChannelSubject, Access: api.User,
			Summary: "Get how many streams can run at once in a channel in which you can create them.",
		}, r.getLimit),
		api.Handle(api.Operation{
			ID: "canReopenLive", Method: "GET", Path: "/studio/{id}/reopen", Subject: api.VideoSubject, Access: api.Owner,
			Summary: "Get whether you can continue an ended one-time stream.",
		}, r.canReopen),
		api.Handle(api.Operation{
			ID: "listEndedStreams", Method: "GET", Path: "/ended-streams", Access: api.User,
			Summary: "List your ended one-time streams that can still continue at the same link.",
		}, r.listEnded),
		api.Handle(api.Operation{
			ID: "reopenLive", Method: "POST", Path: "/studio/{id}/reopen", Subject: api.VideoSubject, Access: api.Owner,
			Summary: "Continue an ended one-time stream with the same link and key. Its replay becomes a separate video.",
		}, r.reopen),
	}
}

type streamLimit struct {
	Limit   int    `json:"limit" doc:"The most streams that can run at once. For memory, it is an estimate."`
	Reason  string `json:"reason" enum:"memory,instance,user" doc:"The limit that leaves the least room."`
	Streams int    `json:"streams" doc:"The streams that count toward it: those on the air, and the owner's that could start within 12 hours."`
}

// getLimit returns the limit on simultaneous streams that leaves the channel's owner the least room.
func (r Routes) getLimit(c *api.Call, _, _ *api.None) (streamLimit, error) {
	if !auth.CanStream(c.Caller(), &c.Channel) {
		return streamLimit{}, api.Errorf(http.StatusForbidden, "You cannot create streams in this channel.")
	}
	settings, err := r.Catalog.Settings(c.Context())
	if err != nil {
		return streamLimit{}, err
	}
	own, all, err := r.countStreams(c.Context(), c.Channel.Account.UserID) // err is returned below
	limits := []streamLimit{
		{Limit: r.Capacity.MaxStreams(), Reason: "memory", Streams: all},
		{Limit: settings.Live.MaxLives, Reason: "instance", Streams: all},
		{Limit: settings.Live.MaxUser, Reason: "user", Streams: own},
	}
	limits = slices.DeleteFunc(limits, func(l streamLimit) bool { return l.Limit == catalog.Unlimited })
	byRemaining := func(a, b streamLimit) int { return (a.Limit - a.Streams) - (b.Limit - b.Streams) }
	return slices.MinFunc(limits, byRemaining), err
}

// countStreams returns in own the number of a user's streams that are running or may run soon. The
// result all is that number plus the running streams of other users.
func (r Routes) countStreams(ctx context.Context, user int64) (own, all int, err error) {
	streams, _, err := r.Catalog.Videos(ctx, catalog.VideoFilter{
		Viewer: catalog.Viewer{UserID: user, Role: catalog.RegularUser, LoggedIn: true}, OwnedBy: user, IsLive: new(true),
		States: []catalog.VideoState{catalog.Published, catalog.WaitingForLive}, Count: 100,
	})
	if err != nil {
		return 0, 0, err
	}
	for i := range streams {
		if soon, err := r.Catalog.RunsSoon(ctx, &streams[i], r.Now()); err != nil {
			return 0, 0, err
		} else if soon {
			own++
		}
	}
	open, err := r.Catalog.OpenSessions(ctx)
	others := slices.DeleteFunc(open, func(s catalog.Session) bool {
		return slices.ContainsFunc(streams, func(v catalog.Video) bool { return v.UUID == s.Video })
	})
	return own, own + len(others), err
}

type reopenOffer struct {
	Available bool `json:"available"`
}

func (r Routes) canReopen(c *api.Call, _, _ *api.None) (reopenOffer, error) {
	ok, err := r.Catalog.CanReopen(c.Context(), c.Video.UUID, r.Now())
	return reopenOffer{ok && c.CanHoldKey(&c.Video)}, err
}

type endedStream struct {
	UUID string `json:"uuid"`
	Name string `json:"name"`
}

type endedStreams struct {
	Streams []endedStream `json:"streams"`
}

func (r Routes) listEnded(c *api.Call, _, _ *api.None) (endedStreams, error) {
	videos, err := r.Catalog.Reopenable(c.Context(), r.Now())
	// An administrator could continue everyone's streams, but is offered only their own and their crews'.
	member := c.Caller()
	member.Role = catalog.RegularUser
	reply := endedStreams{Streams: []endedStream{}}
	for i := range videos {
		v := &videos[i]
		if c.CanHoldKey(v) && auth.CanManageStreamKey(member, v) {
			reply.Streams = append(reply.Streams, endedStream{UUID: v.UUID, Name: v.Name})
		}
	}
	return reply, err
}

type reopenedStream struct {
	Replay string `json:"replay" doc:"UUID of the video with the recording so far; empty if there is none."`
}

func (r Routes) reopen(c *api.Call, _, _ *api.None) (reopenedStream, error) {
	if err := c.CheckConfigure(); err != nil {
		return reopenedStream{}, err
	}
	replay, err := r.Catalog.Reopen(c.Context(), c.Video.UUID)
	if replay != "" {
		r.OnReplay(replay)
	}
	return reopenedStream{replay}, err
}

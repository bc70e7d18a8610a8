package rest

import (
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

func (a *API) channelOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listChannels", Method: "GET", Path: "/video-channels", Summary: "List channels."}, a.getChannels),
		handle(api.Operation{
			ID:      "createChannel",
			Method:  "POST",
			Path:    "/video-channels",
			Access:  api.User,
			Summary: "Create a channel.",
		}, a.postChannel),
		handle(api.Operation{
			ID:      "getChannel",
			Method:  "GET",
			Path:    "/video-channels/{id}",
			Subject: api.ChannelSubject,
			Summary: "Get a channel.",
		}, a.getChannel),
		handle(api.Operation{
			ID:       "updateChannel",
			Method:   "PUT",
			Path:     "/video-channels/{id}",
			Subject:  api.ChannelSubject,
			Access:   api.Owner,
			Resource: channelResource,
			Summary:  "Update a channel.",
		}, a.putChannel),
		handle(api.Operation{
			ID:      "deleteChannel",
			Method:  "DELETE",
			Path:    "/video-channels/{id}",
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Summary: "Delete a channel and all its videos.",
		}, a.deleteChannel),
		handle(api.Operation{
			ID:      "listChannelVideos",
			Method:  "GET",
			Path:    "/video-channels/{id}/videos",
			Subject: api.ChannelSubject,
			Summary: "List a channel's videos.",
		}, a.getChannelVideos),
	}
}

// channelsQuery is the query for listing channels.
type channelsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" enum:"id,-id,name,-name,displayName,-displayName,createdAt,-createdAt,updatedAt,-updatedAt,match,-match" default:"-createdAt"`
	Search string `json:"search" rule:"line,max=255"`
}

// channelChange is the request to update a channel.
type channelChange struct {
	DisplayName *string                  `json:"displayName" rule:"line,min=1,max=120"`
	Description schema.Clearable[string] `json:"description" rule:"max=1000"`
	Support     schema.Clearable[string] `json:"support" rule:"max=1000"`
}

func (a *API) getChannels(c *call, q *channelsQuery, _ *None) (shape.Page[shape.Channel], error) {
	return c.listChannels(q, "", catalog.LocalOnly)
}

// listChannels returns a page of one account's channels, or of all channels if the account is "".
func (c *call) listChannels(q *channelsQuery, account string, locality catalog.Locality) (shape.Page[shape.Channel], error) {
	f := catalog.ChannelFilter{Locality: locality, Account: account, Search: q.Search, Sort: q.Sort}
	// The catalog cannot sort channels by relevance, so use its default order.
	if q.Sort == "match" || q.Sort == "-match" {
		f.Sort = ""
	}
	f.Start, f.Count = q.bounds()
	channels, total, err := c.api.catalog.Channels(c.Context(), f)
	if err == nil {
		err = c.loadFollowerCounts(channels...)
	}
	return pageReply(&q.page, withTotal, total, channels, c.channelOf), err
}

func (a *API) postChannel(c *call, _ *None, b *shape.NewChannel) (reply shape.CreatedChannel, err error) {
	if err := a.createLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	// Only an administrator may reuse the name of a deleted account or channel.
	if !auth.CanAdminister(*c.User) {
		if err := c.checkNameNotDeleted(b.Name); err != nil {
			return reply, err
		}
	}
	ch, err := a.catalog.CreateChannel(c.Context(), catalog.NewChannel{
		AccountID: c.User.Account.ID, Name: b.Name, DisplayName: b.DisplayName, Description: b.Description, Support: b.Support,
	})
	reply.VideoChannel.ID = ch.ID
	return reply, err
}

func (a *API) getChannel(c *call, _ *None, _ *None) (shape.Channel, error) {
	err := c.loadFollowerCounts(c.Channel)
	return c.channelOf(&c.Channel), err
}

func (a *API) putChannel(c *call, _ *None, b *channelChange) (None, error) {
	_, err := a.catalog.UpdateChannel(c.Context(), c.Channel.Name, catalog.ChannelChange{
		DisplayName: b.DisplayName, Description: b.Description.Pointer(), Support: b.Support.Pointer(),
	})
	return None{}, err
}

func (a *API) deleteChannel(c *call, _ *None, _ *None) (None, error) {
	ctx, cancel := c.detachedContext()
	defer cancel()
	removed, err := a.catalog.DeleteChannel(ctx, c.Channel.Name)
	if err == nil {
		a.removeFiles(removed)
	}
	return None{}, err
}

// removeFiles deletes the files of deleted videos. Failures are only logged, because a later scan
// of the store finds the leftover files.
func (a *API) removeFiles(removed catalog.Removed) {
	for _, session := range removed.Recordings {
		if err := a.Storage.Remove(session); err != nil {
			a.log.Warn("failed to remove recording of deleted video", "session", session, "error", err)
		}
	}
	for _, video := range removed.Videos {
		if err := a.Storage.RemovePosters(video); err != nil {
			a.log.Warn("failed to remove thumbnails of deleted video", "video", video, "error", err)
		}
	}
}

func (a *API) getChannelVideos(c *call, q *videosQuery, _ *None) (shape.Page[shape.Video], error) {
	return c.listVideos(q, func(f *catalog.VideoFilter) { f.Channel = c.Channel.Name })
}

package rest

import (
	"shoal/federation/activitypub"
	"shoal/federation/rest/shape"
	"shoal/federation/search/sepia"
)

// isHandle reports whether a search term has the form name@host.
func isHandle(text string) bool {
	_, _, ok := activitypub.ParseHandle(text)
	return ok
}

// searchAllVideos searches the fediverse index or the local catalog, as the query requests.
// searchAllChannels and searchAllPlaylists work the same way.
func (a *API) searchAllVideos(c *call, q *searchQuery, _ *None) (shape.Page[shape.Video], error) {
	query := sepia.Query{
		Search: q.Search, Start: q.Start, Count: q.Count, Sort: q.Sort, Host: q.Host, UUIDs: q.UUIDs,
		NSFW: q.NSFW, IsLive: q.IsLive, Categories: q.CategoryOneOf, Licences: q.LicenceOneOf, Languages: q.LanguageOneOf,
		TagsOneOf: q.TagsOneOf, TagsAllOf: q.TagsAllOf, DurationMin: q.DurationMin, DurationMax: q.DurationMax,
		StartDate: q.StartDate, EndDate: q.EndDate, OriginalStart: q.OriginalStart, OriginalEnd: q.OriginalEnd,
	}
	return searchIndexOrLocal(c, q.searchTarget, sepia.Videos, query, c.indexedVideo,
		func() (shape.Page[shape.Video], error) { return a.searchCatalogVideos(c, q, nil) })
}

func (a *API) searchAllChannels(c *call, q *channelSearchQuery, _ *None) (shape.Page[shape.Channel], error) {
	query := sepia.Query{Search: q.Search, Start: q.Start, Count: q.Count, Sort: c.indexSort(), Host: q.Host, Handles: q.Handles}
	return searchIndexOrLocal(c, q.searchTarget, sepia.Channels, query, c.indexedChannel,
		func() (shape.Page[shape.Channel], error) { return a.searchCatalogChannels(c, &q.channelsQuery, nil) })
}

func (a *API) searchAllPlaylists(c *call, q *playlistSearchQuery, _ *None) (shape.Page[shape.Playlist], error) {
	query := sepia.Query{Search: q.Search, Start: q.Start, Count: q.Count, Sort: c.indexSort(), Host: q.Host, UUIDs: q.UUIDs}
	return searchIndexOrLocal(c, q.searchTarget, sepia.Playlists, query, c.indexedPlaylist,
		func() (shape.Page[shape.Playlist], error) { return a.searchCatalogPlaylists(c, &q.playlistsQuery, nil) })
}

// indexSort returns the sort key exactly as requested. It does not apply the default of local
// lists, because a search index sorts by relevance by default.
func (c *call) indexSort() string { return c.Request.URL.Query().Get("sort") }

// The following functions convert results from the search index to their API form. This node
// proxies the results' images, so that remote instances cannot see who is searching.

func (c *call) indexedVideo(signer imageSigner, item sepia.Item) shape.Video {
	v := item.(*sepia.Video)
	out := shape.Video{
		VideoBase: v.VideoBase, Account: c.indexedActor(signer, &v.Account), Channel: c.indexedActor(signer, &v.Channel),
		EmbedURL: v.EmbedURL,
	}
	out.ThumbnailPath, out.PreviewPath = signer.path(v.ThumbnailURL), signer.path(v.PreviewURL)
	out.IsLocal = v.Account.Host == c.Origin.Host
	return out
}

func (c *call) indexedChannel(signer imageSigner, item sepia.Item) shape.Channel {
	ch := item.(*sepia.Channel)
	return shape.Channel{
		Actor: c.indexedActor(signer, &ch.Actor), OwnerAccount: &shape.Account{Actor: c.indexedActor(signer, &ch.OwnerAccount)},
		FollowersCount: ch.FollowersCount, FollowingCount: ch.FollowingCount, CreatedAt: ch.CreatedAt, UpdatedAt: ch.UpdatedAt,
		Banners: []shape.Image{}, Description: ch.Description, Support: ch.Support, IsLocal: ch.Host == c.Origin.Host,
	}
}

func (c *call) indexedPlaylist(signer imageSigner, item sepia.Item) shape.Playlist {
	p := item.(*sepia.Playlist)
	out := shape.Playlist{
		ID: p.ID, UUID: p.UUID, ShortUUID: p.ShortUUID, URL: p.URL, DisplayName: p.DisplayName, Description: p.Description,
		Privacy: p.Privacy, Type: p.Type, VideosLength: p.VideosLength, EmbedPath: p.EmbedPath,
		ThumbnailPath: shape.Text(signer.path(p.ThumbnailURL)), OwnerAccount: c.indexedActor(signer, &p.OwnerAccount),
		IsLocal: p.OwnerAccount.Host == c.Origin.Host, CreatedAt: p.CreatedAt, UpdatedAt: p.UpdatedAt,
	}
	if p.VideoChannel != nil {
		out.VideoChannel = new(c.indexedActor(signer, p.VideoChannel))
	}
	return out
}

func (c *call) indexedActor(signer imageSigner, a *sepia.Actor) shape.Actor {
	out := shape.Actor{ID: a.ID, DisplayName: a.DisplayName, Name: a.Name, URL: a.URL, Host: a.Host, Avatars: []shape.Image{}}
	for _, image := range a.Avatars {
		path := signer.path(image.URL)
		// Avatars are square.
		out.Avatars = append(out.Avatars, shape.Image{
			Path:    path,
			FileURL: c.Origin.String() + path,
			Width:   image.Width,
			Height:  image.Width,
		})
	}
	return out
}

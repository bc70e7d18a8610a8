package rest

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/cachecontrol"
)

func (a *API) playlistOperations() []api.Operation {
	const prefix = "/video-playlists"
	return []api.Operation{
		handle(api.Operation{ID: "listPlaylists", Method: "GET", Path: prefix, Summary: "List the public playlists."}, a.getPlaylists),
		handle(api.Operation{
			ID:      "listPlaylistPrivacies",
			Method:  "GET",
			Path:    prefix + "/privacies",
			Summary: "List playlist privacy levels.",
			Cache:   cachecontrol.Constants,
		}, labelsHandler(shape.PlaylistPrivacies)),
		handle(api.Operation{
			ID:      "createPlaylist",
			Method:  "POST",
			Path:    prefix,
			Access:  api.User,
			Status:  http.StatusOK,
			Summary: "Create a playlist.",
		}, a.postPlaylist),
		handle(api.Operation{
			ID:      "getPlaylist",
			Method:  "GET",
			Path:    prefix + "/{id}",
			Subject: playlistSubject,
			Summary: "Get a playlist.",
		}, a.getPlaylist),
		handle(api.Operation{
			ID:       "updatePlaylist",
			Method:   "PUT",
			Path:     prefix + "/{id}",
			Subject:  playlistSubject,
			Access:   api.Owner,
			Resource: playlistResource,
			Summary:  "Update a playlist.",
		}, a.putPlaylist),
		handle(api.Operation{
			ID:      "deletePlaylist",
			Method:  "DELETE",
			Path:    prefix + "/{id}",
			Subject: playlistSubject,
			Access:  api.Owner,
			Summary: "Delete a playlist without deleting its videos.",
		}, a.deletePlaylist),
		handle(api.Operation{
			ID:       "listPlaylistVideos",
			Method:   "GET",
			Path:     prefix + "/{id}/videos",
			Subject:  playlistSubject,
			Resource: playlistVideosResource,
			Summary:  "List a playlist's videos in order.",
		}, a.getPlaylistVideos),
		handle(api.Operation{
			ID:      "addToPlaylist",
			Method:  "POST",
			Path:    prefix + "/{id}/videos",
			Subject: playlistSubject,
			Access:  api.Owner,
			Status:  http.StatusOK,
			Summary: "Append a video to a playlist.",
		}, a.postPlaylistVideo),
		handle(api.Operation{
			ID:       "reorderPlaylist",
			Method:   "POST",
			Path:     prefix + "/{id}/videos/reorder",
			Subject:  playlistSubject,
			Access:   api.Owner,
			Status:   http.StatusNoContent,
			Resource: playlistVideosResource,
			Summary:  "Reorder a playlist.",
		}, a.postPlaylistOrder),
		handle(api.Operation{
			ID:       "updatePlaylistElement",
			Method:   "PUT",
			Path:     prefix + "/{id}/videos/{element}",
			Subject:  playlistSubject,
			Access:   api.Owner,
			Resource: playlistVideosResource,
			Summary:  "Set the start and stop times of a playlist element.",
		}, a.putPlaylistVideo),
		handle(api.Operation{
			ID:      "removeFromPlaylist",
			Method:  "DELETE",
			Path:    prefix + "/{id}/videos/{element}",
			Subject: playlistSubject,
			Access:  api.Owner,
			Summary: "Remove a video from a playlist.",
		}, a.deletePlaylistVideo),
		handle(api.Operation{
			ID:      "listAccountPlaylists",
			Method:  "GET",
			Path:    "/accounts/{id}/video-playlists",
			Subject: api.AccountSubject,
			Summary: "List an account's playlists. The owner also sees non-public playlists.",
		}, a.getAccountPlaylists),
		handle(api.Operation{
			ID:      "listChannelPlaylists",
			Method:  "GET",
			Path:    "/video-channels/{id}/video-playlists",
			Subject: api.ChannelSubject,
			Summary: "List a channel's playlists.",
		}, a.getChannelPlaylists),
		handle(api.Operation{
			ID:      "knowsPlaylistVideos",
			Method:  "GET",
			Path:    "/users/me/video-playlists/videos-exist",
			Access:  api.User,
			Summary: "Check which of your playlists contain the given videos.",
		}, a.getPlaylistOccurrences),
	}
}

// PeerTube's types of playlists.
const (
	playlistRegular    = 1
	playlistWatchLater = 2
)

// playlistsQuery is the query for listing playlists.
type playlistsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" enum:"createdAt,-createdAt,updatedAt,-updatedAt,name,-name,displayName,-displayName,match,-match" default:"-createdAt"`
	Search string `json:"search" rule:"line,max=255"`
	Type   int    `json:"playlistType" enum:"1,2" doc:"1 regular, 2 Watch later."`
}

// newPlaylist is the request to create a playlist. PeerTube's clients also send a thumbnail, which
// is ignored in favor of the first video's thumbnail.
type newPlaylist struct {
	DisplayName string `json:"displayName" rule:"required,line,min=1,max=120"`
	Description string `json:"description" rule:"max=1000"`
	Privacy     int64  `json:"privacy" enum:"1,2,3" default:"3"`
	ChannelID   *int64 `json:"videoChannelId" rule:"min=1" doc:"Required for a public playlist."`
}

// playlistChange is the request to update a playlist.
type playlistChange struct {
	DisplayName *string                  `json:"displayName" rule:"line,min=1,max=120"`
	Description schema.Clearable[string] `json:"description" rule:"max=1000"`
	Privacy     *int64                   `json:"privacy" enum:"1,2,3"`
	ChannelID   schema.Clearable[int64]  `json:"videoChannelId" rule:"min=1"`
}

// findPlaylist loads the playlist that ref names and checks the caller's access. Moderators have
// access to other users' playlists, except the built-in Watch later playlist.
func (c *call) findPlaylist(ref string) error {
	p, err := c.api.Playlists.Get(c.Context(), ref)
	if err != nil {
		return err
	}
	c.playlist = p
	isOwner := c.User != nil && c.User.Account.ID == p.Account
	isModerator := c.User != nil && auth.CanModerate(*c.User)
	// p.Later is true for the built-in Watch later playlist.
	canManage := isOwner || (isModerator && !p.Later)
	isRemote := p.URL != ""
	needsOwner := c.Op.Access == api.Owner // the route changes the playlist
	switch {
	case isRemote && needsOwner:
		return api.Errorf(http.StatusForbidden, "Playlists from remote instances cannot be modified.")
	case canManage: // allowed
	case !p.SharedAs(ref): // private, or unlisted and requested by its guessable numeric ID
		return playlists.ErrNotFound
	case needsOwner:
		return api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

// listPlaylists returns a page of the playlists that match both the query and the filter.
func (c *call) listPlaylists(q *playlistsQuery, f playlists.Filter) (shape.Page[shape.Playlist], error) {
	f.Search, f.Sort = q.Search, q.Sort
	if q.Type != 0 {
		f.Later = new(q.Type == playlistWatchLater)
	}
	f.Start, f.Count = q.bounds()
	all, total, err := c.api.Playlists.List(c.Context(), f)
	if err != nil {
		return shape.Page[shape.Playlist]{}, err
	}
	return tryPageReply(&q.page, total, all, c.playlistOf)
}

func (a *API) getPlaylists(c *call, q *playlistsQuery, _ *None) (shape.Page[shape.Playlist], error) {
	return c.listPlaylists(q, playlists.Filter{})
}

func (a *API) getAccountPlaylists(c *call, q *playlistsQuery, _ *None) (shape.Page[shape.Playlist], error) {
	// Hidden includes the playlists that are not public.
	isOwner := c.User != nil && c.User.Account.ID == c.Account.ID
	return c.listPlaylists(q, playlists.Filter{Account: c.Account.ID, Hidden: isOwner})
}

func (a *API) getChannelPlaylists(c *call, q *playlistsQuery, _ *None) (shape.Page[shape.Playlist], error) {
	return c.listPlaylists(q, playlists.Filter{Channel: c.Channel.ID, Hidden: auth.CanEditChannel(c.Caller(), &c.Channel)})
}

func (a *API) getPlaylist(c *call, _ *None, _ *None) (shape.Playlist, error) {
	return c.playlistOf(&c.playlist)
}

// playlistOf converts a playlist.
func (c *call) playlistOf(p *playlists.Playlist) (reply shape.Playlist, err error) {
	account, err := c.api.catalog.AccountByID(c.Context(), p.Account)
	if err != nil {
		return reply, err
	}
	reply = shape.Playlist{
		ID:           p.ID,
		UUID:         p.UUID,
		ShortUUID:    catalog.ShortUUID(p.UUID),
		URL:          c.absolute("/video-playlists/" + p.UUID),
		DisplayName:  p.Name,
		Description:  shape.Text(p.Description),
		Privacy:      shape.Named(shape.PlaylistPrivacies, int64(p.Privacy)),
		Type:         shape.Named(shape.PlaylistKinds, playlistRegular),
		VideosLength: p.Videos,
		EmbedPath:    "/video-playlists/embed/" + p.UUID,
		OwnerAccount: c.accountActor(&account),
		IsLocal:      true,
		CreatedAt:    p.Created,
		UpdatedAt:    p.Updated,
	}
	// Only a remote playlist has a URL. Its privacy is an internal value that clients know as public.
	if p.URL != "" {
		reply.URL, reply.IsLocal, reply.Privacy = p.URL, false, shape.Named(shape.PlaylistPrivacies, int64(catalog.Public))
	}
	if p.Later {
		reply.Type = shape.Named(shape.PlaylistKinds, playlistWatchLater)
	}
	if p.Channel != 0 {
		ch, err := c.api.catalog.ChannelByID(c.Context(), p.Channel)
		if err != nil {
			return reply, err
		}
		reply.VideoChannel = new(c.channelActor(&ch))
	}
	// The playlist's thumbnail is that of its first video, if the caller may watch that video.
	v, err := c.api.catalog.Video(c.Context(), strconv.FormatInt(p.First, 10))
	if err == nil && auth.CanWatch(c.Caller(), &v) == auth.Open {
		path := links.Thumbnail(&v, thumbnailSize)
		url := c.absolute(path)
		reply.ThumbnailPath, reply.ThumbnailURL = &path, &url
	}
	return reply, nil
}

func (a *API) postPlaylist(c *call, _ *None, b *newPlaylist) (reply shape.CreatedPlaylist, err error) {
	if err := a.createLimiter.allow(c.User.ID, c.Now); err != nil {
		return reply, err
	}
	n := playlists.Playlist{
		Account:     c.User.Account.ID,
		Name:        b.DisplayName,
		Description: b.Description,
		Privacy:     catalog.Privacy(b.Privacy),
	}
	n.Channel = valueOr(b.ChannelID, 0)
	p, err := a.Playlists.Create(c.Context(), n)
	reply.VideoPlaylist.ID, reply.VideoPlaylist.UUID, reply.VideoPlaylist.ShortUUID = p.ID, p.UUID, catalog.ShortUUID(p.UUID)
	return reply, err
}

func (a *API) putPlaylist(c *call, _ *None, b *playlistChange) (None, error) {
	change := playlists.Change{Name: b.DisplayName, Description: b.Description.Pointer(), Channel: b.ChannelID.Pointer()}
	change.Privacy = optionalEnum[catalog.Privacy](b.Privacy)
	return None{}, a.Playlists.Change(c.Context(), c.playlist.ID, change)
}

func (a *API) deletePlaylist(c *call, _ *None, _ *None) (None, error) {
	return None{}, a.Playlists.Delete(c.Context(), c.playlist.ID)
}

// PeerTube's types of playlist elements.
const (
	elementRegular     = 0
	elementPrivate     = 2
	elementUnavailable = 3
)

// getPlaylistVideos returns a page of a playlist's elements. An element whose video is deleted, not
// open to the caller or muted keeps its position, but has only a type and no video.
func (a *API) getPlaylistVideos(c *call, q *page, _ *None) (shape.Page[shape.PlaylistElement], error) {
	empty := shape.Page[shape.PlaylistElement]{}
	start, count := q.bounds()
	elements, err := a.Playlists.Videos(c.Context(), c.playlist.ID, start, count)
	if err != nil {
		return empty, err
	}
	muted, err := c.mutes()
	if err != nil {
		return empty, err
	}
	videos := make([]catalog.Video, len(elements))
	elementTypes := make([]int, len(elements))
	for i := range elements {
		v, err := a.catalog.Video(c.Context(), strconv.FormatInt(elements[i].Video, 10))
		isDeleted := errors.Is(err, catalog.ErrNotFound) // since the elements were read
		if err != nil && !isDeleted {
			return empty, err
		}
		switch {
		case isDeleted || auth.CanWatch(c.Caller(), &v) != auth.Open:
			elementTypes[i] = elementPrivate
		case isVideoMuted(&v, muted):
			elementTypes[i] = elementUnavailable
		default:
			videos[i] = v // elementTypes[i] stays elementRegular
		}
	}
	if err := c.loadTallies(videos); err != nil {
		return empty, err
	}
	replies := make([]shape.PlaylistElement, len(elements))
	for i, e := range elements {
		replies[i] = shape.PlaylistElement{ID: e.ID, Position: e.Position, Start: e.Start, Stop: e.Stop, Type: elementTypes[i]}
		if elementTypes[i] == elementRegular {
			v := c.videoSummary(&videos[i])
			// Include the state, because playlists also contain waiting and ended streams.
			state := shape.Named(shape.States, int64(videos[i].State))
			v.State, replies[i].Video = &state, &v
		}
	}
	return pageReply(q, withTotal, c.playlist.Videos, replies, func(e *shape.PlaylistElement) shape.PlaylistElement { return *e }), nil
}

// isVideoMuted reports whether a video's account or host is among the muted ones.
func isVideoMuted(v *catalog.Video, muted catalog.Muted) bool {
	isAccountMuted := slices.Contains(muted.Accounts, v.Channel.Account.Name)
	isHostMuted := v.Remote != nil && slices.Contains(muted.Hosts, strings.ToLower(v.Remote.Host))
	return isAccountMuted || isHostMuted
}

func (a *API) postPlaylistVideo(c *call, _ *None, b *shape.NewPlaylistElement) (reply shape.CreatedPlaylistElement, err error) {
	v, err := a.catalog.Video(c.Context(), string(b.VideoID))
	if err != nil {
		return reply, api.ConvertNotFound(err, "Video not found")
	}
	// A password-protected video may be added without its password. Any other video that the caller
	// may not watch is reported as missing.
	if access := c.VideoAccess(&v, string(b.VideoID)); access != auth.Open && access != auth.NeedsPassword {
		return reply, api.Errorf(http.StatusNotFound, "Video not found")
	}
	reply.Element.ID, err = a.Playlists.Add(c.Context(), c.playlist.ID, v.ID, b.Start, b.Stop)
	return reply, err
}

// elementID returns the playlist element ID in the path.
func (c *call) elementID() int64 {
	id, _ := strconv.ParseInt(c.Request.PathValue("element"), 10, 64)
	return id // 0 matches nothing
}

func (a *API) putPlaylistVideo(c *call, _ *None, b *shape.PlaylistElementCut) (None, error) {
	return None{}, a.Playlists.SetTimes(c.Context(), c.playlist.ID, c.elementID(), b.Start, b.Stop)
}

func (a *API) deletePlaylistVideo(c *call, _ *None, _ *None) (None, error) {
	return None{}, a.Playlists.Remove(c.Context(), c.playlist.ID, c.elementID())
}

func (a *API) postPlaylistOrder(c *call, _ *None, b *shape.PlaylistOrder) (None, error) {
	return None{}, a.Playlists.Move(c.Context(), c.playlist.ID, b.From, b.Count, *b.After)
}

// playlistPlacesQuery lists the videos to look for in the caller's playlists.
type playlistPlacesQuery struct {
	VideoIDs []int64 `json:"videoIds" rule:"required,max=100"`
}

func (a *API) getPlaylistOccurrences(c *call, q *playlistPlacesQuery, _ *None) (map[string][]shape.PlaylistPlace, error) {
	all, err := a.Playlists.Occurrences(c.Context(), c.User.Account.ID, q.VideoIDs...)
	reply := make(map[string][]shape.PlaylistPlace, len(all))
	for id, occurrences := range all {
		shown := make([]shape.PlaylistPlace, len(occurrences))
		for i, p := range occurrences {
			shown[i] = shape.PlaylistPlace{
				PlaylistID:  p.Playlist.ID,
				ElementID:   p.Element,
				DisplayName: p.Playlist.Name,
				ShortUUID:   catalog.ShortUUID(p.Playlist.UUID),
				Start:       p.Start,
				Stop:        p.Stop,
			}
		}
		reply[strconv.FormatInt(id, 10)] = shown
	}
	return reply, err
}

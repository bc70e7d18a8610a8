package rest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/federation/links"
	"shoal/federation/rest/schema"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/playlists"
)

func (a *API) playlistCalls() []operation {
	const at = "/video-playlists"
	return []operation{
		answered(operation{id: "listPlaylists", method: "GET", path: at, summary: "List the public playlists."}, a.getPlaylists),
		answered(operation{id: "listPlaylistPrivacies", method: "GET", path: at + "/privacies", summary: "List playlist privacy levels.", cache: forAnHour}, labels(shape.PlaylistPrivacies)),
		answered(operation{id: "createPlaylist", method: "POST", path: at, access: user, status: http.StatusOK, summary: "Create a playlist."}, a.postPlaylist),
		answered(operation{id: "getPlaylist", method: "GET", path: at + "/{id}", of: ofPlaylist, summary: "Get a playlist."}, a.getPlaylist),
		answered(operation{id: "updatePlaylist", method: "PUT", path: at + "/{id}", of: ofPlaylist, access: owner, summary: "Update a playlist."}, a.putPlaylist),
		answered(operation{id: "deletePlaylist", method: "DELETE", path: at + "/{id}", of: ofPlaylist, access: owner, summary: "Delete a playlist without deleting its videos."}, a.deletePlaylist),
		answered(operation{id: "listPlaylistVideos", method: "GET", path: at + "/{id}/videos", of: ofPlaylist, summary: "List a playlist's videos in order."}, a.getPlaylistVideos),
		answered(operation{id: "addToPlaylist", method: "POST", path: at + "/{id}/videos", of: ofPlaylist, access: owner, status: http.StatusOK, summary: "Append a video to a playlist."}, a.postPlaylistVideo),
		answered(operation{id: "reorderPlaylist", method: "POST", path: at + "/{id}/videos/reorder", of: ofPlaylist, access: owner, status: http.StatusNoContent, summary: "Reorder a playlist."}, a.postPlaylistOrder),
		answered(operation{id: "updatePlaylistElement", method: "PUT", path: at + "/{id}/videos/{element}", of: ofPlaylist, access: owner, summary: "Set the start and stop times of a playlist element."}, a.putPlaylistVideo),
		answered(operation{id: "removeFromPlaylist", method: "DELETE", path: at + "/{id}/videos/{element}", of: ofPlaylist, access: owner, summary: "Remove a video from a playlist."}, a.deletePlaylistVideo),
		answered(operation{id: "listAccountPlaylists", method: "GET", path: "/accounts/{id}/video-playlists", of: ofAccount, summary: "List an account's playlists. The owner also sees non-public playlists."}, a.getAccountPlaylists),
		answered(operation{id: "listChannelPlaylists", method: "GET", path: "/video-channels/{id}/video-playlists", of: ofChannel, summary: "List a channel's playlists."}, a.getChannelPlaylists),
		answered(operation{id: "knowsPlaylistVideos", method: "GET", path: "/users/me/video-playlists/videos-exist", access: user, summary: "Check which of your playlists contain the given videos."}, a.getPlaylistPlaces),
	}
}

// playlistsQuery is the query for listing playlists.
type playlistsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" enum:"createdAt,-createdAt,updatedAt,-updatedAt,name,-name,displayName,-displayName,match,-match" default:"-createdAt"`
	Search string `json:"search" rule:"line,max=255"`
	Type   int    `json:"playlistType" enum:"1,2" doc:"1 regular, 2 Watch later."`
}

// newPlaylist is the request to create a playlist. PeerTube's clients also send a thumbnail, which
// is ignored in favor of the first video's.
type newPlaylist struct {
	DisplayName string `json:"displayName" rule:"required,line,min=1,max=120"`
	Description string `json:"description" rule:"max=1000"`
	Privacy     int64  `json:"privacy" enum:"1,2,3" default:"3"`
	ChannelID   *int64 `json:"videoChannelId" rule:"min=1" doc:"Required for a public playlist."`
}

type playlistChange struct {
	DisplayName *string                  `json:"displayName" rule:"line,min=1,max=120"`
	Description schema.Clearable[string] `json:"description" rule:"max=1000"`
	Privacy     *int64                   `json:"privacy" enum:"1,2,3"`
	ChannelID   schema.Clearable[int64]  `json:"videoChannelId" rule:"min=1"`
}

// findPlaylist loads the playlist that ref names and checks the caller's access. Moderators have
// access to other users' playlists, except Watch later.
func (c *call) findPlaylist(ref string) error {
	p, err := c.api.Playlists.Get(c.ctx(), ref)
	if err != nil {
		return err
	}
	c.playlist = p
	mine := c.user != nil && (c.user.Account.ID == p.Account || auth.CanModerate(*c.user) && !p.Later)
	switch {
	case p.URL != "" && c.op.access == owner:
		return refuse(http.StatusForbidden, "Playlists from remote instances cannot be modified.")
	case mine:
	case !p.SharedAs(ref):
		return playlists.ErrNotFound
	case c.op.access == owner:
		return refuse(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

func (c *call) listPlaylists(q *playlistsQuery, f playlists.Filter) (shape.Page[shape.Playlist], error) {
	f.Search, f.Sort = q.Search, q.Sort
	if q.Type != 0 {
		later := q.Type == 2
		f.Later = &later
	}
	f.Start, f.Count = q.cut()
	all, total, err := c.api.Playlists.List(c.ctx(), f)
	if err != nil {
		return shape.Page[shape.Playlist]{}, err
	}
	shown := make([]shape.Playlist, len(all))
	for i := range all {
		if shown[i], err = c.playlistOf(&all[i]); err != nil {
			return shape.Page[shape.Playlist]{}, err
		}
	}
	return paged(&q.page, false, total, shown, func(p *shape.Playlist) shape.Playlist { return *p }), nil
}

func (a *API) getPlaylists(c *call, q *playlistsQuery, _ *none) (shape.Page[shape.Playlist], error) {
	return c.listPlaylists(q, playlists.Filter{})
}

func (a *API) getAccountPlaylists(c *call, q *playlistsQuery, _ *none) (shape.Page[shape.Playlist], error) {
	return c.listPlaylists(q, playlists.Filter{Account: c.account.ID, Hidden: c.user != nil && c.user.Account.ID == c.account.ID})
}

func (a *API) getChannelPlaylists(c *call, q *playlistsQuery, _ *none) (shape.Page[shape.Playlist], error) {
	return c.listPlaylists(q, playlists.Filter{Channel: c.channel.ID, Hidden: auth.CanEditChannel(c.who(), &c.channel)})
}

func (a *API) getPlaylist(c *call, _ *none, _ *none) (shape.Playlist, error) {
	return c.playlistOf(&c.playlist)
}

// playlistOf converts a playlist.
func (c *call) playlistOf(p *playlists.Playlist) (s shape.Playlist, err error) {
	account, err := c.api.catalog.AccountByID(c.ctx(), p.Account)
	if err != nil {
		return s, err
	}
	s = shape.Playlist{
		ID: p.ID, UUID: p.UUID, ShortUUID: catalog.ShortUUID(p.UUID), URL: c.absolute("/video-playlists/" + p.UUID), DisplayName: p.Name, Description: shape.Text(p.Description),
		Privacy: shape.Named(shape.PlaylistPrivacies, int64(p.Privacy)), Type: shape.Named(shape.PlaylistKinds, 1), VideosLength: p.Videos,
		EmbedPath: "/video-playlists/embed/" + p.UUID, OwnerAccount: c.accountActor(&account), IsLocal: true, CreatedAt: p.Created, UpdatedAt: p.Updated,
	}
	if p.URL != "" {
		s.URL, s.IsLocal, s.Privacy = p.URL, false, shape.Named(shape.PlaylistPrivacies, int64(catalog.Public))
	}
	if p.Later {
		s.Type = shape.Named(shape.PlaylistKinds, 2)
	}
	if p.Channel != 0 {
		ch, err := c.api.catalog.ChannelByID(c.ctx(), p.Channel)
		if err != nil {
			return s, err
		}
		actor := c.channelActor(&ch)
		s.VideoChannel = &actor
	}
	if v, err := c.api.catalog.Video(c.ctx(), strconv.FormatInt(p.First, 10)); err == nil && auth.CanWatch(c.who(), &v) == auth.Open {
		path := links.Picture(&v, false)
		url := c.absolute(path)
		s.ThumbnailPath, s.ThumbnailURL = &path, &url
	}
	return s, nil
}

func (a *API) postPlaylist(c *call, _ *none, b *newPlaylist) (reply shape.CreatedPlaylist, err error) {
	if err := a.making.take(c.user.ID, c.now); err != nil {
		return reply, err
	}
	n := playlists.Playlist{Account: c.user.Account.ID, Name: b.DisplayName, Description: b.Description, Privacy: catalog.Privacy(b.Privacy)}
	if b.ChannelID != nil {
		n.Channel = *b.ChannelID
	}
	p, err := a.Playlists.Create(c.ctx(), n)
	reply.VideoPlaylist.ID, reply.VideoPlaylist.UUID, reply.VideoPlaylist.ShortUUID = p.ID, p.UUID, catalog.ShortUUID(p.UUID)
	return reply, err
}

func (a *API) putPlaylist(c *call, _ *none, b *playlistChange) (none, error) {
	change := playlists.Change{Name: b.DisplayName, Description: b.Description.Pointer(), Channel: b.ChannelID.Pointer()}
	if b.Privacy != nil {
		privacy := catalog.Privacy(*b.Privacy)
		change.Privacy = &privacy
	}
	return none{}, a.Playlists.Change(c.ctx(), c.playlist.ID, change)
}

func (a *API) deletePlaylist(c *call, _ *none, _ *none) (none, error) {
	return none{}, a.Playlists.Delete(c.ctx(), c.playlist.ID)
}

// PeerTube's types of playlist elements.
const (
	elementRegular     = 0
	elementPrivate     = 2
	elementUnavailable = 3
)

func (a *API) getPlaylistVideos(c *call, q *page, _ *none) (shape.Page[shape.PlaylistElement], error) {
	none := shape.Page[shape.PlaylistElement]{}
	start, count := q.cut()
	all, err := a.Playlists.Videos(c.ctx(), c.playlist.ID, start, count)
	if err != nil {
		return none, err
	}
	muted, err := c.mutes()
	if err != nil {
		return none, err
	}
	videos := make([]catalog.Video, len(all))
	kinds := make([]int, len(all))
	for i := range all {
		v, err := a.catalog.Video(c.ctx(), strconv.FormatInt(all[i].Video, 10))
		switch {
		case err != nil || auth.CanWatch(c.who(), &v) != auth.Open: // it may have just been deleted
			kinds[i] = elementPrivate
		case slices.Contains(muted.Accounts, v.Channel.Account.Name) || v.Remote != nil && slices.Contains(muted.Hosts, strings.ToLower(v.Remote.Host)):
			kinds[i] = elementUnavailable
		default:
			videos[i] = v
		}
	}
	if err := c.count(videos); err != nil {
		return none, err
	}
	shown := make([]shape.PlaylistElement, len(all))
	for i, e := range all {
		shown[i] = shape.PlaylistElement{ID: e.ID, Position: e.Position, Start: e.Start, Stop: e.Stop, Type: kinds[i]}
		if kinds[i] == elementRegular {
			v := c.listed(&videos[i])
			// playlists also contain waiting and ended streams
			state := shape.Named(shape.States, int64(videos[i].State))
			v.State, shown[i].Video = &state, &v
		}
	}
	return paged(q, false, c.playlist.Videos, shown, func(e *shape.PlaylistElement) shape.PlaylistElement { return *e }), nil
}

func (a *API) postPlaylistVideo(c *call, _ *none, b *shape.NewPlaylistElement) (reply shape.CreatedPlaylistElement, err error) {
	v, err := a.catalog.Video(c.ctx(), string(b.VideoID))
	if err != nil {
		return reply, missing(err, "Video not found")
	}
	if access := c.accessTo(&v, string(b.VideoID)); access != auth.Open && access != auth.NeedsPassword {
		return reply, refuse(http.StatusNotFound, "Video not found")
	}
	reply.Element.ID, err = a.Playlists.Add(c.ctx(), c.playlist.ID, v.ID, b.Start, b.Stop)
	return reply, err
}

// element returns the playlist element ID in the path.
func (c *call) element() int64 {
	id, _ := strconv.ParseInt(c.r.PathValue("element"), 10, 64)
	return id // 0 matches nothing
}

func (a *API) putPlaylistVideo(c *call, _ *none, b *shape.PlaylistElementCut) (none, error) {
	return none{}, a.Playlists.Cut(c.ctx(), c.playlist.ID, c.element(), b.Start, b.Stop)
}

func (a *API) deletePlaylistVideo(c *call, _ *none, _ *none) (none, error) {
	return none{}, a.Playlists.Remove(c.ctx(), c.playlist.ID, c.element())
}

func (a *API) postPlaylistOrder(c *call, _ *none, b *shape.PlaylistOrder) (none, error) {
	return none{}, a.Playlists.Move(c.ctx(), c.playlist.ID, b.From, b.Count, *b.After)
}

type playlistPlacesQuery struct {
	VideoIDs []int64 `json:"videoIds" rule:"required,max=100"`
}

func (a *API) getPlaylistPlaces(c *call, q *playlistPlacesQuery, _ *none) (map[string][]shape.PlaylistPlace, error) {
	all, err := a.Playlists.Having(c.ctx(), c.user.Account.ID, q.VideoIDs...)
	reply := make(map[string][]shape.PlaylistPlace, len(all))
	for id, places := range all {
		shown := make([]shape.PlaylistPlace, len(places))
		for i, p := range places {
			shown[i] = shape.PlaylistPlace{
				PlaylistID: p.Playlist.ID, ElementID: p.Element, DisplayName: p.Playlist.Name, ShortUUID: catalog.ShortUUID(p.Playlist.UUID), Start: p.Start, Stop: p.Stop,
			}
		}
		reply[strconv.FormatInt(id, 10)] = shown
	}
	return reply, err
}

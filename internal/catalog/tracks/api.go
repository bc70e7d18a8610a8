package tracks

import (
	"net/http"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
)

// Routes describes the routes under /api/v1/shoal/tracks, which serve the caller's own library.
// Tracks are uploaded and deleted like other videos.
type Routes struct {
	Store     *Store
	Playlists *playlists.Playlists
}

type trackQuery struct {
	Search   string `json:"search" rule:"line,max=200" doc:"Words or parts of words in the artist, title and album, or an ISRC."`
	Playlist string `json:"playlist" rule:"line,max=100" doc:"The UUID of one of your playlists, or \"none\" for the tracks that are in none."`
	Sort     string `json:"sort" default:"artist" enum:"artist,-artist,title,-title,album,-album,duration,-duration,createdAt,-createdAt"`
	Start    int    `json:"start" rule:"min=0"`
	Count    int    `json:"count" default:"100" rule:"min=0,max=200"`
	AllIDs   bool   `json:"allIds" doc:"Also return the IDs of the matches on all pages."`
}

type libraryTrack struct {
	ID       int64   `json:"id"`
	UUID     string  `json:"uuid"`
	Artist   string  `json:"artist"`
	Title    string  `json:"title"`
	Album    string  `json:"album"`
	ISRC     string  `json:"isrc"`
	Duration float64 `json:"duration" doc:"In seconds."`
	Privacy  int     `json:"privacy"`
	Cover    int64   `json:"cover" doc:"The version of the thumbnail; 0 without cover art."`
}

type libraryPage struct {
	Total    int            `json:"total"`
	Duration float64        `json:"duration" doc:"Of all matches, in seconds."`
	Data     []libraryTrack `json:"data"`
	IDs      []int64        `json:"ids,omitempty"`

	Unfinished []unfinishedUpload `json:"unfinished,omitempty" doc:"Up to 100 of your uploads that wait for processing or have failed, whatever the filter."`
}

type trackSelection struct {
	IDs []int64 `json:"ids" rule:"required,min=1,max=500"`
}

type tagChange struct {
	IDs    []int64 `json:"ids" rule:"required,min=1,max=100"`
	Artist *string `json:"artist" rule:"line,max=300"`
	Title  *string `json:"title" rule:"line,max=300"`
	Album  *string `json:"album" rule:"line,max=300"`
	ISRC   *string `json:"isrc" rule:"line,max=30" doc:"With or without hyphens."`
}

// Operations implements api.Routes.
func (routes Routes) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/tracks" + path, Summary: summary, Access: api.User}
	}
	return []api.Operation{
		api.Handle(op("listTracks", "GET", "", "Search your uploaded audio files."), routes.list),
		api.Handle(op("editTracks", "POST", "/tags", "Change the given tags of your tracks."), routes.edit),
		api.Handle(op("addTracks", "POST", "/playlists/{playlist}/add", "Append the tracks that your playlist lacks."), routes.add),
		api.Handle(op("removeTracks", "POST", "/playlists/{playlist}/remove", "Remove tracks from your playlist."), routes.remove),
	}
}

func (routes Routes) list(c *api.Call, q *trackQuery, _ *api.None) (page libraryPage, err error) {
	f := filter{account: c.User.Account.ID, search: q.Search, sort: q.Sort}
	if q.Playlist == "none" {
		f.playlist = noPlaylist
	} else if q.Playlist != "" {
		if f.playlist, err = routes.ownPlaylist(c, q.Playlist); err != nil {
			return page, err
		}
	}
	ids, duration, err := routes.Store.search(c.Context(), f)
	if err != nil {
		return page, err
	}
	page = libraryPage{Total: len(ids), Duration: duration.Seconds(), Data: []libraryTrack{}}
	page.Unfinished, err = routes.Store.unfinished(c.Context(), f.account)
	if err != nil {
		return page, err
	}
	if q.AllIDs {
		page.IDs = ids
	}
	ids = ids[min(q.Start, len(ids)):]
	found, err := routes.Store.owned(c.Context(), f.account, ids[:min(q.Count, len(ids))])
	for _, t := range found {
		page.Data = append(page.Data, libraryTrack{
			ID:       t.ID,
			UUID:     t.UUID,
			Artist:   t.Artist,
			Title:    t.Title,
			Album:    t.Album,
			ISRC:     t.ISRC,
			Duration: t.Duration.Seconds(),
			Privacy:  int(t.Privacy),
			Cover:    t.Cover,
		})
	}
	return page, err
}

func (routes Routes) edit(c *api.Call, _ *api.None, b *tagChange) (api.None, error) {
	if b.Title != nil && catalog.Sanitize(*b.Title, maxTag, false) == "" {
		return api.None{}, api.Invalid("title", "must not be empty")
	}
	if b.ISRC != nil && strings.TrimSpace(*b.ISRC) != "" && parseISRC(*b.ISRC) == "" {
		return api.None{}, api.Invalid("isrc", "must have 12 letters and digits, such as ZZ-A1B-26-00001")
	}
	found, err := routes.ownTracks(c, b.IDs)
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, routes.Store.edit(c.Context(), found, func(t *Tags) {
		// Map each tag to its new value, which is nil if the request leaves the tag unchanged.
		for tag, value := range map[*string]*string{&t.Artist: b.Artist, &t.Title: b.Title, &t.Album: b.Album, &t.ISRC: b.ISRC} {
			if value != nil {
				*tag = *value
			}
		}
	})
}

func (routes Routes) add(c *api.Call, _ *api.None, b *trackSelection) (api.None, error) {
	playlist, err := routes.ownPlaylist(c, c.Request.PathValue("playlist"))
	if err == nil {
		_, err = routes.ownTracks(c, b.IDs)
	}
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, routes.Playlists.AddAll(c.Context(), playlist, b.IDs)
}

func (routes Routes) remove(c *api.Call, _ *api.None, b *trackSelection) (api.None, error) {
	playlist, err := routes.ownPlaylist(c, c.Request.PathValue("playlist"))
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, routes.Playlists.RemoveAll(c.Context(), playlist, b.IDs)
}

// ownTracks returns the tracks with the given IDs, provided that all are in the caller's library.
func (routes Routes) ownTracks(c *api.Call, ids []int64) ([]Track, error) {
	found, err := routes.Store.owned(c.Context(), c.User.Account.ID, ids)
	if err == nil && len(found) < len(ids) {
		err = api.Errorf(http.StatusNotFound, "A selected track is not in your library. It may have been deleted.")
	}
	return found, err
}

// ownPlaylist returns the ID of a playlist, provided that it is the caller's.
func (routes Routes) ownPlaylist(c *api.Call, ref string) (int64, error) {
	list, err := routes.Playlists.Get(c.Context(), ref)
	if err == nil && list.Account != c.User.Account.ID {
		err = playlists.ErrNotFound
	}
	return list.ID, err
}

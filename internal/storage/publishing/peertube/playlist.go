package peertube

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// uuidLength limits the playlist IDs that are accepted from the untrusted server.
const uuidLength = 36

func playlistPath(id string) string { return "video-playlists/" + url.PathEscape(id) }

// playlistName fits a name to the 1 to 120 characters that PeerTube accepts.
func playlistName(name string) string { return fit(name, 1, 120) }

// FindPlaylist returns id if that playlist exists, or else the ID of the channel's playlist with the
// given name, or "".
func (c *Client) FindPlaylist(ctx context.Context, id, name string) (string, error) {
	if id != "" {
		err := c.get(ctx, playlistPath(id), &entry{})
		if !errors.Is(err, remote.ErrGone) {
			return id, err // the playlist exists, or the request has failed
		}
	}
	channel := "video-channels/" + url.PathEscape(c.Channel.Name)
	if err := c.get(ctx, channel, &entry{}); err != nil {
		return "", ignoreGone(err) // its playlists are deleted with it
	}
	hasName := func(e entry) (bool, error) { return e.DisplayName == playlistName(name), nil }
	found, err := search(ctx, c, channel+"/video-playlists?sort=-createdAt", hasName)
	return truncate(found.UUID, uuidLength), err
}

// CreatePlaylist adds a public playlist to the channel, and returns its ID.
func (c *Client) CreatePlaylist(ctx context.Context, name string) (string, error) {
	var created struct{ VideoPlaylist entry }
	fields := object{"displayName": playlistName(name), "privacy": catalog.Public, "videoChannelId": c.Channel.ID}
	if err := c.call(ctx, "POST", "video-playlists", fields.body(), &created); err != nil {
		return "", err
	}
	if created.VideoPlaylist.UUID == "" {
		return "", errUnexpected
	}
	return truncate(created.VideoPlaylist.UUID, uuidLength), nil
}

// RenamePlaylist changes a playlist's name.
func (c *Client) RenamePlaylist(ctx context.Context, id, name string) error {
	return c.call(ctx, "PUT", playlistPath(id), object{"displayName": playlistName(name)}.body(), nil)
}

// element is a video's place in a playlist.
type element struct {
	ID       int64
	Position int // from 1
	Type     int
	Video    details // zero if it is deleted or hidden
}

// elementUnavailable is the type of an element whose video is blocked or muted.
const elementUnavailable = 3

// elements lists a whole playlist, with a search that never matches and so visits every page.
func (c *Client) elements(ctx context.Context, playlist string) (all []element, err error) {
	_, err = search(ctx, c, playlistPath(playlist)+"/videos", func(e element) (bool, error) {
		all = append(all, e)
		return false, nil
	})
	return all, err
}

// Arrange adds the missing talks (videos of a conference) to a playlist, and sorts the talks into the
// given order. It removes duplicates, videos that are not public, and toRemove, which may be the zero
// Ref. All other videos stay, because they were added by hand or their local recordings no longer
// exist. Entries that the server reports as unavailable stay too.
func (c *Client) Arrange(ctx context.Context, playlist string, talks []remote.Ref, toRemove remote.Ref) error {
	all, err := c.elements(ctx, playlist)
	if err != nil {
		return err
	}
	present := map[string]bool{}
	for _, e := range all {
		id := e.Video.UUID
		isWanted := e.Video.Privacy.ID == catalog.Public && id != toRemove.ID && !present[id]
		if isWanted || e.Type == elementUnavailable {
			present[id] = true
		} else if err := c.delete(ctx, fmt.Sprint(playlistPath(playlist), "/videos/", e.ID)); err != nil {
			return err
		}
	}
	for _, talk := range talks {
		if present[talk.ID] {
			continue
		}
		if err := c.addElement(ctx, playlist, talk); err != nil {
			return err
		}
	}
	return c.sortElements(ctx, playlist, talks)
}

// addElement skips a video that was deleted, blocked or restricted on the server.
func (c *Client) addElement(ctx context.Context, playlist string, ref remote.Ref) error {
	video, err := c.details(ctx, ref)
	if err != nil {
		return ignoreGone(err)
	}
	if video.Privacy.ID != catalog.Public || video.Blacklisted {
		return nil
	}
	return c.call(ctx, "POST", playlistPath(playlist)+"/videos", object{"videoId": video.ID}.body(), nil)
}

// sortElements reads the playlist again after each move, because its positions may have gaps.
func (c *Client) sortElements(ctx context.Context, playlist string, talks []remote.Ref) error {
	if len(talks) < 2 {
		return nil
	}
	rank := map[string]int{} // a talk's wanted place, from 1; 0 for any other video
	for i, talk := range talks {
		rank[talk.ID] = i + 1
	}
	// Each move puts at least one more talk in its place, so this many rounds are enough.
	for range talks {
		all, err := c.elements(ctx, playlist)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(e element) bool { return rank[e.Video.UUID] == 0 })
		sorted := slices.Clone(all)
		slices.SortStableFunc(sorted, func(a, b element) int { return rank[a.Video.UUID] - rank[b.Video.UUID] })
		// Find the first element that is out of place, and move the right one there.
		i := 0
		for i < len(all) && all[i] == sorted[i] {
			i++
		}
		if i == len(all) {
			return nil
		}
		move := object{"startPosition": sorted[i].Position, "insertAfterPosition": all[i].Position - 1}
		if err := c.call(ctx, "POST", playlistPath(playlist)+"/videos/reorder", move.body(), nil); err != nil {
			return err
		}
	}
	return errUnexpected
}

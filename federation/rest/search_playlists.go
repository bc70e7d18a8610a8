package rest

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
)

// playlistPath matches the paths of a playlist on PeerTube and captures its UUID or short UUID.
var playlistPath = regexp.MustCompile(`^/(?:w/p|videos/watch/playlist|video-playlists(?:/embed)?)/([\w-]{20,36})/?$`)

// searchCatalogPlaylists searches the playlists that this instance knows. If the search term is a
// URL, it looks up the playlist at that URL.
func (a *API) searchCatalogPlaylists(c *call, q *playlistsQuery, _ *None) (page shape.Page[shape.Playlist], err error) {
	if !isHTTPURL(q.Search) {
		return c.listPlaylists(q, playlists.Filter{})
	}
	var found []playlists.Playlist
	if p, err := c.playlistByURL(q.Search); err == nil {
		found = append(found, p)
	} else if !errors.Is(err, playlists.ErrNotFound) {
		return page, err
	}
	return tryPageReply(&q.page, len(found), found[min(q.Start, len(found)):], c.playlistOf)
}

// playlistByURL returns the public playlist at a URL, or playlists.ErrNotFound. If the playlist is
// remote and the caller is logged in, the playlist is first imported or refreshed.
func (c *call) playlistByURL(text string) (p playlists.Playlist, err error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return p, playlists.ErrNotFound
	}
	if !playlistPath.MatchString(u.Path) {
		return p, playlists.ErrNotFound
	}
	uuid := playlistPath.FindStringSubmatch(u.Path)[1]
	if fullUUID, err := catalog.ParseShortUUID(uuid); err == nil {
		uuid = fullUUID
	}
	canonicalURL := u.Scheme + "://" + strings.ToLower(u.Host) + "/video-playlists/" + uuid
	isLocal := strings.EqualFold(u.Host, c.Origin.Host)
	if !isLocal && c.User != nil && c.api.FindPlaylist != nil {
		if err := c.api.lookupLimiter.allow(c.User.ID, c.Now); err != nil {
			return p, err
		}
		if err := c.api.FindPlaylist(c.Context(), canonicalURL); err != nil {
			c.api.log.Debug("remote search lookup failed", "playlist", canonicalURL, "error", err)
		}
	}
	if p, err = c.api.Playlists.Get(c.Context(), uuid); err != nil {
		return p, err
	}
	// The playlist was found by its UUID alone, so check it against the URL. Accept it if it comes
	// from the URL's host, or if the URL is local and the playlist is public.
	isPublic := p.Privacy.IsListed()
	if activitypub.SameHost(p.URL, canonicalURL) || isLocal && isPublic {
		return p, nil
	}
	return playlists.Playlist{}, playlists.ErrNotFound
}

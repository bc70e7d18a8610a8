package cards

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/httpd"
)

const (
	playlistPage  = "/w/p/"
	playlistEmbed = "/video-playlists/embed/"
)

// errNoPlaylist is also returned for a private playlist.
var errNoPlaylist = &httpd.Error{Status: http.StatusNotFound, Message: "playlist not found"}

// Playlists finds a playlist. *playlists.Playlists implements it.
type Playlists interface {
	Get(ctx context.Context, ref string) (playlists.Playlist, error)
}

// Owners finds the owners of playlists. *catalog.Catalog implements it.
type Owners interface {
	AccountByID(ctx context.Context, id int64) (catalog.Account, error)
	ChannelByID(ctx context.Context, id int64) (catalog.Channel, error)
}

// DescribePlaylists enables previews and oEmbed for playlists. It must be called before the first
// request.
func (c *Cards) DescribePlaylists(p Playlists, o Owners) { c.playlists, c.owners = p, o }

// playlistCard holds the playlist details that may be shown to anyone who has the link.
type playlistCard struct {
	playlists.Playlist
	author, authorPath string
	thumbnailPath      string // empty unless the first video is public
}

// playlistCard looks up a playlist by the reference in a link. It returns errNoPlaylist unless that
// link gives anonymous access to the playlist.
func (c *Cards) playlistCard(ctx context.Context, ref string) (*playlistCard, error) {
	if c.playlists == nil {
		return nil, errNoPlaylist
	}
	p, err := c.playlists.Get(ctx, ref)
	switch {
	case errors.Is(err, playlists.ErrNotFound):
		return nil, errNoPlaylist
	case err != nil:
		return nil, err
	case !p.SharedAs(ref):
		return nil, errNoPlaylist
	}
	card := &playlistCard{Playlist: p}
	firstVideoID := strconv.FormatInt(p.First, 10)
	// Use the first video's large thumbnail, but only if that video is public. isViewable accepts
	// an unlisted video only by its UUID, and firstVideoID is a numeric ID.
	if v, err := c.catalog.Video(ctx, firstVideoID); err == nil && isViewable(&v, firstVideoID) {
		card.thumbnailPath = links.Thumbnail(&v, true)
	}
	// The author is the playlist's channel, or its account if it has no channel.
	if p.Channel != 0 {
		ch, err := c.owners.ChannelByID(ctx, p.Channel)
		if err != nil {
			return nil, err
		}
		card.author, card.authorPath = displayname.Channel(ch, c.siteName(ctx)), "/c/"+url.PathEscape(ch.Name)
		return card, nil
	}
	a, err := c.owners.AccountByID(ctx, p.Account)
	if err != nil {
		return nil, err
	}
	card.author, card.authorPath = displayname.Account(a, c.siteName(ctx)), "/a/"+url.PathEscape(a.Name)
	return card, nil
}

// Playlist returns the elements for the head of a playlist's page, or "" if the playlist is unknown
// or this link does not give access to it.
func (c *Cards) Playlist(r *http.Request, ref string) string {
	p, err := c.playlistCard(r.Context(), ref)
	if err != nil {
		return ""
	}
	h, ok := c.newHead(r, p.Name, p.Description, p.author)
	if !ok {
		return ""
	}
	page := h.origin + playlistPage + p.UUID
	if p.Privacy == catalog.Unlisted {
		h.meta("name", "robots", "noindex")
	}
	// Only a remote playlist has a URL, which is then its canonical page.
	h.link("canonical", "", "", cmp.Or(p.URL, page))
	if p.thumbnailPath != "" {
		h.image(h.origin+p.thumbnailPath, 850, 480)
	}
	h.player(p.Name, page, h.origin+playlistEmbed+p.UUID)
	return h.String()
}

// playlistRef returns the playlist that a path names, or "".
func playlistRef(path string) string {
	for _, prefix := range []string{playlistPage, playlistEmbed, "/videos/watch/playlist/"} {
		if ref, ok := strings.CutPrefix(path, prefix); ok && !strings.Contains(ref, "/") {
			return ref
		}
	}
	return ""
}

// playlistOEmbed builds the oEmbed response for a playlist. The caller must finish it with
// scaleToFit.
func (c *Cards) playlistOEmbed(r *http.Request, origin, ref string) (*oEmbed, error) {
	p, err := c.playlistCard(r.Context(), ref)
	if err != nil {
		return nil, err
	}
	settings, err := c.catalog.Settings(r.Context())
	if err != nil {
		return nil, err
	}
	// HTML holds only the player's URL until scaleToFit wraps it in an iframe.
	e := &oEmbed{
		Type: "video", Version: "1.0", Width: playerWidth, Height: playerHeight, Title: p.Name, HTML: origin + playlistEmbed + p.UUID,
		Author: p.author, AuthorURL: origin + p.authorPath, Provider: settings.Name, ProviderURL: origin, CacheAge: 600,
	}
	if p.thumbnailPath != "" {
		e.Thumbnail, e.ThumbnailWidth, e.ThumbnailHeight = origin+p.thumbnailPath, 850, 480
	}
	return e, nil
}

package rest

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

// Finder looks up and imports remote videos and channels. intake.Intake implements it.
type Finder interface {
	// FindVideo returns the UUID of the video at a URL.
	FindVideo(ctx context.Context, address string) (uuid string, err error)
	// FindChannel returns the channel with the given URL or name@host.
	FindChannel(ctx context.Context, text string) (*activitypub.Actor, error)
}

// The burst and refill interval of the per-user rate limit for remote lookups. Lookups are limited
// because every node stores their results.
const (
	lookupBurst    = 20
	lookupInterval = 20 * time.Second
)

func (a *API) searchOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "searchVideos",
			Method:  "GET",
			Path:    "/search/videos",
			Summary: "Search videos. Logged-in users can fetch a remote video by searching for its URL.",
		}, a.searchAllVideos),
		handle(api.Operation{
			ID:      "searchChannels",
			Method:  "GET",
			Path:    "/search/video-channels",
			Summary: "Search local and remote channels. Logged-in users can fetch a remote channel by searching for its URL or name@host.",
		}, a.searchAllChannels),
		handle(api.Operation{
			ID:      "searchPlaylists",
			Method:  "GET",
			Path:    "/search/video-playlists",
			Summary: "Search public playlists. Logged-in users can fetch a remote playlist by searching for its URL.",
		}, a.searchAllPlaylists),
	}
}

// searchQuery is PeerTube's video search query
// (packages/models/src/search/videos-search-query.model.ts).
type searchQuery struct {
	videosQuery
	searchTarget
	StartDate     *time.Time `json:"startDate" doc:"Earliest publication date."`
	EndDate       *time.Time `json:"endDate"`
	OriginalStart *time.Time `json:"originallyPublishedStartDate"`
	OriginalEnd   *time.Time `json:"originallyPublishedEndDate"`
	DurationMin   int64      `json:"durationMin" rule:"min=0,max=100000000" doc:"Seconds."`
	DurationMax   int64      `json:"durationMax" rule:"min=0,max=100000000"`
	UUIDs         []string   `json:"uuids" rule:"max=100" item:"line,max=36"`
}

// searchCatalogVideos searches the videos that this instance knows, without using a search index.
func (a *API) searchCatalogVideos(c *call, q *searchQuery, _ *None) (shape.Page[shape.Video], error) {
	if q.Sort == "" && q.Search != "" {
		q.Sort = "-match"
	}
	uuids := q.UUIDs
	if isHTTPURL(q.Search) {
		uuid, err := c.findVideoByURL(q.Search)
		if err != nil {
			return shape.Page[shape.Video]{}, err
		}
		q.Search, uuids = "", []string{uuid}
	}
	return c.listVideos(&q.videosQuery, func(f *catalog.VideoFilter) {
		f.UUIDs = uuids
		if len(uuids) > 0 {
			// A stream that is requested by UUID is found even while it is offline.
			f.States = []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded}
		}
		f.Published = catalog.TimeRange{From: valueOr(q.StartDate, time.Time{}), Until: valueOr(q.EndDate, time.Time{})}
		f.Original = catalog.TimeRange{From: valueOr(q.OriginalStart, time.Time{}), Until: valueOr(q.OriginalEnd, time.Time{})}
		f.MinDuration, f.MaxDuration = time.Duration(q.DurationMin)*time.Second, time.Duration(q.DurationMax)*time.Second
	})
}

// isHTTPURL reports whether a search term is an http(s) URL.
func isHTTPURL(text string) bool {
	u, err := url.Parse(strings.TrimSpace(text))
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != ""
}

// nilUUID is a UUID that matches no video.
const nilUUID = "00000000-0000-0000-0000-000000000000"

// findVideoByURL returns the UUID of the local or remote video at a URL, or nilUUID if there is no
// such video. An unknown remote video is imported, but only for a logged-in user.
func (c *call) findVideoByURL(text string) (string, error) {
	text = strings.TrimSpace(text)
	u, err := url.Parse(text)
	if err != nil {
		return nilUUID, nil
	}
	if strings.EqualFold(u.Host, c.Origin.Host) {
		v, err := c.api.catalog.Video(c.Context(), lastPathSegment(u.Path))
		return orNilUUID(v.UUID, err)
	}
	// VideoElsewhere looks up a remote video that is already in the catalog.
	v, err := c.api.catalog.VideoElsewhere(c.Context(), text)
	shouldImport := errors.Is(err, catalog.ErrNotFound) && c.User != nil && c.api.Finder != nil
	if !shouldImport {
		return orNilUUID(v.UUID, err)
	}
	if err := c.api.lookupLimiter.allow(c.User.ID, c.Now); err != nil {
		return "", err
	}
	uuid, err := c.api.Finder.FindVideo(c.Context(), text)
	if err != nil {
		c.api.log.Debug("remote search lookup failed", "address", text, "error", err)
		return nilUUID, nil
	}
	return uuid, nil
}

// lastPathSegment returns the last segment of a path.
func lastPathSegment(path string) string {
	path = strings.TrimSuffix(path, "/")
	return path[strings.LastIndexByte(path, '/')+1:]
}

// orNilUUID turns catalog.ErrNotFound into nilUUID, so that the search has no results.
func orNilUUID(uuid string, err error) (string, error) {
	if errors.Is(err, catalog.ErrNotFound) {
		return nilUUID, nil
	}
	return uuid, err
}

// searchCatalogChannels is like searchCatalogVideos, for channels.
func (a *API) searchCatalogChannels(c *call, q *channelsQuery, _ *None) (shape.Page[shape.Channel], error) {
	// Plain words are searched for in all channels. A handle (name@host) or a URL names one channel.
	if _, _, ok := activitypub.ParseHandle(q.Search); !ok && !isHTTPURL(q.Search) {
		return c.listChannels(q, "", catalog.LocalAndRemote)
	}
	ch, err := c.findChannel(q.Search)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return pageReply(&q.page, withTotal, 0, nil, c.channelOf), nil
	case err != nil:
		return shape.Page[shape.Channel]{}, err
	}
	if err := c.loadFollowerCounts(ch); err != nil {
		return shape.Page[shape.Channel]{}, err
	}
	// There is one result, so a page that starts after it is empty.
	return pageReply(&q.page, withTotal, 1, []catalog.Channel{ch}[min(q.Start, 1):], c.channelOf), nil
}

// parseHandle parses "name", "name@host" or a URL. The returned host is "" for this instance.
func (c *call) parseHandle(text string) (name, host string) {
	name, host, _ = strings.Cut(text, "@")
	if isHTTPURL(text) {
		if u, err := url.Parse(text); err == nil {
			name, host = lastPathSegment(links.TrimTab(u.Path)), u.Host
		}
	}
	if strings.EqualFold(host, c.Origin.Host) {
		return name, ""
	}
	return name, strings.ToLower(host)
}

// findChannel returns the channel with the given URL or name@host, or catalog.ErrNotFound.
func (c *call) findChannel(text string) (catalog.Channel, error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "@")
	name, host := c.parseHandle(text)
	if host == "" {
		return c.api.catalog.Channel(c.Context(), name)
	}
	ch, err := c.api.catalog.Channel(c.Context(), name+"@"+host)
	// An unknown remote channel is fetched from its instance, but only for a logged-in user.
	shouldFetch := errors.Is(err, catalog.ErrNotFound) && c.User != nil && c.api.Finder != nil
	if !shouldFetch {
		return ch, err
	}
	if err := c.api.lookupLimiter.allow(c.User.ID, c.Now); err != nil {
		return ch, err
	}
	found, err := c.api.Finder.FindChannel(c.Context(), text)
	// FindChannel can return the actor together with an error, so only the actor is checked. An
	// ActivityPub Group is a channel.
	if found == nil || found.Type != activitypub.TypeGroup {
		c.api.log.Debug("remote search lookup failed", "channel", text, "error", err)
		return catalog.Channel{}, catalog.ErrNotFound
	}
	name = found.PreferredUsername + "@" + activitypub.HostOf(found.ID)
	if ch, err = c.api.catalog.Channel(c.Context(), name); errors.Is(err, catalog.ErrNotFound) {
		// Users can still subscribe to a channel that is not in the catalog.
		return stubChannel(name, found.Name, found.ID, c.Now), nil
	}
	return ch, err
}

// stubChannel returns a stub for a remote channel that is not in the catalog. The catalog stores a
// remote channel only if it has some of the channel's videos.
func stubChannel(name, display, url string, since time.Time) catalog.Channel {
	if display == "" {
		display, _, _ = strings.Cut(name, "@")
	}
	return catalog.Channel{Name: name, DisplayName: display, URL: url, Created: since, Updated: since}
}

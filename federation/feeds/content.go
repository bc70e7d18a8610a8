package feeds

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/podcasts"
)

// feed is a feed's content, independent of its format.
type feed struct {
	origin, selfURL string // URLs of the instance and of the feed
	pageURL         string // URL of the corresponding web page
	title           string
	description     string // Markdown
	author          string
	authorURL       string // URL of the author's page
	language        string
	instance        string // the instance's name
	version         string
	updated         time.Time        // latest change to the content
	channel         *catalog.Channel // nil unless this is a channel's feed
	imageURL        string           // URL of the avatar, logo or first video's preview, or ""
	items           []item
	podcast         podcasts.Settings
}

// item is a video in a feed.
type item struct {
	*catalog.Video
	page, embed        string    // URLs of the watch page and the embedded player
	thumbnail, preview string    // URLs of the small and the large image
	media, alternate   mediaFile // the main file, and a second one for podcasts, which may be zero
	published          time.Time
}

// mediaFile is a playable file or playlist, which RSS calls an enclosure.
type mediaFile struct {
	url, contentType string
	size             int64 // bytes; 0 if it is not known
}

// Media types.
const (
	typeHLS = "application/x-mpegURL" // as PeerTube writes it
	typeMP3 = "audio/mpeg"
	typeMP4 = "video/mp4"
)

// load loads a feed's content.
func (h *Handler) load(ctx context.Context, origin, selfURL string, q query) (*feed, error) {
	settings, err := h.Facts.Settings(ctx)
	if err != nil {
		return nil, err
	}
	f := &feed{
		origin:      origin,
		selfURL:     selfURL,
		pageURL:     origin + "/",
		title:       settings.Name,
		description: cmp.Or(settings.Short, settings.Name),
		author:      settings.Name,
		authorURL:   origin + "/",
		language:    cmp.Or(settings.Language, "en"),
		instance:    settings.Name,
		version:     h.Version,
	}
	// Use the tagline only if the admin has named the instance.
	if settings.Name != catalog.DefaultSettings().Name {
		f.description = cmp.Or(branding.Tagline(settings), settings.Name)
	}
	filter := q.filter()
	restrict := h.restrictToOwner
	if q.token != "" { // only a subscriptions feed has a token
		restrict = h.restrictToSubscriptions
	}
	if err := restrict(ctx, f, &filter, q); err != nil {
		return nil, err
	}
	// A podcast query always names a channel, so restrictToOwner has set f.channel.
	if q.podcast && h.PodcastExclusions != nil {
		if filter.Except, err = h.PodcastExclusions(ctx, f.channel.ID); err != nil {
			return nil, err
		}
	}
	videos, _, err := h.Facts.Videos(ctx, filter)
	if err != nil {
		return nil, err
	}
	h.addItems(f, videos)
	if q.podcast {
		return f, h.loadPodcast(ctx, f)
	}
	if f.imageURL == "" {
		f.imageURL = h.fallbackImageURL(ctx, f)
	}
	return f, nil
}

// addItems adds the videos whose media is not missing, and advances the feed's date to the latest.
func (h *Handler) addItems(f *feed, videos []catalog.Video) {
	for i := range videos {
		v := &videos[i]
		if h.MediaMissing != nil && h.MediaMissing(v) {
			continue
		}
		f.items = append(f.items, h.newItem(f, v))
		if v.Updated.After(f.updated) {
			f.updated = v.Updated
		}
	}
}

// fallbackImageURL returns the image of a feed without an avatar: the instance's icon, or else the
// first video's preview, or "".
func (h *Handler) fallbackImageURL(ctx context.Context, f *feed) string {
	if h.Icon != nil {
		if path := h.Icon(ctx); path != "" {
			return f.origin + path
		}
	}
	if len(f.items) > 0 {
		return f.items[0].preview
	}
	return ""
}

// setAvatar uses an account's or channel's avatar, if any, as the feed's image.
func (h *Handler) setAvatar(ctx context.Context, f *feed, ownerKind avatars.OwnerType, owner int64) error {
	images, err := h.Faces(ctx) // all avatars and banners
	if path := links.ActorImageOf(images, avatars.Slot{OwnerType: ownerKind, Owner: owner, Kind: avatars.Avatar}); path != "" {
		f.imageURL = f.origin + path
	}
	return err
}

// restrictToOwner restricts a feed to the requested account or channel.
func (h *Handler) restrictToOwner(ctx context.Context, f *feed, filter *catalog.VideoFilter, q query) error {
	account, err := findOne(ctx, q.account, q.accountID, h.Facts.Account, h.Facts.AccountByID)
	if err != nil {
		return err
	}
	if account != nil {
		filter.Account = account.Name
		f.setMetadata(account.DisplayName, account.Description, "/a/"+url.PathEscape(account.Name), account.Updated)
		f.author, f.authorURL = account.DisplayName, f.pageURL
		if err := h.setAvatar(ctx, f, avatars.Account, account.ID); err != nil {
			return err
		}
	}
	channel, err := findOne(ctx, q.channel, q.channelID, h.Facts.Channel, h.Facts.ChannelByID)
	if err != nil {
		return err
	}
	if channel == nil {
		return nil
	}
	if q.podcast && strings.Contains(channel.Name, "@") { // only remote names contain an @
		return errChannel // only a channel's own instance publishes its podcast
	}
	filter.Channel = channel.Name
	f.setMetadata(channel.DisplayName, channel.Description, "/c/"+url.PathEscape(channel.Name), channel.Updated)
	f.author, f.authorURL, f.channel = channel.Account.DisplayName, f.origin+"/a/"+url.PathEscape(channel.Account.Name), channel
	return h.setAvatar(ctx, f, avatars.Channel, channel.ID)
}

// restrictToSubscriptions checks the feed token and restricts a feed to the user's subscriptions.
func (h *Handler) restrictToSubscriptions(ctx context.Context, f *feed, filter *catalog.VideoFilter, q query) error {
	account, err := h.Facts.AccountByID(ctx, q.accountID)
	if err != nil {
		return err
	}
	user, err := h.Subscriptions.FeedOf(ctx, q.token) // the token's owner, or 0
	if err != nil {
		return err
	}
	if user == 0 || user != account.UserID {
		return errToken
	}
	if filter.Channels, err = h.Subscriptions.Names(ctx, user); err != nil {
		return err
	}
	if filter.Muted, err = h.Mutes(ctx, user); err != nil {
		return err
	}
	f.setMetadata("Subscriptions for "+account.DisplayName, "", "/my/subscriptions", account.Updated)
	f.author, f.authorURL = account.DisplayName, f.origin+"/a/"+url.PathEscape(account.Name)
	return nil
}

// findOne looks up a record by name or ID. It returns nil if neither is given.
func findOne[T any](
	ctx context.Context,
	name string,
	id int64,
	byName func(context.Context, string) (T, error),
	byID func(context.Context, int64) (T, error),
) (*T, error) {
	var v T
	var err error
	switch {
	case name != "":
		v, err = byName(ctx, name)
	case id != 0:
		v, err = byID(ctx, id)
	default:
		return nil, nil
	}
	return &v, err
}

// setMetadata sets the feed's title, description, page and date.
func (f *feed) setMetadata(title, description, pagePath string, updated time.Time) {
	f.title, f.description, f.pageURL, f.updated = title, cmp.Or(description, title), f.origin+pagePath, updated
}

// newItem converts a video to a feed item.
func (h *Handler) newItem(f *feed, v *catalog.Video) item {
	const smallSize, largeSize = false, true
	origin := f.origin
	it := item{
		Video:     v,
		page:      origin + links.Page(v),
		embed:     origin + links.Embed(v),
		thumbnail: origin + links.Thumbnail(v, smallSize),
		preview:   origin + links.Thumbnail(v, largeSize),
		published: v.Published,
	}
	if it.published.IsZero() {
		it.published = v.Created
	}
	switch {
	case v.Remote != nil && v.Remote.Playlist != "":
		it.media = mediaFile{url: v.Remote.Playlist, contentType: typeHLS}
	case v.Remote != nil:
		it.media = mediaFile{url: v.Remote.File.URL, contentType: v.Remote.File.MediaType, size: v.Remote.File.Bytes}
	case v.IsLive:
		it.media = mediaFile{url: origin + links.Live(v), contentType: typeHLS}
	case len(v.Recordings) > 0:
		it.media, it.alternate = h.mediaFiles(f, v)
	}
	return it
}

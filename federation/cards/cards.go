package cards

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/displayname"
)

// Catalog is the read-only catalog interface from which Cards looks up videos, channels, accounts
// and settings. catalog.Catalog implements it.
type Catalog interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
	Account(ctx context.Context, name string) (catalog.Account, error)
	Settings(ctx context.Context) (catalog.Settings, error)
}

// Avatars lists the avatars and banners of accounts and channels. avatars.Store implements it.
type Avatars interface {
	All(ctx context.Context) (map[avatars.Slot]avatars.Image, error)
}

// ShortLinks returns the UUID of a short link's video, or "" if the link is unknown or inactive.
// *shortlinks.Store implements it.
type ShortLinks interface {
	Resolve(ctx context.Context, name string) (uuid string, err error)
}

// Cards generates link previews, also known as social media cards. It is safe for concurrent use.
type Cards struct {
	catalog Catalog
	avatars Avatars
	origin  func(*http.Request) (string, error)

	playlists Playlists // nil unless DescribePlaylists was called
	owners    Owners

	shortLinks ShortLinks // nil unless UseShortLinks was called
}

// New returns a Cards. The origin function returns the instance's origin as the client sees it,
// such as "https://live.example.org".
func New(store Catalog, images Avatars, origin func(*http.Request) (string, error)) *Cards {
	return &Cards{catalog: store, avatars: images, origin: origin}
}

// UseShortLinks enables oEmbed for short links. It must be called before the first request.
func (c *Cards) UseShortLinks(s ShortLinks) { c.shortLinks = s }

// isViewable reports whether an anonymous client may see a preview of v. Otherwise even the title
// must stay hidden. The ref argument is the ID, UUID or alias that the client used in the link. An
// unlisted video is viewable only by its UUID, because numeric IDs can be guessed. A video that is
// processing or has failed is visible only to its owner.
func isViewable(v *catalog.Video, ref string) bool {
	switch {
	case v.State == catalog.Processing || v.State == catalog.ProcessingFailed:
		return false
	case v.Privacy == catalog.Unlisted:
		return strings.EqualFold(ref, v.UUID) || ref == catalog.ShortUUID(v.UUID)
	}
	return v.Privacy.IsListed()
}

// Video returns the HTML elements for the <head> of a video's page, starting with <title>. It
// returns "" if the video is unknown or not visible.
func (c *Cards) Video(r *http.Request, ref string) string {
	v, err := c.catalog.Video(r.Context(), ref)
	if err != nil {
		return ""
	}
	if !isViewable(&v, ref) {
		return ""
	}
	v.Channel.DisplayName = displayname.Channel(v.Channel, c.siteName(r.Context()))
	h, ok := c.newHead(r, v.Name, v.Description, v.Channel.DisplayName)
	if !ok {
		return ""
	}
	page, embed := h.origin+links.Page(&v), h.origin+links.Embed(&v)
	const largeSize = true // 850x480
	thumbnail := h.origin + links.Thumbnail(&v, largeSize)
	if v.Privacy == catalog.Unlisted {
		h.meta("name", "robots", "noindex")
	}
	// The canonical page of a remote video is on its own instance.
	const noMediaType, noTitle = "", ""
	if v.Remote != nil {
		h.link("canonical", noMediaType, noTitle, v.Remote.Page)
	} else {
		h.link("canonical", noMediaType, noTitle, page)
	}
	h.feed("/feeds/videos.xml?videoChannelName="+url.QueryEscape(v.Channel.Name), v.Channel.DisplayName)
	h.image(thumbnail, 850, 480)
	h.player(v.Name, page, embed)
	h.jsonLD(newVideoObject(&v, h, page, embed, thumbnail))
	return h.String()
}

// Channel returns the HTML elements for the <head> of a channel's page, or "" if the channel is
// unknown.
func (c *Cards) Channel(r *http.Request, name string) string {
	ch, err := c.catalog.Channel(r.Context(), name)
	if err != nil {
		return ""
	}
	site := c.siteName(r.Context())
	ch.DisplayName = displayname.Channel(ch, site)
	h, ok := c.newHead(r, ch.DisplayName, ch.Description, displayname.Account(ch.Account, site))
	if !ok {
		return ""
	}
	h.profile("/c/", ch.Name, "videoChannelName", ch.DisplayName)
	c.addAvatar(r.Context(), h, avatars.Slot{OwnerType: avatars.Channel, Owner: ch.ID, Kind: avatars.Avatar})
	if ch.URL == "" { // only local channels have a podcast feed
		h.feed("/feeds/podcast/videos.xml?videoChannelId="+strconv.FormatInt(ch.ID, 10), ch.DisplayName+" (podcast)")
	}
	return h.String()
}

// Account returns the HTML elements for the <head> of an account's page, or "" if the account is
// unknown.
func (c *Cards) Account(r *http.Request, name string) string {
	a, err := c.catalog.Account(r.Context(), name)
	if err != nil {
		return ""
	}
	a.DisplayName = displayname.Account(a, c.siteName(r.Context()))
	h, ok := c.newHead(r, a.DisplayName, a.Description, a.Name)
	if !ok {
		return ""
	}
	h.profile("/a/", a.Name, "accountName", a.DisplayName)
	c.addAvatar(r.Context(), h, avatars.Slot{OwnerType: avatars.Account, Owner: a.ID, Kind: avatars.Avatar})
	return h.String()
}

// siteName returns the instance's name, or "" if the settings cannot be read.
func (c *Cards) siteName(ctx context.Context) string {
	settings, _ := c.catalog.Settings(ctx)
	return settings.Name
}

// addAvatar adds an avatar as the preview image. Errors are ignored, since the image is optional.
func (c *Cards) addAvatar(ctx context.Context, h *head, slot avatars.Slot) {
	images, err := c.avatars.All(ctx)
	if err != nil {
		return
	}
	if path := links.ActorImageOf(images, slot); path != "" { // the avatar's URL path
		size := slot.Kind.Sizes()[0] // the largest size
		h.image(h.origin+path, size.Width, size.Height)
	}
}

// newHead writes the elements common to all pages. If the description is empty, the names of the
// owner and the instance are used instead. It returns false if the origin or the settings cannot be
// read.
func (c *Cards) newHead(r *http.Request, name, description, owner string) (*head, bool) {
	origin, err := c.origin(r)
	if err != nil {
		return nil, false
	}
	settings, err := c.catalog.Settings(r.Context())
	if err != nil {
		return nil, false
	}
	h := &head{origin: origin, description: summarize(description)}
	if h.description == "" {
		h.description = owner + " · " + settings.Name
	}
	h.title(name + " · " + settings.Name)
	h.meta("name", "description", h.description)
	h.platform()
	h.meta("property", "og:site_name", settings.Name)
	h.meta("property", "og:title", name)
	h.meta("property", "og:description", h.description)
	return h, true
}

// maxDescriptionLength is the maximum length of a preview's description, in characters.
const maxDescriptionLength = 250

// summarize collapses a description to one line and truncates it at a word boundary.
func summarize(text string) string {
	line, length := "", 0
	for word := range strings.FieldsSeq(text) {
		length += len([]rune(word)) + 1 // the word and a space
		if length > maxDescriptionLength {
			if line == "" { // the first word alone is too long
				return string([]rune(word)[:maxDescriptionLength-1]) + "…"
			}
			return line + " …"
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	return line
}

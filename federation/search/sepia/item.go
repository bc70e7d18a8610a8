package sepia

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

// Maximum lengths of stored text (in characters) and of stored lists (in entries). Longer values
// are cut.
const (
	maxName        = 120
	maxDescription = 500
	maxTag         = 30
	maxTags        = 10
	maxImages      = 4
	maxURL         = 500
)

// maxItemBytes bounds an encoded item. The limit is needed because an item's lists are cut only
// after decoding, and decoded lists may take twenty times as much memory.
const maxItemBytes = 256 << 10

// Image is an avatar. PeerTube reads the image's URL from url or fileUrl, depending on the version.
type Image struct {
	Path    string `json:"path"`
	URL     string `json:"url"`
	FileURL string `json:"fileUrl"`
	Width   int    `json:"width"`
}

// Thumbnail is an entry of the list that newer versions of PeerTube use instead of thumbnailPath.
type Thumbnail struct {
	FileURL string `json:"fileUrl"`
	Width   int    `json:"width"`
	Height  int    `json:"height"`
	// AspectRatio is a label such as "16:9", by which PeerTube's pages choose a thumbnail.
	AspectRatio string `json:"aspectRatio"`
}

// Actor is an account or a channel.
type Actor struct {
	ID          int64   `json:"id"`
	Name        string  `json:"name"`
	DisplayName string  `json:"displayName"`
	URL         string  `json:"url"`
	Host        string  `json:"host"`
	Avatars     []Image `json:"avatars"`
}

// Handle returns name@host.
func (a *Actor) Handle() string { return a.Name + "@" + a.Host }

// Links are the absolute URLs that an index adds to a video or a playlist.
type Links struct {
	ThumbnailURL string      `json:"thumbnailUrl"`
	EmbedURL     string      `json:"embedUrl"`
	Thumbnails   []Thumbnail `json:"thumbnails"`
}

// Video is a video in an index.
type Video struct {
	shape.VideoBase
	Links
	PreviewURL string   `json:"previewUrl"`
	Tags       []string `json:"tags"`
	Account    Actor    `json:"account"`
	Channel    Actor    `json:"channel"`
}

// Channel is a channel in an index.
type Channel struct {
	Actor
	Description    *string   `json:"description"`
	Support        *string   `json:"support"`
	FollowersCount int       `json:"followersCount"`
	FollowingCount int       `json:"followingCount"`
	CreatedAt      time.Time `json:"createdAt"`
	UpdatedAt      time.Time `json:"updatedAt"`
	Banners        []Image   `json:"banners"`
	IsLocal        bool      `json:"isLocal"`
	OwnerAccount   Actor     `json:"ownerAccount"`
}

// Playlist is a playlist in an index.
type Playlist struct {
	Links
	ID            int64          `json:"id"`
	UUID          string         `json:"uuid"`
	ShortUUID     string         `json:"shortUUID"`
	URL           string         `json:"url"`
	DisplayName   string         `json:"displayName"`
	Description   *string        `json:"description"`
	Privacy       shape.Constant `json:"privacy"`
	Type          shape.Constant `json:"type"`
	VideosLength  int            `json:"videosLength"`
	ThumbnailPath string         `json:"thumbnailPath"`
	EmbedPath     string         `json:"embedPath"`
	CreatedAt     time.Time      `json:"createdAt"`
	UpdatedAt     time.Time      `json:"updatedAt"`
	IsLocal       bool           `json:"isLocal"`
	OwnerAccount  Actor          `json:"ownerAccount"`
	VideoChannel  *Actor         `json:"videoChannel"`
}

// Item is a *Video, *Channel or *Playlist.
type Item interface {
	// Owner returns the item's account. Its host is the host of the item's URL.
	Owner() *Actor
	// Key identifies the item among those of its kind on its instance.
	Key() string
	normalize() error
}

// Owner implements Item.
func (v *Video) Owner() *Actor { return &v.Account }

// Owner implements Item.
func (c *Channel) Owner() *Actor { return &c.OwnerAccount }

// Owner implements Item.
func (p *Playlist) Owner() *Actor { return &p.OwnerAccount }

// Key implements Item.
func (v *Video) Key() string { return v.UUID }

// Key implements Item.
func (c *Channel) Key() string { return strings.ToLower(c.Handle()) }

// Key implements Item.
func (p *Playlist) Key() string { return p.UUID }

// ErrNotPublic is returned by Parse for an unlisted or private item.
var ErrNotPublic = errors.New("not public")

// Parse decodes a public item, shortens its text and makes its links absolute HTTP(S) URLs. It
// refuses an item whose account or channel is on another host.
func Parse(kind Kind, data []byte) (Item, error) {
	if len(data) > maxItemBytes {
		return nil, fmt.Errorf("item is larger than %d bytes", maxItemBytes)
	}
	var item Item
	switch kind {
	case Videos:
		item = new(Video)
	case Channels:
		item = new(Channel)
	default:
		item = new(Playlist)
	}
	if err := json.Unmarshal(data, item); err != nil {
		return nil, err
	}
	if err := item.normalize(); err != nil {
		return nil, err
	}
	return item, nil
}

func (v *Video) normalize() error {
	if v.Privacy.ID != int64(catalog.Public) {
		return ErrNotPublic
	}
	origin, err := checkOrigin(v.URL, &v.Account, &v.Channel)
	if err != nil {
		return err
	}
	if v.UUID, v.ShortUUID, err = parseUUID(v.UUID); err != nil {
		return err
	}
	v.Name = truncate(v.Name, maxName)
	if v.Name == "" || v.PublishedAt.IsZero() {
		return errors.New("missing name or publication date")
	}
	v.Description = truncateOptional(cmp.Or(v.Description, v.TruncatedDescription), maxDescription)
	v.TruncatedDescription = truncateOptional(v.Description, 250)
	v.Language.ID = truncateOptional(v.Language.ID, 16)
	for _, label := range []*string{&v.Category.Label, &v.Licence.Label, &v.Language.Label, &v.Privacy.Label} {
		*label = truncate(*label, maxName)
	}
	v.Tags = append([]string{}, v.Tags[:min(len(v.Tags), maxTags)]...)
	for i := range v.Tags {
		v.Tags[i] = truncate(v.Tags[i], maxTag)
	}
	v.Views, v.Duration = max(v.Views, 0), max(v.Duration, 0)
	v.IsLocal = false // the video is local only on its own instance
	v.Viewers = 0     // a stored count of current viewers would be out of date
	v.EmbedPath = "/videos/embed/" + v.UUID
	v.Links.normalize(origin, &v.ThumbnailPath, v.EmbedPath)
	v.PreviewURL = cmp.Or(resolve(origin, v.PreviewURL, &v.PreviewPath), v.ThumbnailURL)
	return nil
}

func (c *Channel) normalize() error {
	_, err := checkOrigin(c.URL, &c.Actor, &c.OwnerAccount)
	c.Description = truncateOptional(c.Description, maxDescription)
	c.Support = truncateOptional(c.Support, maxDescription)
	c.FollowersCount = max(c.FollowersCount, 0)
	c.Banners = []Image{}
	c.IsLocal = false
	return err
}

func (p *Playlist) normalize() error {
	if p.Privacy.ID != int64(catalog.Public) {
		return ErrNotPublic
	}
	actors := []*Actor{&p.OwnerAccount}
	if p.VideoChannel != nil {
		actors = append(actors, p.VideoChannel)
	}
	origin, err := checkOrigin(p.URL, actors...)
	if err != nil {
		return err
	}
	if p.UUID, p.ShortUUID, err = parseUUID(p.UUID); err != nil {
		return err
	}
	p.DisplayName = truncate(p.DisplayName, maxName)
	p.Description = truncateOptional(p.Description, maxDescription)
	p.Privacy.Label = truncate(p.Privacy.Label, maxName)
	p.Type.Label = truncate(p.Type.Label, maxName)
	p.VideosLength = max(p.VideosLength, 0)
	p.IsLocal = false
	p.EmbedPath = "/video-playlists/embed/" + p.UUID
	p.Links.normalize(origin, &p.ThumbnailPath, p.EmbedPath)
	return nil
}

// normalize makes the links absolute. It reduces Thumbnails to one entry with PeerTube's standard
// thumbnail size, and updates *thumbnailPath to match.
func (l *Links) normalize(origin string, thumbnailPath *string, embedPath string) {
	l.EmbedURL = origin + embedPath
	l.ThumbnailURL = resolve(origin, l.ThumbnailURL, thumbnailPath)
	if l.ThumbnailURL == "" && len(l.Thumbnails) > 0 {
		l.ThumbnailURL = resolve(origin, l.Thumbnails[0].FileURL, thumbnailPath)
	}
	l.Thumbnails = []Thumbnail{}
	if l.ThumbnailURL != "" {
		l.Thumbnails = append(l.Thumbnails, Thumbnail{FileURL: l.ThumbnailURL, Width: 280, Height: 157, AspectRatio: "16:9"})
	}
}

// checkOrigin returns the scheme and host of an item's URL. It normalizes the actors, and returns
// an error if any of them is on another host.
func checkOrigin(address string, actors ...*Actor) (string, error) {
	itemURL := parseURL(address)
	if itemURL == nil {
		return "", errors.New("invalid URL")
	}
	origin := itemURL.Scheme + "://" + itemURL.Host
	for _, a := range actors {
		actorURL := parseURL(a.URL)
		if actorURL == nil || actorURL.Host != itemURL.Host || !strings.EqualFold(a.Host, itemURL.Host) {
			return "", fmt.Errorf("account or channel is not on %s", itemURL.Host)
		}
		if a.Name == "" || a.Name != truncate(a.Name, maxName) { // empty or too long
			return "", errors.New("invalid account or channel name")
		}
		a.Host = itemURL.Host
		a.DisplayName = cmp.Or(truncate(a.DisplayName, maxName), a.Name)
		a.Avatars = resolveAvatars(origin, a.Avatars)
	}
	return origin, nil
}

// resolveAvatars returns those of the first maxImages images that have a valid URL, made absolute.
func resolveAvatars(origin string, images []Image) []Image {
	avatars := []Image{}
	for _, image := range images[:min(len(images), maxImages)] {
		image.URL = resolve(origin, cmp.Or(image.FileURL, image.URL), &image.Path)
		if image.URL != "" {
			image.FileURL = image.URL
			avatars = append(avatars, image)
		}
	}
	return avatars
}

// parseURL returns an absolute HTTP(S) URL with its host in lower case, or nil.
func parseURL(address string) *url.URL {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	if len(address) > maxURL || !isHTTP || u.Host == "" || u.User != nil {
		return nil
	}
	u.Host = strings.ToLower(u.Host)
	return u
}

// resolve returns address if it is a valid URL. Otherwise it returns origin + *path, or "" if that
// is invalid too. It updates *path to match the result.
func resolve(origin, address string, path *string) string {
	u := parseURL(address)
	if u == nil && strings.HasPrefix(*path, "/") {
		address = origin + *path
		u = parseURL(address)
	}
	if u == nil {
		*path = ""
		return ""
	}
	*path = u.Path
	return address
}

func parseUUID(text string) (long, short string, err error) {
	id, err := uuid.Parse(text)
	if err != nil {
		return "", "", err
	}
	return id.String(), catalog.ShortUUID(id.String()), nil
}

// truncate returns the first n characters of text.
func truncate(text string, n int) string {
	for i := range text { // i is the byte offset of each character
		n--
		if n < 0 {
			return text[:i]
		}
	}
	return text
}

func truncateOptional(text *string, n int) *string {
	if text == nil {
		return nil
	}
	return shape.Text(truncate(*text, n))
}

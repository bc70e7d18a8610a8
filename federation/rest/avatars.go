package rest

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"shoal/federation/links"
	"shoal/federation/rest/schema"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/media/poster"
)

// avatarBody and bannerBody are the upload forms of PeerTube's clients.
type avatarBody struct {
	File *schema.File `json:"avatarfile" rule:"required" doc:"A JPEG or PNG of at most 4 MB, in a multipart body. Cropped to a centered square."`
}

type bannerBody struct {
	File *schema.File `json:"bannerfile" rule:"required" doc:"A JPEG or PNG of at most 4 MB, in a multipart body. Center-cropped to a 6:1 aspect ratio."`
}

func (a *API) faceCalls() []operation {
	account := func(c *call) avatars.Slot {
		return avatars.Slot{Whose: avatars.Account, Owner: c.user.Account.ID, Kind: avatars.Avatar}
	}
	channel := func(k avatars.Kind) func(*call) avatars.Slot {
		return func(c *call) avatars.Slot { return avatars.Slot{Whose: avatars.Channel, Owner: c.channel.ID, Kind: k} }
	}
	instance := func(k avatars.Kind) func(*call) avatars.Slot {
		return func(*call) avatars.Slot { return avatars.Slot{Kind: k} }
	}
	return []operation{
		answered(operation{id: "pickMyAvatar", method: "POST", path: "/users/me/avatar/pick", access: user, images: true, summary: "Set your avatar."}, pickAvatar(account)),
		answered(operation{id: "deleteMyAvatar", method: "DELETE", path: "/users/me/avatar", access: user, summary: "Delete your avatar."}, dropFace(account)),
		answered(operation{id: "pickChannelAvatar", method: "POST", path: "/video-channels/{id}/avatar/pick", of: ofChannel, access: owner, images: true, summary: "Set a channel's avatar."}, pickAvatar(channel(avatars.Avatar))),
		answered(operation{id: "deleteChannelAvatar", method: "DELETE", path: "/video-channels/{id}/avatar", of: ofChannel, access: owner, summary: "Delete a channel's avatar."}, dropFace(channel(avatars.Avatar))),
		answered(operation{id: "pickChannelBanner", method: "POST", path: "/video-channels/{id}/banner/pick", of: ofChannel, access: owner, images: true, summary: "Set a channel's banner."}, pickBanner(channel(avatars.Banner))),
		answered(operation{id: "deleteChannelBanner", method: "DELETE", path: "/video-channels/{id}/banner", of: ofChannel, access: owner, summary: "Delete a channel's banner."}, dropFace(channel(avatars.Banner))),
		answered(operation{id: "pickInstanceAvatar", method: "POST", path: "/config/instance-avatar/pick", access: admin, images: true, summary: "Set the instance's avatar."}, silently(pickAvatar(instance(avatars.Avatar)))),
		answered(operation{id: "deleteInstanceAvatar", method: "DELETE", path: "/config/instance-avatar", access: admin, summary: "Delete the instance's avatar."}, dropFace(instance(avatars.Avatar))),
		answered(operation{id: "pickInstanceBanner", method: "POST", path: "/config/instance-banner/pick", access: admin, images: true, summary: "Set the instance's banner."}, silently(pickBanner(instance(avatars.Banner)))),
		answered(operation{id: "deleteInstanceBanner", method: "DELETE", path: "/config/instance-banner", access: admin, summary: "Delete the instance's banner."}, dropFace(instance(avatars.Banner))),
	}
}

func (a *API) faceFileCalls() []operation {
	return []operation{
		answered(operation{id: "getAvatar", method: "GET", path: links.Avatars + "{file}", open: true, replyType: typeJPEG, summary: "Get the avatar of an account, a channel or the instance."}, a.faceFile(avatars.Avatar)),
		answered(operation{id: "getBanner", method: "GET", path: links.Banners + "{file}", open: true, replyType: typeJPEG, summary: "Get the banner of a channel or the instance."}, a.faceFile(avatars.Banner)),
	}
}

func pickAvatar(at func(*call) avatars.Slot) func(*call, *none, *avatarBody) (shape.Avatars, error) {
	return func(c *call, _ *none, b *avatarBody) (shape.Avatars, error) {
		all, err := c.putFace(at(c), b.File, "avatarfile")
		return shape.Avatars{Avatars: all}, err
	}
}

func pickBanner(at func(*call) avatars.Slot) func(*call, *none, *bannerBody) (shape.Banners, error) {
	return func(c *call, _ *none, b *bannerBody) (shape.Banners, error) {
		all, err := c.putFace(at(c), b.File, "bannerfile")
		return shape.Banners{Banners: all}, err
	}
}

// silently discards f's reply, as PeerTube does for the instance's images.
func silently[B, R any](f func(*call, *none, *B) (R, error)) func(*call, *none, *B) (none, error) {
	return func(c *call, q *none, b *B) (none, error) {
		_, err := f(c, q, b)
		return none{}, err
	}
}

func dropFace(at func(*call) avatars.Slot) func(*call, *none, *none) (none, error) {
	return func(c *call, _, _ *none) (none, error) { return none{}, c.api.Faces.Drop(c.ctx(), at(c)) }
}

// Each image takes about 200 kB on every node, so a user may upload facesAtOnce in a burst and then
// one per faceEach.
const (
	facesAtOnce = 20
	faceEach    = time.Minute
)

// putFace stores an avatar or banner. field is its name in the body, for error messages.
func (c *call) putFace(at avatars.Slot, file *schema.File, field string) ([]shape.Image, error) {
	if err := c.api.posing.take(c.user.ID, c.now); err != nil {
		return nil, err
	}
	face, err := c.api.Faces.Put(c.ctx(), at, bytes.NewReader(file.Data))
	for _, wrong := range []error{poster.ErrFormat, poster.ErrSize} {
		if errors.Is(err, wrong) {
			return nil, mistake(field, "is invalid: "+wrong.Error())
		}
	}
	if err != nil {
		return nil, err
	}
	return c.files(face), nil
}

// files returns the sizes of a local avatar or banner, smallest first, because old clients use the
// first.
func (c *call) files(f avatars.Image) []shape.Image {
	fits := f.Kind.Fits()
	all := make([]shape.Image, len(fits))
	for i, fit := range fits {
		path := links.Face(f, fit.Width)
		all[len(fits)-1-i] = shape.Image{Path: path, FileURL: c.absolute(path), Width: fit.Width, Height: fit.Height, CreatedAt: f.Updated, UpdatedAt: f.Updated}
	}
	return all
}

// images returns the sizes of an avatar or banner. elsewhere is the image's URL for a remote owner,
// or "".
func (c *call) images(at avatars.Slot, elsewhere string, updated time.Time) []shape.Image {
	if elsewhere != "" {
		path, fit := foreignFace(at, elsewhere), at.Kind.Fits()[0]
		return []shape.Image{{Path: path, FileURL: c.absolute(path), Width: fit.Width, Height: fit.Height, CreatedAt: updated, UpdatedAt: updated}}
	}
	if face, ok := c.known()[at]; ok {
		return c.files(face)
	}
	return []shape.Image{}
}

// known returns all local avatars and banners, loaded once per request. If that fails, the reply
// has no images rather than failing.
func (c *call) known() map[avatars.Slot]avatars.Image {
	if c.faces == nil {
		all, err := c.api.Faces.All(c.ctx())
		if err != nil {
			c.api.log.WarnContext(c.ctx(), "failed to load avatars for API response", "error", err)
			all = map[avatars.Slot]avatars.Image{}
		}
		c.faces = all
	}
	return c.faces
}

// path returns the path of a small size of an avatar or the largest size of a banner, or "".
func (c *call) path(at avatars.Slot, elsewhere string) string {
	all := c.images(at, elsewhere, time.Time{})
	switch {
	case len(all) == 0:
		return ""
	case at.Kind == avatars.Banner:
		return all[len(all)-1].Path
	}
	return all[min(1, len(all)-1)].Path
}

// foreignFace returns the path at which this node proxies a remote avatar or banner. The path
// changes when url does.
func foreignFace(at avatars.Slot, url string) string {
	prefix, whose := links.Avatars, "account"
	if at.Kind == avatars.Banner {
		prefix = links.Banners
	}
	if at.Whose == avatars.Channel {
		whose = "channel"
	}
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(url)) // never fails
	return fmt.Sprintf("%s%s-%d-%08x", prefix, whose, at.Owner, sum.Sum32())
}

var (
	faceName    = regexp.MustCompile(`^([a-z0-9]{20,40})-(\d{2,4})\.jpg$`)
	foreignName = regexp.MustCompile(`^(account|channel)-(\d{1,18})-[0-9a-f]{8}$`)
)

// faceFile returns the handler that serves avatars or banners.
func (a *API) faceFile(k avatars.Kind) func(*call, *none, *none) (raw, error) {
	nothing := refuse(http.StatusNotFound, "Image not found")
	return func(c *call, _ *none, _ *none) (raw, error) {
		name := c.r.PathValue("file")
		if m := foreignName.FindStringSubmatch(name); m != nil {
			return c.foreignFile(k, m[1], m[2])
		}
		m := faceName.FindStringSubmatch(name)
		if m == nil {
			return raw{}, nothing
		}
		width, err := strconv.Atoi(m[2])
		if err != nil {
			return raw{}, nothing
		}
		data, err := a.Faces.File(c.ctx(), m[1], k, width)
		if errors.Is(err, avatars.ErrNotFound) {
			return raw{}, nothing
		}
		return raw{data: data, cache: forEver}, err
	}
}

// forEver is the Cache-Control value for files whose URL changes with their content.
const forEver = "public, max-age=31536000, immutable"

// foreignFile serves the current avatar or banner of a remote account or channel.
func (c *call) foreignFile(k avatars.Kind, whose, number string) (raw, error) {
	nothing := refuse(http.StatusNotFound, "Image not found")
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil || c.api.Assets == nil {
		return raw{}, nothing
	}
	at, url := avatars.Slot{Whose: avatars.Account, Owner: id, Kind: k}, ""
	if whose == "channel" {
		at.Whose = avatars.Channel
		var ch catalog.Channel
		ch, err = c.api.catalog.ChannelByID(c.ctx(), id)
		if url = ch.Avatar; k == avatars.Banner {
			url = ch.Banner
		}
	} else {
		var owner catalog.Account
		owner, err = c.api.catalog.AccountByID(c.ctx(), id)
		if k == avatars.Avatar {
			url = owner.Avatar
		}
	}
	if err != nil {
		return raw{}, missing(err, nothing.detail)
	}
	data, kind, err := c.api.Assets.Picture(c.ctx(), url)
	if err != nil {
		return raw{}, nothing
	}
	cache := forEver
	if foreignFace(at, url) != c.r.URL.Path {
		cache = "public, max-age=60"
	}
	return raw{data, cache, kind}, nil
}

package rest

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"regexp"
	"strconv"
	"time"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/media/poster"
	"shoal/internal/network/cachecontrol"
)

// avatarBody and bannerBody are the upload forms of PeerTube's clients.
type avatarBody struct {
	File *schema.File `json:"avatarfile" rule:"required" doc:"A JPEG or PNG of at most 4 MB, in a multipart body. Cropped to a centered square."`
}

type bannerBody struct {
	File *schema.File `json:"bannerfile" rule:"required" doc:"A JPEG or PNG of at most 4 MB, in a multipart body. Center-cropped to a 6:1 aspect ratio."`
}

// avatarOperations lists the routes that set and delete avatars and banners. An avatars.Slot
// identifies an image by its owner and kind, and API.Faces is the store of these images.
func (a *API) avatarOperations() []api.Operation {
	account := func(c *call) avatars.Slot {
		return avatars.Slot{OwnerType: avatars.Account, Owner: c.User.Account.ID, Kind: avatars.Avatar}
	}
	channel := func(k avatars.Kind) func(*call) avatars.Slot {
		return func(c *call) avatars.Slot {
			return avatars.Slot{OwnerType: avatars.Channel, Owner: c.Channel.ID, Kind: k}
		}
	}
	instance := func(k avatars.Kind) func(*call) avatars.Slot {
		// A slot without an owner belongs to the instance.
		return func(*call) avatars.Slot { return avatars.Slot{Kind: k} }
	}
	return []api.Operation{
		handle(api.Operation{
			ID:      "pickMyAvatar",
			Method:  "POST",
			Path:    "/users/me/avatar/pick",
			Access:  api.User,
			Images:  true,
			Summary: "Set your avatar.",
		}, pickAvatar(account)),
		handle(api.Operation{
			ID:      "deleteMyAvatar",
			Method:  "DELETE",
			Path:    "/users/me/avatar",
			Access:  api.User,
			Summary: "Delete your avatar.",
		}, deleteImage(account)),
		handle(api.Operation{
			ID:      "pickChannelAvatar",
			Method:  "POST",
			Path:    "/video-channels/{id}/avatar/pick",
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Images:  true,
			Summary: "Set a channel's avatar.",
		}, pickAvatar(channel(avatars.Avatar))),
		handle(api.Operation{
			ID:      "deleteChannelAvatar",
			Method:  "DELETE",
			Path:    "/video-channels/{id}/avatar",
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Summary: "Delete a channel's avatar.",
		}, deleteImage(channel(avatars.Avatar))),
		handle(api.Operation{
			ID:      "pickChannelBanner",
			Method:  "POST",
			Path:    "/video-channels/{id}/banner/pick",
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Images:  true,
			Summary: "Set a channel's banner.",
		}, pickBanner(channel(avatars.Banner))),
		handle(api.Operation{
			ID:      "deleteChannelBanner",
			Method:  "DELETE",
			Path:    "/video-channels/{id}/banner",
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Summary: "Delete a channel's banner.",
		}, deleteImage(channel(avatars.Banner))),
		handle(api.Operation{
			ID:      "pickInstanceAvatar",
			Method:  "POST",
			Path:    "/config/instance-avatar/pick",
			Access:  api.Admin,
			Images:  true,
			Summary: "Set the instance's avatar.",
		}, discardReply(pickAvatar(instance(avatars.Avatar)))),
		handle(api.Operation{
			ID:      "deleteInstanceAvatar",
			Method:  "DELETE",
			Path:    "/config/instance-avatar",
			Access:  api.Admin,
			Summary: "Delete the instance's avatar.",
		}, deleteImage(instance(avatars.Avatar))),
		handle(api.Operation{
			ID:      "pickInstanceBanner",
			Method:  "POST",
			Path:    "/config/instance-banner/pick",
			Access:  api.Admin,
			Images:  true,
			Summary: "Set the instance's banner.",
		}, discardReply(pickBanner(instance(avatars.Banner)))),
		handle(api.Operation{
			ID:      "deleteInstanceBanner",
			Method:  "DELETE",
			Path:    "/config/instance-banner",
			Access:  api.Admin,
			Summary: "Delete the instance's banner.",
		}, deleteImage(instance(avatars.Banner))),
	}
}

func (a *API) avatarFileOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:        "getAvatar",
			Method:    "GET",
			Path:      links.Avatars + "{file}",
			CORS:      true,
			ReplyType: api.TypeJPEG,
			Summary:   "Get the avatar of an account, a channel or the instance.",
		}, a.imageFile(avatars.Avatar)),
		handle(api.Operation{
			ID:        "getBanner",
			Method:    "GET",
			Path:      links.Banners + "{file}",
			CORS:      true,
			ReplyType: api.TypeJPEG,
			Summary:   "Get the banner of a channel or the instance.",
		}, a.imageFile(avatars.Banner)),
	}
}

// pickAvatar returns the handler that uploads an avatar to the slot that slotOf selects. PeerTube's
// API calls an upload a "pick".
func pickAvatar(slotOf func(*call) avatars.Slot) func(*call, *None, *avatarBody) (shape.Avatars, error) {
	return func(c *call, _ *None, b *avatarBody) (shape.Avatars, error) {
		all, err := c.putImage(slotOf(c), b.File, "avatarfile")
		return shape.Avatars{Avatars: all}, err
	}
}

// pickBanner is like pickAvatar, for a banner.
func pickBanner(slotOf func(*call) avatars.Slot) func(*call, *None, *bannerBody) (shape.Banners, error) {
	return func(c *call, _ *None, b *bannerBody) (shape.Banners, error) {
		all, err := c.putImage(slotOf(c), b.File, "bannerfile")
		return shape.Banners{Banners: all}, err
	}
}

// discardReply wraps a handler so that its response has no body. PeerTube responds that way when
// the instance's images are set.
func discardReply[B, R any](f func(*call, *None, *B) (R, error)) func(*call, *None, *B) (None, error) {
	return func(c *call, q *None, b *B) (None, error) {
		_, err := f(c, q, b)
		return None{}, err
	}
}

// deleteImage returns the handler that deletes the image in the slot that slotOf selects.
func deleteImage(slotOf func(*call) avatars.Slot) func(*call, *None, *None) (None, error) {
	return func(c *call, _, _ *None) (None, error) { return None{}, c.api.Faces.Drop(c.Context(), slotOf(c)) }
}

// Each image takes about 200 kB on every node, so uploads are rate-limited. A user may upload
// avatarBurst images in a burst, and then one image per avatarInterval.
const (
	avatarBurst    = 20
	avatarInterval = time.Minute
)

// putImage stores an avatar or banner. The field argument is the image's field name in the request
// body, for error messages.
func (c *call) putImage(slot avatars.Slot, file *schema.File, field string) ([]shape.Image, error) {
	if err := c.api.avatarLimiter.allow(c.User.ID, c.Now); err != nil {
		return nil, err
	}
	img, err := c.api.Faces.Put(c.Context(), slot, bytes.NewReader(file.Data))
	for _, target := range []error{poster.ErrFormat, poster.ErrSize} {
		if errors.Is(err, target) {
			return nil, api.Invalid(field, "is invalid: "+target.Error())
		}
	}
	if err != nil {
		return nil, err
	}
	return c.localImageSizes(img), nil
}

// localImageSizes returns the sizes of a local avatar or banner, smallest first, because old
// clients use the first entry.
func (c *call) localImageSizes(img avatars.Image) []shape.Image {
	sizes := img.Kind.Sizes()
	all := make([]shape.Image, len(sizes))
	for i, size := range sizes {
		path := links.ActorImage(img, size.Width)
		// Sizes lists the largest size first, so fill the result from its end.
		all[len(sizes)-1-i] = shape.Image{
			Path:      path,
			FileURL:   c.absolute(path),
			Width:     size.Width,
			Height:    size.Height,
			CreatedAt: img.Updated,
			UpdatedAt: img.Updated,
		}
	}
	return all
}

// imageSizes returns the sizes of an avatar or banner. remoteURL is the image's URL if the owner is
// remote, and "" otherwise.
func (c *call) imageSizes(slot avatars.Slot, remoteURL string, updated time.Time) []shape.Image {
	if remoteURL != "" {
		// A remote image is offered in one size only, and is described as the largest local size.
		path, size := remoteImagePath(slot, remoteURL), slot.Kind.Sizes()[0]
		return []shape.Image{{
			Path:      path,
			FileURL:   c.absolute(path),
			Width:     size.Width,
			Height:    size.Height,
			CreatedAt: updated,
			UpdatedAt: updated,
		}}
	}
	if img, ok := c.loadAvatars()[slot]; ok {
		return c.localImageSizes(img)
	}
	return []shape.Image{}
}

// loadAvatars returns all local avatars and banners, loaded once per request. If loading fails, the
// request still succeeds, and its reply has no images.
func (c *call) loadAvatars() map[avatars.Slot]avatars.Image {
	if c.avatars == nil {
		all, err := c.api.Faces.All(c.Context())
		if err != nil {
			c.api.log.WarnContext(c.Context(), "failed to load avatars for API response", "error", err)
			all = map[avatars.Slot]avatars.Image{}
		}
		c.avatars = all
	}
	return c.avatars
}

// imagePath returns the path of one size of an image: the second smallest size of an avatar, or the
// largest size of a banner. It returns "" if the slot has no image.
func (c *call) imagePath(slot avatars.Slot, remoteURL string) string {
	all := c.imageSizes(slot, remoteURL, time.Time{})
	switch {
	case len(all) == 0:
		return ""
	case slot.Kind == avatars.Banner:
		return all[len(all)-1].Path
	}
	// The sizes are sorted smallest first. A remote avatar has only one size.
	const secondSmallest = 1
	return all[min(secondSmallest, len(all)-1)].Path
}

// remoteImagePath returns the path at which this node proxies a remote avatar or banner. The path
// contains a hash of the remote URL, so it changes when the image changes.
func remoteImagePath(slot avatars.Slot, url string) string {
	prefix, ownerKind := links.Avatars, "account"
	if slot.Kind == avatars.Banner {
		prefix = links.Banners
	}
	if slot.OwnerType == avatars.Channel {
		ownerKind = "channel"
	}
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(url)) // never fails
	return fmt.Sprintf("%s%s-%d-%08x", prefix, ownerKind, slot.Owner, sum.Sum32())
}

var (
	// localImageName captures an image's name and width.
	localImageName = regexp.MustCompile(`^([a-z0-9]{20,40})-(\d{2,4})\.jpg$`)
	// remoteImageName captures the owner's kind and ID from a name that remoteImagePath has built.
	remoteImageName = regexp.MustCompile(`^(account|channel)-(\d{1,18})-[0-9a-f]{8}$`)
)

// imageFile returns the handler that serves avatars or banners.
func (a *API) imageFile(kind avatars.Kind) func(*call, *None, *None) (api.Raw, error) {
	return func(c *call, _ *None, _ *None) (api.Raw, error) {
		name := c.Request.PathValue("file")
		if m := remoteImageName.FindStringSubmatch(name); m != nil {
			return c.remoteImageFile(kind, m[1], m[2])
		}
		m := localImageName.FindStringSubmatch(name)
		if m == nil {
			return api.Raw{}, errNoImage
		}
		width, err := strconv.Atoi(m[2])
		if err != nil {
			return api.Raw{}, errNoImage
		}
		data, err := a.Faces.File(c.Context(), m[1], kind, width)
		if errors.Is(err, avatars.ErrNotFound) {
			return api.Raw{}, errNoImage
		}
		return api.Raw{Data: data, Cache: cachecontrol.Media}, err
	}
}

// remoteImageFile serves the current avatar or banner of a remote account or channel.
func (c *call) remoteImageFile(imageKind avatars.Kind, ownerKind, ownerID string) (api.Raw, error) {
	id, err := strconv.ParseInt(ownerID, 10, 64)
	if err != nil {
		return api.Raw{}, errNoImage
	}
	if c.api.Assets == nil {
		return api.Raw{}, errNoImage
	}
	// Look up the image's URL on the remote instance. Accounts have no banners, so the URL stays
	// empty if an account's banner is requested.
	slot, url := avatars.Slot{OwnerType: avatars.Account, Owner: id, Kind: imageKind}, ""
	if ownerKind == "channel" {
		slot.OwnerType = avatars.Channel
		var ch catalog.Channel
		ch, err = c.api.catalog.ChannelByID(c.Context(), id)
		url = ch.Avatar
		if imageKind == avatars.Banner {
			url = ch.Banner
		}
	} else {
		var owner catalog.Account
		owner, err = c.api.catalog.AccountByID(c.Context(), id)
		if imageKind == avatars.Avatar {
			url = owner.Avatar
		}
	}
	if err != nil {
		return api.Raw{}, api.ConvertNotFound(err, errNoImage.Detail)
	}
	data, contentType, err := c.api.Assets.Picture(c.Context(), url)
	if err != nil {
		return api.Raw{}, errNoImage
	}
	cache := cachecontrol.Media
	// The requested path is outdated if the image has changed. Cache the response only briefly
	// then.
	if remoteImagePath(slot, url) != c.Request.URL.Path {
		cache = cachecontrol.OneMinute
	}
	return api.Raw{Data: data, Cache: cache, Type: contentType}, nil
}

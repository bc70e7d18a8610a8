package feeds

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/media/poster"
	"shoal/internal/network/cachecontrol"
)

// artworkPrefix is the path of podcast artwork, followed by CHANNELID-VERSION.jpg. Podcast
// directories fetch artwork again only when its URL changes, so the version is derived from the
// avatar or channel name in the image.
const artworkPrefix = Pattern + "podcast/artwork/"

// artworkCacheSize is how many rendered images are cached. Each is at most 300 kB.
const artworkCacheSize = 16

// artworkOf returns the path of a channel's artwork, and its avatar if it has one.
func (h *Handler) artworkOf(ctx context.Context, c *catalog.Channel) (path string, avatar avatars.Image, err error) {
	images, err := h.Faces(ctx) // all avatars and banners
	avatar = images[avatars.Slot{OwnerType: avatars.Channel, Owner: c.ID, Kind: avatars.Avatar}]
	version := avatar.Name
	if version == "" {
		// Without an avatar, the artwork is drawn from the channel's name and the accent colour.
		// Hash both, so that the URL changes when either does.
		shown := []byte(c.DisplayName)
		if accent, ok := h.Accent(); ok {
			// The zero byte separates the name from the colour.
			shown = append(shown, 0, accent.R, accent.G, accent.B)
		}
		sum := sha256.Sum256(shown)
		version = hex.EncodeToString(sum[:8])
	}
	return fmt.Sprintf("%s%d-%s.jpg", artworkPrefix, c.ID, version), avatar, err
}

// serveArtwork serves a local channel's podcast artwork. It renders the image on the first request
// and then caches it.
func (h *Handler) serveArtwork(w http.ResponseWriter, r *http.Request) error {
	number, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, artworkPrefix), "-")
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return errNoOwner
	}
	channel, err := h.Facts.ChannelByID(r.Context(), id)
	if err != nil {
		return httpError(err)
	}
	if strings.Contains(channel.Name, "@") { // a remote channel
		return errNoOwner
	}
	path, avatar, err := h.artworkOf(r.Context(), &channel)
	if err != nil {
		return httpError(err)
	}
	if path != r.URL.Path { // an outdated URL from a feed that an app has cached
		http.Redirect(w, r, path, http.StatusFound)
		return nil
	}
	body, ok := h.artwork.Get(path)
	if !ok {
		// Concurrent requests share one rendering, so it must continue if this request is canceled.
		rendered, err, _ := h.artworkRenders.Do(path, func() (any, error) {
			return h.renderArtwork(context.WithoutCancel(r.Context()), &channel, avatar)
		})
		if err != nil {
			return httpError(err)
		}
		body = rendered.([]byte)
		h.artwork.Add(path, body)
	}
	w.Header().Set("Content-Type", "image/jpeg")
	w.Header().Set("Cache-Control", cachecontrol.OneDay)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	modified := avatar.Updated
	if modified.IsZero() {
		modified = channel.Updated
	}
	http.ServeContent(w, r, "", modified, bytes.NewReader(body))
	return nil
}

// renderArtwork returns a channel's podcast artwork. That is the channel's avatar if it has one,
// and otherwise a generated image with the channel's name. An older avatar that was not stored at
// artwork size is enlarged.
func (h *Handler) renderArtwork(ctx context.Context, c *catalog.Channel, avatar avatars.Image) ([]byte, error) {
	if avatar.Name == "" || h.FaceFile == nil {
		if accent, ok := h.Accent(); ok {
			return poster.ArtworkCardWithAccent(accent, c.DisplayName)
		}
		return poster.ArtworkCard(c.DisplayName)
	}
	body, err := h.FaceFile(ctx, avatar.Name, avatars.Avatar, poster.ArtworkSize)
	if err == nil {
		return body, nil
	}
	if !errors.Is(err, avatars.ErrNotFound) {
		return body, err
	}
	// The avatar was not stored at artwork size, so enlarge its largest regular size.
	if body, err = h.FaceFile(ctx, avatar.Name, avatars.Avatar, avatars.Avatar.Sizes()[0].Width); err != nil {
		return nil, err
	}
	return poster.Artwork(bytes.NewReader(body))
}

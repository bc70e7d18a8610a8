package peertube

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

const minTextLength = 3 // of titles and descriptions

func title(name string) string {
	if utf8.RuneCountInString(name) < minTextLength {
		return name + "..."
	}
	return truncate(name, 120)
}

// texts returns the fields that videos and live streams share.
func texts(v *catalog.Video) object {
	fields := object{"name": title(v.Name), "description": nil, "nsfw": v.NSFW, "downloadEnabled": v.Download}
	if description := strings.TrimSpace(v.Description); utf8.RuneCountInString(description) >= minTextLength {
		fields["description"] = truncate(description, 10_000)
	}
	if len(v.Tags) > 0 {
		fields["tags"] = v.Tags
	}
	if v.Licence != 0 {
		fields["licence"] = v.Licence
	}
	if v.Category != 0 {
		fields["category"] = v.Category
	}
	return fields
}

func (c *Client) refOf(e entry) (remote.Ref, error) {
	id, err := uuid.Parse(e.UUID)
	if err != nil {
		return remote.Ref{}, errUnexpected
	}
	return remote.Ref{ID: id.String(), URL: c.URL + "/w/" + id.String()}, nil
}

func (c *Client) update(ctx context.Context, ref remote.Ref, body remote.Body) error {
	return c.call(ctx, "PUT", "videos/"+ref.ID, body, nil)
}

// Describe implements remote.Server. A part that is refused does not keep the others from being
// sent.
func (c *Client) Describe(ctx context.Context, ref remote.Ref, v *remote.Video) error {
	fields := texts(&v.Video)
	fields["originallyPublishedAt"] = v.Date.UTC().Format(time.RFC3339)
	parts := []func() error{func() error { return c.update(ctx, ref, fields.body()) }}
	parts = append(parts, func() error { return c.putChapters(ctx, ref, v.Chapters()) })
	if v.Language != "" {
		parts = append(parts, func() error {
			return withLanguage(v.Language, func(code string) error { return c.update(ctx, ref, object{"language": code}.body()) })
		})
	}
	if len(v.Thumbnail) > 0 {
		parts = append(parts, func() error {
			return c.update(ctx, ref, fileBody("thumbnailfile", "thumbnail.jpg", "image/jpeg", v.Thumbnail))
		})
	}
	for _, language := range slices.Backward(v.Languages) { // so that "en" replaces a shortened "en-US"
		parts = append(parts, func() error { return c.putCaption(ctx, ref, v, language) })
	}
	var refusal error
	for _, send := range parts {
		err := send()
		if err != nil && remote.ReasonOf(err) != remote.Refused {
			return err
		}
		refusal = cmp.Or(refusal, err)
	}
	return refusal
}

func (c *Client) putChapters(ctx context.Context, ref remote.Ref, chapters []catalog.Chapter) error {
	list := []object{}
	for _, chapter := range chapters {
		list = append(list, object{"timecode": int(chapter.Start.Seconds()), "title": truncate(chapter.Title, 100)})
	}
	reply, err := c.do(ctx, "PUT", "videos/"+ref.ID+"/chapters", http.Header{}, object{"chapters": list}.body())
	if err != nil {
		return err
	}
	if reply.Status == http.StatusNotFound || reply.Status == http.StatusMethodNotAllowed {
		return nil // Shoal takes the chapters from the description
	}
	return c.decode(reply, nil)
}

// withLanguage repeats a refused request without the region. PeerTube knows pt-PT, but not en-US.
func withLanguage(language string, send func(code string) error) error {
	err := send(language)
	base, _, hasRegion := strings.Cut(language, "-")
	if hasRegion && remote.ReasonOf(err) == remote.Refused {
		return send(base)
	}
	return err
}

func (c *Client) putCaption(ctx context.Context, ref remote.Ref, v *remote.Video, language string) error {
	text, err := v.Caption(language)
	if err != nil {
		return err
	}
	body := fileBody("captionfile", "captions.vtt", "text/vtt", text)
	return withLanguage(language, func(code string) error {
		return c.call(ctx, "PUT", "videos/"+ref.ID+"/captions/"+code, body, nil)
	})
}

// DeleteCaption implements remote.Server.
func (c *Client) DeleteCaption(ctx context.Context, ref remote.Ref, language string) error {
	return withLanguage(language, func(code string) error { return c.delete(ctx, "videos/"+ref.ID+"/captions/"+code) })
}

// Delete implements remote.Server.
func (c *Client) Delete(ctx context.Context, ref remote.Ref) error {
	return c.delete(ctx, "videos/"+ref.ID)
}

// SetPrivacy makes a video public, unlisted or private.
func (c *Client) SetPrivacy(ctx context.Context, ref remote.Ref, privacy catalog.Privacy) error {
	return c.update(ctx, ref, object{"privacy": privacy}.body())
}

type details struct {
	ID          int64
	Blacklisted bool
	Privacy     struct{ ID catalog.Privacy }
	State       struct{ ID catalog.VideoState }
}

// Restrict is like SetPrivacy, but keeps a stricter setting that was chosen on the server.
func (c *Client) Restrict(ctx context.Context, ref remote.Ref, privacy catalog.Privacy) error {
	var video details
	if err := c.get(ctx, "videos/"+ref.ID, &video); err != nil {
		return err
	}
	if !video.Privacy.ID.MorePublicThan(privacy) {
		return nil
	}
	return c.SetPrivacy(ctx, ref, privacy)
}

// CheckPlayable returns the reason why a video cannot be watched yet, or nil.
func (c *Client) CheckPlayable(ctx context.Context, ref remote.Ref) error {
	var video details
	err := c.get(ctx, "videos/"+ref.ID, &video)
	switch {
	case err != nil:
		return err
	case video.Blacklisted:
		return &remote.Error{Reason: remote.Moderation}
	case video.State.ID == catalog.ProcessingFailed:
		return &remote.Error{Reason: remote.Refused, Detail: "The server could not process the file."}
	case video.State.ID != catalog.Published:
		return &remote.Error{Reason: remote.Processing}
	}
	return nil
}

// AddToPlaylist adds a video to the channel's playlist with the given name, unless it is there.
func (c *Client) AddToPlaylist(ctx context.Context, ref remote.Ref, name string) error {
	var video details
	if err := c.get(ctx, "videos/"+ref.ID, &video); err != nil {
		return err
	}
	playlist, err := c.findOrCreatePlaylist(ctx, truncate(name, 120))
	if err != nil {
		return err
	}
	type element struct{ PlaylistID int64 }
	var elements map[int64][]element
	if err := c.get(ctx, fmt.Sprint("users/me/video-playlists/videos-exist?videoIds=", video.ID), &elements); err != nil {
		return err
	}
	if slices.Contains(elements[video.ID], element{playlist.ID}) {
		return nil
	}
	return c.call(ctx, "POST", "video-playlists/"+url.PathEscape(playlist.UUID)+"/videos", object{"videoId": video.ID}.body(), nil)
}

func (c *Client) findOrCreatePlaylist(ctx context.Context, name string) (entry, error) {
	path := "video-channels/" + url.PathEscape(c.Channel.Name) + "/video-playlists?sort=-createdAt"
	found, err := c.search(ctx, path, func(e entry) (bool, error) { return e.DisplayName == name, nil })
	if err != nil || found.UUID != "" {
		return found, err
	}
	var created struct{ VideoPlaylist entry }
	fields := object{"displayName": name, "privacy": catalog.Public, "videoChannelId": c.Channel.ID}
	err = c.call(ctx, "POST", "video-playlists", fields.body(), &created)
	return created.VideoPlaylist, err
}

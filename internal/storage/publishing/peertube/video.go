package peertube

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// length counts characters as PeerTube does, which leaves out the variation selectors of emoji.
func length(text string) int {
	return utf8.RuneCountInString(text) - strings.Count(text, "\ufe0e") - strings.Count(text, "\ufe0f")
}

// trim removes what JavaScript counts as white space.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' })
}

// fit makes a text between least and most characters long, as the server requires. It truncates a
// long text, and pads a short one with three dots, so least must not exceed 3.
func fit(text string, least, most int) string {
	text = trim(truncate(trim(text), most))
	if length(text) < least {
		return truncate(text, most-3) + "..."
	}
	return text
}

func title(name string) string { return fit(name, 3, 120) }

// texts returns the fields that videos and live streams share. It includes the empty ones, because the
// server keeps the value of a field that is omitted. The language is set by putLanguage.
func texts(v *catalog.Video) object {
	// Leave out what PeerTube refuses: a tag needs 2 characters, and a description 3 to 10,000.
	tags := slices.DeleteFunc(append([]string{}, v.Tags...), func(tag string) bool { return length(tag) < 2 })
	fields := object{
		"name":            title(v.Name),
		"description":     nil,
		"tags":            tags,
		"licence":         nil,
		"category":        nil,
		"language":        nil,
		"nsfw":            v.NSFW,
		"downloadEnabled": v.Download,
	}
	if description := truncate(trim(v.Description), 10_000); length(description) >= 3 {
		fields["description"] = description
	}
	if v.Licence != 0 {
		fields["licence"] = v.Licence
	}
	if v.Category != 0 {
		fields["category"] = v.Category
	}
	if v.Comments != 0 {
		fields["commentsPolicy"] = v.Comments
	}
	return fields
}

func (c *Client) putLanguage(ctx context.Context, ref remote.Ref, language string) error {
	if language == "" {
		return nil
	}
	return withLanguage(language, func(code string) error { return c.update(ctx, ref, object{"language": code}.body()) })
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

// Describe implements remote.Server. It sends the texts, chapters, language, thumbnail and captions
// in separate requests. If the server refuses one, the rest are still sent, and the first refusal
// is returned.
func (c *Client) Describe(ctx context.Context, ref remote.Ref, v *remote.Video) error {
	fields := texts(&v.Video)
	fields["originallyPublishedAt"] = v.Date.UTC().Format(time.RFC3339)
	parts := []func() error{func() error { return c.update(ctx, ref, fields.body()) }}
	parts = append(parts, func() error { return c.putChapters(ctx, ref, v.Chapters()) })
	parts = append(parts, func() error { return c.putLanguage(ctx, ref, v.Language) })
	parts = append(parts, func() error { return c.PutThumbnail(ctx, ref, v.Thumbnail) })
	// If the server refuses the language "en-US", those captions are sent again as "en". Going
	// through the languages backwards sends any real "en" captions afterwards, so that they take
	// precedence.
	for _, language := range slices.Backward(v.Languages) {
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

// PutThumbnail sets the thumbnail of a video or a live stream, unless the JPEG is empty.
func (c *Client) PutThumbnail(ctx context.Context, ref remote.Ref, jpeg []byte) error {
	if len(jpeg) == 0 {
		return nil
	}
	return c.update(ctx, ref, fileBody("thumbnailfile", "thumbnail.jpg", "image/jpeg", jpeg))
}

func (c *Client) putChapters(ctx context.Context, ref remote.Ref, chapters []catalog.Chapter) error {
	list := []object{}
	for _, chapter := range chapters {
		list = append(list, object{"timecode": int(chapter.Start.Seconds()), "title": fit(chapter.Title, 1, 100)})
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

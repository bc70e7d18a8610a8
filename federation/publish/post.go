package publish

import (
	"context"
	"embed"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
)

// locales holds the text of the post that announces a stream, one file for each language.
//
//go:embed locales/*.txt
var locales embed.FS

// announcement returns the text of a stream's post, in the given language. It falls back to English
// if there is no translation.
func announcement(language, channel, name string) string {
	text, err := locales.ReadFile("locales/" + language + ".txt")
	if err != nil {
		text, _ = locales.ReadFile("locales/en.txt")
	}
	// Remove any byte order mark from the file.
	line := strings.TrimSpace(strings.TrimPrefix(string(text), "\ufeff"))
	return strings.NewReplacer("{channel}", channel, "{name}", name).Replace(line)
}

// Post builds the Note that tells a channel's followers on servers such as Mastodon that a
// broadcast has started. Each broadcast of a public stream has one such Note, with a stable ID.
// Post returns catalog.ErrNotFound if the video is not public or had no such broadcast.
func (p *Publisher) Post(ctx context.Context, v *catalog.Video, session string) (*activitypub.Note, error) {
	if !v.Privacy.IsFederated() {
		return nil, catalog.ErrNotFound
	}
	broadcast, err := p.store.Session(ctx, session)
	if err != nil {
		return nil, err
	}
	if broadcast.Video != v.UUID {
		return nil, catalog.ErrNotFound
	}
	settings, err := p.store.Settings(ctx)
	if err != nil {
		return nil, err
	}
	line := announcement(settings.Language, displayname.Channel(v.Channel, settings.Name), v.Name)
	tags := make([]string, len(v.Tags))
	for i, t := range v.Tags {
		tags[i] = strings.Join(strings.Fields(t), "") // a hashtag is one word
	}
	note := p.build.LivePost(v.Channel.Name, v.UUID, broadcast.UUID, line, p.absoluteURL(links.Page(v)), broadcast.Start, tags)
	note.Sensitive = v.NSFW
	return note, nil
}

// CreatePost builds the channel's Create of a Post.
func (p *Publisher) CreatePost(ctx context.Context, v *catalog.Video, session string) (*activitypub.Activity, error) {
	note, err := p.Post(ctx, v, session)
	if err != nil {
		return nil, err
	}
	return p.build.Create(p.At().Channel(v.Channel.Name), note)
}

package publish

import (
	"cmp"
	"context"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/catalog/posts"
)

// editDelay is how long after the start of a broadcast a change to its stream does not count as an
// edit of the post. The start itself changes the stream, because it is stored a moment after it has
// happened.
const editDelay = 2 * time.Second

// Post builds a Note with which a channel informs its followers on servers such as Mastodon. The id
// argument selects one of two kinds of posts:
//
//   - The UUID of a broadcast's first session selects the post about that broadcast. The post says
//     that the channel is live, and afterwards that it was live.
//   - posts.Replay selects the post that says that the replay is ready. Only a stream that has
//     become its own replay has this post.
//
// Post returns catalog.ErrNotFound if the video is not public or has no such post.
func (p *Publisher) Post(ctx context.Context, v *catalog.Video, id string) (*activitypub.Note, error) {
	if !v.Privacy.IsFederated() {
		return nil, catalog.ErrNotFound
	}
	describe := p.broadcastPost
	if id == posts.Replay {
		describe = p.replayPost
	}
	content, err := describe(ctx, v, id)
	if err != nil {
		return nil, err
	}
	settings, err := p.store.Settings(ctx)
	if err != nil {
		return nil, err
	}
	line := translate(settings.Language, content.textKey, "{channel}", displayname.Channel(v.Channel, settings.Name), "{name}", v.Name)
	tags := make([]string, len(v.Tags))
	for i, t := range v.Tags {
		tags[i] = strings.Join(strings.Fields(t), "") // a hashtag is one word
	}
	note := p.build.Post(activitypub.PostFacts{
		Channel:   v.Channel.Name,
		Video:     v.UUID,
		ID:        id,
		Line:      line,
		Page:      p.absoluteURL(links.Page(v)),
		Card:      content.card,
		Published: content.published,
		Updated:   content.updated,
		Tags:      tags,
	})
	note.Sensitive = v.NSFW
	return note, nil
}

// postContent is what differs between the kinds of posts.
type postContent struct {
	textKey   string
	card      string // added to the link's query; a new value makes Mastodon fetch a new preview card
	published time.Time
	updated   time.Time // zero unless the post has been edited
}

// broadcastPost describes the post about the broadcast that began with the given session.
func (p *Publisher) broadcastPost(ctx context.Context, v *catalog.Video, session string) (postContent, error) {
	broadcast, err := p.store.Session(ctx, session)
	if err != nil {
		return postContent{}, err
	}
	if broadcast.Video != v.UUID {
		return postContent{}, catalog.ErrNotFound
	}
	current, err := p.currentPost(ctx, v)
	if err != nil {
		return postContent{}, err
	}
	if session == current {
		updated := editedAfter(v, broadcast.Start.Add(editDelay))
		return postContent{textKey: "live", card: session, published: broadcast.Start, updated: updated}, nil
	}
	ended := postContent{textKey: "ended", card: session + "-ended", published: broadcast.Start, updated: v.Updated}
	if p.Posts == nil || v.Live == nil || !v.Live.Permanent {
		return ended, nil
	}
	// If a permanent stream was renamed after this broadcast, the post shows no title. The new
	// title may describe the next broadcast, and the old title may contain words that the owner has
	// withdrawn.
	titleAtEnd, err := p.Posts.Title(ctx, session)
	if titleAtEnd != v.Name {
		ended.textKey = "endedUntitled"
	}
	return ended, err
}

// replayPost describes the post about a stream's replay.
func (p *Publisher) replayPost(ctx context.Context, v *catalog.Video, id string) (postContent, error) {
	if p.Posts == nil || v.IsLive {
		return postContent{}, catalog.ErrNotFound
	}
	made, err := p.Posts.ReplayMade(ctx, v.ID)
	if err != nil {
		return postContent{}, err
	}
	if made.IsZero() {
		return postContent{}, catalog.ErrNotFound
	}
	return postContent{textKey: "replay", card: id, published: made, updated: editedAfter(v, made)}, nil
}

// editedAfter returns when a video was last edited if that was after t, and otherwise the zero time.
func editedAfter(v *catalog.Video, t time.Time) time.Time {
	if v.Updated.After(t) {
		return v.Updated
	}
	return time.Time{}
}

// currentPost returns the ID of the post for a stream's running broadcast, or "" if none is running.
func (p *Publisher) currentPost(ctx context.Context, v *catalog.Video) (string, error) {
	if !links.OnAir(v) {
		return "", nil
	}
	session, err := p.store.SessionOf(ctx, v.UUID)
	if err != nil {
		return "", catalog.IgnoreNotFound(err)
	}
	// A long broadcast is split into several sessions but has only one post.
	continuation, err := p.store.Continuation(ctx, session.UUID)
	if err != nil {
		return "", err
	}
	return cmp.Or(continuation.First, session.UUID), nil
}

// CreatePost builds the channel's Create of a Post.
func (p *Publisher) CreatePost(ctx context.Context, v *catalog.Video, id string) (*activitypub.Activity, error) {
	note, err := p.Post(ctx, v, id)
	if err != nil {
		return nil, err
	}
	return p.build.Create(p.At().Channel(v.Channel.Name), note)
}

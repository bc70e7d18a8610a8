package publish

import (
	"context"
	"slices"
	"strconv"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/posts"
)

// A post is the Note with which a channel announces a broadcast or its replay to its followers, such as
// those on Mastodon. Posts have no entries of their own in the change log (catalog.News), from which
// remote instances are notified. Their messages accompany the entries of their video instead, and
// recipients ignore those that bring nothing new.

// maxEditedPosts is how many of a stream's latest posts are kept up to date. One is not enough,
// because the log keeps only a video's latest entry. If the next broadcast starts before an inbox has
// heard that the previous one ended, the previous post must still be edited.
const maxEditedPosts = 3

// The second argument of b.add and b.addStandard is the error from building the activity. A call such
// as b.add(nil, err) only records the error.

// addLivePost adds the Create of the post for the running broadcast, if there is one.
func (b *messageBatch) addLivePost() {
	if b.err != nil {
		return
	}
	id, err := b.publisher.currentPost(b.ctx, b.video)
	if err != nil {
		b.add(nil, err)
		return
	}
	if id == "" {
		return
	}
	a, err := b.publisher.CreatePost(b.ctx, b.video, id)
	b.add(a, err, b.video.Channel.Name)
}

// addReplayPost adds the Create of the post for a replay that has replaced its stream, if it has one.
func (b *messageBatch) addReplayPost() {
	if b.err != nil {
		return
	}
	a, err := b.publisher.CreatePost(b.ctx, b.video, posts.Replay)
	if !isNotFound(err) {
		b.addStandard(a, err, b.video.Channel.Name)
	}
}

// addPostEdits adds an Update for each of the video's posts that has changed since its Create.
func (b *messageBatch) addPostEdits() {
	p := b.publisher
	if b.err != nil {
		return
	}
	if p.Posts == nil {
		return
	}
	ids, err := p.Posts.Latest(b.ctx, b.video.ID, maxEditedPosts)
	if err != nil {
		b.add(nil, err)
		return
	}
	for _, id := range append(ids, posts.Replay) { // posts.Replay is the fixed ID of the replay's post
		note, err := p.Post(b.ctx, b.video, id)
		switch {
		case isNotFound(err):
		case err != nil:
			b.add(nil, err)
		case !note.Updated.IsZero(): // the post has changed
			a, err := p.build.Update(note.AttributedTo, note, b.video.Updated)
			b.addStandard(a, err, b.video.Channel.Name)
		}
	}
}

// addPostDeletes adds the Deletes of the posts about a video that was deleted or is no longer public.
func (b *messageBatch) addPostDeletes(ctx context.Context, change *catalog.News) error {
	p := b.publisher
	// The IDs of the posts come from two lists, which may overlap. The catalog lists the posts about the
	// last broadcasts, and their Deletes go to all software. The Deletes of any further posts that
	// p.Posts lists go only to software other than PeerTube and Shoal (addStandard).
	broadcastPosts, err := p.store.WithdrawnBroadcasts(ctx, change.Video)
	if err != nil {
		return err
	}
	var storedPosts []string
	if p.Posts != nil {
		storedPosts, err = p.Posts.Withdrawn(ctx, change.Video)
		if err != nil {
			return err
		}
	}
	for _, name := range change.Channels() { // any of them may have written the post
		channel := p.At().Channel(name)
		deletion := func(id string) *activitypub.Activity {
			return p.build.Delete(channel, p.At().Post(change.Video, id), activitypub.Followers(channel))
		}
		for _, id := range broadcastPosts {
			b.add(deletion(id), nil, name)
		}
		for _, id := range storedPosts {
			if !slices.Contains(broadcastPosts, id) {
				b.addStandard(deletion(id), nil, name)
			}
		}
	}
	return nil
}

// addCommentDeletes adds the Deletes of the local comments on a withdrawn video. PeerTube removes them
// with the video, but Mastodon keeps the replies to a deleted post.
func (b *messageBatch) addCommentDeletes(ctx context.Context, change *catalog.News) error {
	p := b.publisher
	if p.Posts == nil {
		return nil
	}
	comments, err := p.Posts.WithdrawnComments(ctx, change.Video)
	if err != nil {
		return err
	}
	for _, c := range comments {
		author := p.At().Account(c.Author)
		id := p.At().Comment(change.Video, strconv.FormatInt(c.ID, 10))
		b.addStandard(p.build.Delete(author, id, activitypub.Followers(author)), nil, recipients(change)...)
	}
	return nil
}

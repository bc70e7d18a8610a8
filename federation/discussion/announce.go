package discussion

import (
	"context"
	"errors"
	"strconv"

	"shoal/federation/activitypub"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// buildNote builds the Note for a local account's comment. It returns catalog.ErrNotFound if the
// comment is remote or deleted, if it awaits approval on a local video, or if the video is local and
// neither public nor unlisted.
func (d *Discussion) buildNote(ctx context.Context, v *catalog.Video, c *comments.Comment) (*activitypub.Note, error) {
	isRemote := c.URL != ""
	isHiddenOnLocalVideo := c.State != comments.Visible && v.Remote == nil
	if isRemote || isHiddenOnLocalVideo || c.State == comments.Deleted || !isFederated(v) {
		return nil, catalog.ErrNotFound
	}
	video, owner := d.videoIDs(v)
	account := d.o.At.Account(c.Author.Name)
	input := activitypub.CommentFacts{
		ID: d.commentID(c), Account: account, Video: video, Content: c.Text, Markdown: true, Published: c.Created, Updated: c.Updated,
		To: []string{owner}, Cc: []string{activitypub.Followers(account)}, Approval: c.Approval,
	}
	var remoteParent *comments.Comment
	if c.ReplyTo != 0 {
		repliedTo, err := d.Comment(ctx, c.ReplyTo)
		if err != nil {
			return nil, err
		}
		input.InReplyTo = d.commentID(&repliedTo)
		if repliedTo.Author.URL != "" { // only a remote author has a URL
			remoteParent = &repliedTo
			input.To = append(input.To, repliedTo.Author.URL)
		}
	}
	note := d.build.Comment(input)
	if remoteParent != nil { // Microblogging software notifies users through mentions.
		mention := activitypub.Tag{Type: activitypub.TypeMention, Name: "@" + remoteParent.Author.Name, Href: remoteParent.Author.URL}
		note.Tag = append(note.Tag, mention)
	}
	return note, nil
}

// buildCreate builds the Create for a local account's comment.
func (d *Discussion) buildCreate(ctx context.Context, v *catalog.Video, c *comments.Comment) (*activitypub.Activity, error) {
	n, err := d.buildNote(ctx, v, c)
	if err != nil {
		return nil, err
	}
	return d.build.Create(n.AttributedTo, n)
}

// Tell builds the activities for a change log entry about a comment (see delivery.Teller), and
// delegates all other entries to Options.Teller. A comment that the inbox already knows is sent
// again, because it has changed.
func (d *Discussion) Tell(ctx context.Context, change catalog.News, cursor int64) ([]publish.Message, error) {
	// In an entry about a comment, the Video field holds a key made of the video's UUID and the
	// comment's ID.
	uuid, id, ok := comments.ParseChangeKey(change.Video)
	if !ok {
		return d.o.Teller.Tell(ctx, change, cursor)
	}
	message := publish.Message{Locals: append([]string{activitypub.InstanceName}, change.Owners()...)}
	c, err := d.Comment(ctx, id)
	if errors.Is(err, comments.ErrNotFound) {
		return nil, nil // the video was deleted, which has its own entry
	}
	if err != nil {
		return nil, err
	}
	// Gone means that the entry announces the comment's deletion. Since is the log position at which
	// the comment was published, and cursor is the position that the inbox has reached.
	deletesUnsentComment := change.Gone && change.Since > cursor
	announcesHiddenComment := !change.Gone && c.State != comments.Visible
	if deletesUnsentComment || announcesHiddenComment {
		return nil, nil
	}
	v, err := d.o.Videos.Video(ctx, uuid)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	if !change.Gone && !v.Privacy.IsFederated() {
		return nil, nil // comments must not reveal a non-public video
	}
	var a *activitypub.Activity
	switch {
	case change.Gone:
		return d.buildDeletes(ctx, &change, &c, message.Locals)
	case c.URL != "": // a remote comment, which is forwarded unchanged
		// Letter returns the original activity.
		message.Body, err = d.Letter(ctx, id)
		if err != nil {
			return nil, err
		}
		if message.Body == nil {
			return nil, nil
		}
		// The instance actor signs the forward, and Except keeps it from going back to the
		// comment's host.
		message.Actor, message.Except = d.o.At.Instance(), activitypub.HostOf(c.URL)
		return []publish.Message{message}, nil
	default:
		if a, err = d.buildCreate(ctx, &v, &c); err != nil {
			return nil, catalog.IgnoreNotFound(err)
		}
	}
	message, err = publish.NewMessage(a, message.Locals...)
	return []publish.Message{message}, err
}

// buildDeletes builds the Deletes of a comment. A local author sends the Delete, because Mastodon
// accepts it from nobody else. If the author is remote or was deleted, the video's owner sends it,
// which PeerTube accepts. PeerTube may have missed a change of owner, so every account that has
// owned the video sends one.
func (d *Discussion) buildDeletes(
	ctx context.Context,
	change *catalog.News,
	c *comments.Comment,
	locals []string,
) (all []publish.Message, err error) {
	author, err := d.FormerAuthor(ctx, c.ID) // "" if the author is remote or was deleted
	if err != nil {
		return nil, err
	}
	senders := []string{author}
	if author == "" {
		senders = change.Accounts()
	}
	for _, name := range senders {
		actor := d.o.At.Account(name)
		body, err := activitypub.Encode(d.build.Delete(actor, d.commentID(c), activitypub.Followers(actor)))
		if err != nil {
			return nil, err
		}
		all = append(all, publish.Message{Actor: actor, Locals: locals, Body: body})
	}
	return all, nil
}

// Object returns a local comment as a *Note, or as a *Tombstone if it was deleted. The arguments
// are the video's UUID and the comment's numeric ID, both taken from the URL. It returns
// catalog.ErrNotFound if there is no such visible comment.
func (d *Discussion) Object(ctx context.Context, uuid, number string) (activitypub.Object, error) {
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return nil, catalog.ErrNotFound
	}
	c, err := d.Comment(ctx, id)
	if errors.Is(err, comments.ErrNotFound) {
		return nil, catalog.ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	isRemote := c.URL != ""
	if c.Video != uuid || isRemote {
		return nil, catalog.ErrNotFound
	}
	v, err := d.o.Videos.Video(ctx, uuid)
	if err != nil {
		return nil, err
	}
	if c.State == comments.Deleted && isFederated(&v) {
		return d.buildTombstone(ctx, &v, &c)
	}
	return d.buildNote(ctx, &v, &c)
}

// buildTombstone builds the Tombstone for a deleted local comment.
func (d *Discussion) buildTombstone(ctx context.Context, v *catalog.Video, c *comments.Comment) (*activitypub.Tombstone, error) {
	input := activitypub.CommentFacts{ID: d.commentID(c), Published: c.Created, Updated: c.Updated}
	input.Video, _ = d.videoIDs(v)
	if c.ReplyTo != 0 {
		parent, err := d.Comment(ctx, c.ReplyTo)
		if err != nil {
			return nil, err
		}
		input.InReplyTo = d.commentID(&parent)
	}
	return d.build.DeletedComment(input), nil
}

// Comments returns a page of the comment IDs of a local video, and their total number.
func (d *Discussion) Comments(ctx context.Context, uuid string, start, count int) ([]string, int, error) {
	all, total, err := d.Public(ctx, uuid, start, count)
	ids := make([]string, len(all))
	for i := range all {
		ids[i] = d.commentID(&all[i])
	}
	return ids, total, err
}

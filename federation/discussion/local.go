package discussion

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// unreachableError returns the refusal for a remote video whose instance is unreachable.
func unreachableError(v *catalog.Video, err error) error {
	return fmt.Errorf("%w: %w", &state.Refusal{
		Code: "instance_unreachable", Text: "The video's instance, " + v.Remote.Host + ", is unreachable. Try again later.",
	}, err)
}

// originInbox returns the inbox of a remote video's instance, or "" for a local video.
func (d *Discussion) originInbox(ctx context.Context, v *catalog.Video) (string, error) {
	if v.Remote == nil {
		return "", nil
	}
	inbox, err := d.resolveInbox(ctx, v.Channel.Account.URL)
	if err != nil {
		return "", unreachableError(v, err)
	}
	return inbox, nil
}

// Put stores a local account's comment, like Remarks.Put, and federates it.
func (d *Discussion) Put(ctx context.Context, newComment comments.NewComment) (comments.Comment, error) {
	v, err := d.o.Videos.Video(ctx, newComment.Video)
	if err != nil {
		return comments.Comment{}, err
	}
	inbox, err := d.originInbox(ctx, &v)
	if err != nil {
		return comments.Comment{}, err
	}
	c, err := d.Remarks.Put(ctx, newComment)
	if err != nil {
		return c, err
	}
	if inbox != "" { // the video is remote, so send the comment to its origin
		a, err := d.buildCreate(ctx, &v, &c)
		if err == nil {
			err = d.signAndQueue(ctx, inbox, a)
		}
		if err != nil { // The origin would never see the comment, so delete it again.
			_, deleteErr := d.Remarks.Delete(ctx, c.ID)
			return comments.Comment{}, errors.Join(err, deleteErr)
		}
		return c, nil
	}
	if c.State == comments.Visible {
		d.notifyParentAuthor(ctx, &v, &c)
	}
	return c, nil
}

// notifyParentAuthor sends a local reply on a local video to the parent comment's remote author,
// whose instance may not be a follower.
func (d *Discussion) notifyParentAuthor(ctx context.Context, v *catalog.Video, c *comments.Comment) {
	recipient := d.parentActor(ctx, c)
	isLocalComment := c.URL == ""
	if recipient != "" && isLocalComment && v.Remote == nil && mayReceiveReply(v, recipient) {
		a, err := d.buildCreate(ctx, v, c)
		d.sendDirect(ctx, recipient, a, err)
	}
}

// mayReceiveReply reports whether a remote actor may be sent a reply to its comment on a local video.
// If the video is unlisted, only PeerTube and Shoal get the reply. The withdrawal of such a video is
// not announced. PeerTube notices it and removes the video with its comments, but other software
// (the Standard dialect), such as Mastodon, would show the reply for ever.
func mayReceiveReply(v *catalog.Video, actor string) bool {
	if activitypub.DialectOf(actor) == activitypub.Standard {
		return v.Privacy.IsFederated() // public only
	}
	return isFederated(v) // public or unlisted
}

// parentActor returns the ID of the author of c's parent comment if that author is remote.
// Otherwise it returns "".
func (d *Discussion) parentActor(ctx context.Context, c *comments.Comment) string {
	if c.ReplyTo == 0 {
		return ""
	}
	parent, err := d.Comment(ctx, c.ReplyTo)
	if err != nil {
		return ""
	}
	return parent.Author.URL
}

// Approve publishes a comment that was held for approval on a local video. It notifies the
// comment's author if that author is remote. Otherwise it notifies the remote author of the parent
// comment, if any.
func (d *Discussion) Approve(ctx context.Context, id int64, approval string) (comments.Comment, error) {
	c, err := d.Remarks.Approve(ctx, id, approval)
	if err != nil {
		return c, err
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if err != nil {
		return c, err
	}
	if v.Remote != nil {
		return c, nil
	}
	if c.Author.URL == "" { // a local author
		d.notifyParentAuthor(ctx, &v, &c)
		return c, nil
	}
	d.notifyDecision(ctx, &v, &c, d.build.ApproveReply)
	return c, nil
}

// notifyDecision notifies a remote author that a comment awaiting approval was approved or
// rejected. The build function is Builder.ApproveReply or Builder.RejectReply.
func (d *Discussion) notifyDecision(
	ctx context.Context,
	v *catalog.Video,
	c *comments.Comment,
	build func(account, comment, inReplyTo, id string) *activitypub.Activity,
) {
	video, owner := d.videoIDs(v)
	inReplyTo := video
	if parent, err := d.Comment(ctx, c.ReplyTo); c.ReplyTo != 0 && err == nil {
		inReplyTo = d.commentID(&parent)
	}
	decision := build(owner, c.URL, inReplyTo, strconv.FormatInt(c.ID, 10))
	d.sendDirect(ctx, c.Author.URL, decision, nil) // nil: building the activity did not fail
}

// Delete erases a comment's content and notifies the remote actors concerned.
func (d *Discussion) Delete(ctx context.Context, id int64) (comments.Comment, error) {
	previous, err := d.Comment(ctx, id)
	if err != nil {
		return previous, err
	}
	if previous.State == comments.Deleted {
		return previous, nil
	}
	v, err := d.o.Videos.Video(ctx, previous.Video)
	if err != nil {
		return previous, err
	}
	parentAuthor := d.parentActor(ctx, &previous)
	c, err := d.Remarks.Delete(ctx, id)
	if err != nil {
		return c, err
	}
	if !isFederated(&v) { // remote instances cannot know the video
		return c, nil
	}
	_, owner := d.videoIDs(&v)
	author := previous.Author.URL
	if author == "" { // a local author has no stored URL
		author = d.o.At.Account(previous.Author.Name)
	}
	// sendDirect takes the recipient, the activity and the error from building it, which is always nil
	// for a Delete. The arguments of build.Delete are the sender, the object and the recipient.
	switch {
	case v.Remote != nil: // notify the video's origin if the comment is local
		if previous.Author.URL == "" {
			d.sendDirect(ctx, owner, d.build.Delete(author, d.commentID(&previous), owner), nil)
		}
	case previous.Author.URL != "": // a remote comment on a local video: notify its author
		if previous.State == comments.Held {
			d.notifyDecision(ctx, &v, &previous, d.build.RejectReply) // PeerTube ignores it
		}
		d.sendDirect(ctx, author, d.build.Delete(owner, d.commentID(&previous), author), nil)
	case parentAuthor != "": // a local reply to a remote comment: notify the parent's author
		d.sendDirect(ctx, parentAuthor, d.build.Delete(author, d.commentID(&previous), parentAuthor), nil)
	}
	return c, nil
}

// Rate stores a local account's rating and sends it to the origin of a remote video.
func (d *Discussion) Rate(
	ctx context.Context,
	video string,
	author comments.Author,
	value comments.RatingValue,
) (comments.RatingChange, error) {
	v, err := d.o.Videos.Video(ctx, video)
	if err != nil {
		return comments.RatingChange{}, err
	}
	inbox, err := d.originInbox(ctx, &v)
	if err != nil {
		return comments.RatingChange{}, err
	}
	change, err := d.Remarks.Rate(ctx, video, author, value)
	if err != nil {
		return change, err
	}
	isLocalVideo := inbox == ""
	if isLocalVideo || change.Before == change.After {
		return change, nil
	}
	if previous := d.buildRating(&v, author, change.Before); previous != nil {
		if err := d.signAndQueue(ctx, inbox, d.build.Undo(previous)); err != nil {
			return change, err
		}
	}
	if current := d.buildRating(&v, author, change.After); current != nil {
		return change, d.signAndQueue(ctx, inbox, current)
	}
	return change, nil
}

// buildRating builds the Like or Dislike for r, or returns nil if r is neither.
func (d *Discussion) buildRating(v *catalog.Video, author comments.Author, r comments.Rating) *activitypub.Activity {
	video, owner := d.videoIDs(v)
	account, id := d.o.At.Account(author.Name), strconv.FormatInt(r.ID, 10)
	switch r.Value {
	case comments.Like:
		return d.build.Like(account, video, owner, id)
	case comments.Dislike:
		return d.build.Dislike(account, video, owner, id)
	}
	return nil
}

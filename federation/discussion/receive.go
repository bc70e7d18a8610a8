package discussion

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// This file handles comments and ratings that arrive from remote instances. The actor of an
// activity is its author, and the sender is whoever delivered it. They differ if the video's
// origin, the instance that hosts the video, forwards someone else's comment. A comment is held
// while it awaits the approval of the video's owner.

// allowCached is the refresh argument of Actors.Get that accepts an actor from the cache.
const allowCached = false

// Take processes an authenticated activity and reports whether it concerned a comment or rating.
// The sender is the actor that delivered the activity. An activity without effect returns nil or an
// error that wraps activitypub.ErrRefused.
func (d *Discussion) Take(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error) {
	switch a.Type + " " + a.Object.Type() {
	case "Create Note", "Update Note":
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.handleComment(ctx, sender, a)
	case "Undo Like", "Undo Dislike":
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.removeRating(ctx, sender, a)
	}
	switch a.Type {
	case activitypub.TypeLike, activitypub.TypeDislike:
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		value := comments.Like
		if a.Type == activitypub.TypeDislike {
			value = comments.Dislike
		}
		return true, d.handleRating(ctx, sender, a, value)
	case activitypub.TypeApproveReply, activitypub.TypeRejectReply:
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.handleDecision(ctx, sender, a)
	case activitypub.TypeDelete:
		return d.handleDelete(ctx, sender, a)
	}
	return false, nil
}

// findComment returns the local or remote comment with the given ActivityPub ID, or
// comments.ErrNotFound.
func (d *Discussion) findComment(ctx context.Context, id string) (comments.Comment, error) {
	if !d.o.At.Owns(id) {
		return d.CommentByURL(ctx, id)
	}
	p, ok := d.o.At.Place(id)
	// A local comment's ID is the video's ID followed by "/comments/" and the comment's number.
	if !ok || p.Kind != activitypub.VideoPlace || len(p.Below) != 2 || p.At(0) != "comments" {
		return comments.Comment{}, comments.ErrNotFound
	}
	number, err := strconv.ParseInt(p.At(1), 10, 64)
	if err != nil {
		return comments.Comment{}, comments.ErrNotFound
	}
	c, err := d.Comment(ctx, number)
	// The number must name a local comment (one without a URL) on the video in the ID.
	if err == nil && (c.Video != p.Name || c.URL != "") {
		err = comments.ErrNotFound
	}
	return c, err
}

// resolveTarget resolves the ID of a video, a comment or an "is live" post to the video and the
// parent comment, if any. It returns catalog.ErrNotFound for an unknown ID.
func (d *Discussion) resolveTarget(ctx context.Context, id string) (v catalog.Video, replyTo int64, err error) {
	parent, err := d.findComment(ctx, id)
	switch {
	case err == nil:
		v, err = d.o.Videos.Video(ctx, parent.Video)
		return v, parent.ID, err
	case !errors.Is(err, comments.ErrNotFound):
		return v, 0, err
	case !d.o.At.Owns(id):
		v, err = d.o.Videos.VideoElsewhere(ctx, id)
		return v, 0, err
	}
	p, ok := d.o.At.Place(id)
	isVideoOrPost := len(p.Below) == 0 || len(p.Below) == 2 && p.At(0) == "posts"
	if !ok || p.Kind != activitypub.VideoPlace || !isVideoOrPost {
		return v, 0, catalog.ErrNotFound
	}
	v, err = d.o.Videos.Video(ctx, p.Name)
	// Accept only a local video's UUID. A remote video has its own ActivityPub ID, and numeric
	// references can be guessed.
	if err == nil && (v.Remote != nil || v.UUID != p.Name) {
		err = catalog.ErrNotFound
	}
	return v, 0, err
}

// mayDeliver reports whether the sender is allowed to deliver an actor's activity about video v.
// For a local video, the sender must be the actor itself, and the video must be public or unlisted.
// For a remote video, the sender must be on the video's origin instance.
func mayDeliver(v *catalog.Video, sender, actor string) bool {
	if v.Remote != nil {
		return activitypub.SameHost(sender, v.Remote.URL)
	}
	return sender == actor && v.Privacy.IsOpen()
}

// handleComment stores a new or edited remote comment.
func (d *Discussion) handleComment(ctx context.Context, sender string, a *activitypub.Activity) error {
	note := a.Object.Object.(*activitypub.Note) // checked by Take
	if note.InReplyTo == "" {
		return nil // a top-level post
	}
	if err := d.o.Rules.Note(note); err != nil {
		return err
	}
	v, replyTo, err := d.resolveTarget(ctx, note.InReplyTo)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if !mayDeliver(&v, sender, a.Actor) || v.Comments == activitypub.CommentsOff {
		return nil
	}
	names, err := d.implicitAddressees(ctx, &v, replyTo)
	if err != nil {
		return ignoreNotFound(err)
	}
	text := comments.Sanitize(stripMentions(noteText(note), names))
	if text == "" {
		return nil
	}
	actor, err := d.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	if actor.Type != activitypub.TypePerson && actor.Type != activitypub.TypeService {
		return nil
	}
	c := comments.NewComment{
		Video: v.UUID, ReplyTo: replyTo, Author: authorOf(actor), Text: text, URL: note.ID, At: note.Published.Time,
		Held: v.Remote == nil && v.Comments == activitypub.CommentsApproval,
	}
	if v.Remote != nil {
		c.Origin = v.Remote.Host
	}
	existing, err := d.CommentByURL(ctx, note.ID)
	isUnknown := errors.Is(err, comments.ErrNotFound)
	if err != nil && !isUnknown {
		return err
	}
	// Comments on local videos are forwarded to followers. A known comment is forwarded again if it
	// was edited or carries an approval.
	isNewOrChanged := isUnknown || note.ReplyApproval != "" || existing.Text != text
	// Followers can verify a forwarded comment only by its author's linked-data signature.
	isSigned := a.Creator != ""
	shouldForward := isNewOrChanged && isSigned && v.Remote == nil
	// If the sender exceeds the forwarding limit, the comment is stored but not forwarded.
	if shouldForward && d.forwardLimiter.allow(activitypub.HostOf(sender), d.o.Now()) == nil {
		c.Activity = a.Text // storing the raw activity makes delivery forward it
	}
	if err := d.writeLimiter.allow(activitypub.HostOf(sender), d.o.Now()); err != nil {
		return err
	}
	_, err = d.Remarks.Put(ctx, c)
	return err
}

// implicitAddressees returns the implicit addressees of a comment as "name@host": the video's
// channel and account, and the parent's author.
func (d *Discussion) implicitAddressees(ctx context.Context, v *catalog.Video, replyTo int64) ([]string, error) {
	names := []string{v.Channel.Name, v.Channel.Account.Name}
	if replyTo != 0 {
		parent, err := d.Comment(ctx, replyTo)
		if err != nil {
			return nil, err
		}
		names = append(names, parent.Author.Name)
	}
	for i, name := range names {
		if !strings.Contains(name, "@") {
			names[i] = name + "@" + activitypub.HostOf(d.o.At.Instance())
		}
	}
	return names, nil
}

// authorOf converts a remote actor to a comment author.
func authorOf(a *activitypub.Actor) comments.Author {
	display := a.Name
	if display == "" {
		display = a.PreferredUsername
	}
	return comments.Author{Name: a.PreferredUsername + "@" + activitypub.HostOf(a.ID), URL: a.ID, Display: comments.Sanitize(display)}
}

// recordEarlyRemoval remembers the removal of an unknown comment or rating, which may still be in
// transit, so that it has no effect if it arrives later. It ignores local IDs, the actor's own ID
// and the IDs of stored videos, because none of them names a remote comment or rating.
func (d *Discussion) recordEarlyRemoval(ctx context.Context, sender, actor, id string) error {
	if id == actor || d.o.At.Owns(id) {
		return nil
	}
	_, err := d.o.Videos.VideoElsewhere(ctx, id)
	if err == nil {
		return nil // the ID names a stored video
	}
	if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	if d.writeLimiter.allow(activitypub.HostOf(sender), d.o.Now()) != nil {
		return nil // over the limit: drop it instead of requesting a retry
	}
	return d.Retract(ctx, authorByID(actor), id)
}

// authorByID returns an Author for a remote actor when only the actor's ID is needed. The "?"
// is a placeholder for the unknown username.
func authorByID(actor string) comments.Author {
	return comments.Author{Name: "?@" + activitypub.HostOf(actor), URL: actor}
}

// handleDelete removes a comment at the request of its author or the video's origin. The boolean
// result is false if the object is not a known comment.
func (d *Discussion) handleDelete(ctx context.Context, sender string, a *activitypub.Activity) (bool, error) {
	c, err := d.findComment(ctx, a.Object.ID())
	if errors.Is(err, comments.ErrNotFound) {
		return false, d.recordEarlyRemoval(ctx, sender, a.Actor, a.Object.ID())
	}
	if err != nil {
		return true, err
	}
	if c.State == comments.Deleted {
		return true, nil
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if err != nil {
		return true, catalog.IgnoreNotFound(err)
	}
	// The actor must be the comment's author or be on the video's origin instance. In addition, the
	// sender must be the author or be allowed to deliver activities about the video.
	byOrigin := v.Remote != nil && activitypub.SameHost(a.Actor, v.Remote.URL)
	actorMayDelete := byOrigin || c.Author.URL == a.Actor
	senderMayDeliver := mayDeliver(&v, sender, a.Actor) || c.Author.URL == sender
	if !actorMayDelete || !senderMayDeliver {
		return true, nil
	}
	_, err = d.Remarks.Delete(ctx, c.ID)
	return true, err
}

// handleDecision processes an origin's approval or rejection of a local comment on its video.
func (d *Discussion) handleDecision(ctx context.Context, sender string, a *activitypub.Activity) error {
	c, err := d.findComment(ctx, a.Object.ID())
	if err != nil {
		return ignoreNotFound(err)
	}
	isRemoteComment := c.URL != ""
	if isRemoteComment || c.State == comments.Deleted {
		return nil
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if v.Remote == nil || !mayDeliver(&v, sender, a.Actor) || !activitypub.SameHost(a.Actor, v.Remote.URL) {
		return nil
	}
	if a.Type == activitypub.TypeRejectReply {
		_, err := d.Remarks.Delete(ctx, c.ID)
		return err
	}
	if c.State == comments.Visible && c.Approval == a.ID { // a repeated approval
		return nil
	}
	if err := d.writeLimiter.allow(activitypub.HostOf(sender), d.o.Now()); err != nil {
		return err
	}
	wasHeld := c.State == comments.Held
	c, err = d.Remarks.Approve(ctx, c.ID, a.ID)
	if err != nil {
		return err
	}
	if !wasHeld {
		return nil
	}
	// Resend the comment with the approval. Other instances show the forwarded comment only if it
	// includes the approval.
	create, err := d.buildCreate(ctx, &v, &c)
	if err != nil {
		return err
	}
	inbox, err := d.resolveInbox(ctx, v.Channel.Account.URL)
	if err != nil {
		return err
	}
	return d.signAndQueue(ctx, inbox, create)
}

// ignoreNotFound returns nil for comments.ErrNotFound, and err otherwise.
func ignoreNotFound(err error) error {
	if errors.Is(err, comments.ErrNotFound) {
		return nil
	}
	return err
}

// handleRating stores a remote rating of a local video.
func (d *Discussion) handleRating(ctx context.Context, sender string, a *activitypub.Activity, value comments.RatingValue) error {
	v, replyTo, err := d.resolveTarget(ctx, a.Object.ID())
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	ratesComment := replyTo != 0
	if ratesComment || v.Remote != nil || !mayDeliver(&v, sender, a.Actor) {
		return nil
	}
	actor, err := d.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	if err := d.writeLimiter.allow(activitypub.HostOf(sender), d.o.Now()); err != nil {
		return err
	}
	id, err := d.undoableID(ctx, a) // the ID by which an Undo that arrived earlier cancels this rating
	if err != nil {
		return err
	}
	_, err = d.RateBy(ctx, v.UUID, authorOf(actor), value, id)
	return err
}

// removeRating removes a remote rating if it still has the undone value.
func (d *Discussion) removeRating(ctx context.Context, sender string, a *activitypub.Activity) error {
	undone := a.Object.Object.(*activitypub.Activity) // checked by Rules
	v, replyTo, err := d.resolveTarget(ctx, undone.Object.ID())
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	ratesComment := replyTo != 0
	if ratesComment || v.Remote != nil || !mayDeliver(&v, sender, a.Actor) {
		return nil
	}
	author := authorByID(a.Actor)
	value := comments.Like
	if undone.Type == activitypub.TypeDislike {
		value = comments.Dislike
	}
	current, err := d.RatingOf(ctx, v.UUID, author)
	if err != nil {
		return err
	}
	// The actor has no rating to undo, so the Undo may have overtaken the rating in transit.
	if current.Value == comments.NoRating && undone.ID != "" {
		return d.recordEarlyRemoval(ctx, sender, a.Actor, undone.ID)
	}
	if current.Value != value {
		return nil
	}
	_, err = d.Remarks.Rate(ctx, v.UUID, author, comments.NoRating)
	return err
}

// Forget removes all comments and ratings by a remote actor.
func (d *Discussion) Forget(ctx context.Context, actor string) error {
	return d.Remarks.DeleteByAuthor(ctx, comments.Author{URL: actor})
}

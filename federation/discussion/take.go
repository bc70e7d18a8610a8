package discussion

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/remarks"
)

// Take does what an activity says of a video, and says whether it was about that at all. Its actor has said it; bearer is who brought
// it. What has no effect is no error, or one that wraps activitypub.ErrRefused.
func (d *Discussion) Take(ctx context.Context, bearer string, a *activitypub.Activity) (mine bool, err error) {
	switch a.Type + " " + a.Object.Type() {
	case "Create Note", "Update Note":
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.comment(ctx, bearer, a)
	case "Undo Like", "Undo Dislike":
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.unrate(ctx, bearer, a)
	}
	switch a.Type {
	case activitypub.TypeLike, activitypub.TypeDislike:
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		value := remarks.Like
		if a.Type == activitypub.TypeDislike {
			value = remarks.Dislike
		}
		return true, d.rate(ctx, bearer, a, value)
	case activitypub.TypeApproveReply, activitypub.TypeRejectReply:
		if err := d.o.Rules.Activity(a); err != nil {
			return true, err
		}
		return true, d.verdict(ctx, bearer, a)
	case activitypub.TypeDelete:
		return d.delete(ctx, bearer, a)
	}
	return false, nil
}

// find gives the comment of an id, ours or another's. remarks.ErrNotFound.
func (d *Discussion) find(ctx context.Context, id string) (remarks.Comment, error) {
	if !d.o.At.Owns(id) {
		return d.CommentByURL(ctx, id)
	}
	p, ok := d.o.At.Place(id)
	if !ok || p.Kind != activitypub.VideoPlace || len(p.Below) != 2 || p.At(0) != "comments" {
		return remarks.Comment{}, remarks.ErrNotFound
	}
	number, err := strconv.ParseInt(p.At(1), 10, 64)
	if err != nil {
		return remarks.Comment{}, remarks.ErrNotFound
	}
	c, err := d.Comment(ctx, number)
	if err == nil && (c.Video != p.Name || c.URL != "") {
		err = remarks.ErrNotFound
	}
	return c, err
}

// subject finds what a note answers: a video, a comment, or the post that a live has begun. catalog.ErrNotFound if it is nothing
// that is here.
func (d *Discussion) subject(ctx context.Context, id string) (v catalog.Video, replyTo int64, err error) {
	to, err := d.find(ctx, id)
	switch {
	case err == nil:
		v, err = d.o.Videos.Video(ctx, to.Video)
		return v, to.ID, err
	case !errors.Is(err, remarks.ErrNotFound):
		return v, 0, err
	case !d.o.At.Owns(id):
		v, err = d.o.Videos.VideoElsewhere(ctx, id)
		return v, 0, err
	}
	p, ok := d.o.At.Place(id)
	if !ok || p.Kind != activitypub.VideoPlace || len(p.Below) != 0 && (len(p.Below) != 2 || p.At(0) != "posts") {
		return v, 0, catalog.ErrNotFound
	}
	v, err = d.o.Videos.Video(ctx, p.Name)
	if err == nil && (v.Remote != nil || v.UUID != p.Name) { // others' are known by their ids; numbers can be guessed
		err = catalog.ErrNotFound
	}
	return v, 0, err
}

// heard says whether somebody's word on a video counts who brings it: on a video of ours that of whoever says it, on another's that
// of its instance.
func heard(v *catalog.Video, bearer, actor string) bool {
	if v.Remote != nil {
		return activitypub.SameHost(bearer, v.Remote.URL)
	}
	return bearer == actor && (v.Privacy == catalog.Public || v.Privacy == catalog.Unlisted)
}

// comment takes a comment, or a change of one.
func (d *Discussion) comment(ctx context.Context, bearer string, a *activitypub.Activity) error {
	n := a.Object.Object.(*activitypub.Note) // the deed says so
	if n.InReplyTo == "" {
		return nil // a post
	}
	if err := d.o.Rules.Note(n); err != nil {
		return err
	}
	v, replyTo, err := d.subject(ctx, n.InReplyTo)
	if err != nil {
		return unlessMissing(err)
	}
	if !heard(&v, bearer, a.Actor) || v.Comments == activitypub.CommentsOff {
		return nil
	}
	names, err := d.spokenTo(ctx, &v, replyTo)
	if err != nil {
		return unlessGone(err)
	}
	text := remarks.Tidy(unaddressed(plain(n), names))
	if text == "" {
		return nil
	}
	by, err := d.o.Actors.Get(ctx, a.Actor, false)
	if err != nil {
		return err
	}
	if by.Type != activitypub.TypePerson && by.Type != activitypub.TypeService {
		return nil
	}
	c := remarks.NewComment{
		Video: v.UUID, ReplyTo: replyTo, Author: author(by), Text: text, URL: n.ID, At: n.Published.Time,
		Held: v.Remote == nil && v.Comments == activitypub.CommentsApproval,
	}
	if v.Remote != nil {
		c.Origin = v.Remote.Host
	}
	known, err := d.CommentByURL(ctx, n.ID)
	if err != nil && !errors.Is(err, remarks.ErrNotFound) {
		return err
	}
	// Others are told in its author's words, if those are signed, and again when it brings our approval or a change.
	fresh := err != nil || n.ReplyApproval != "" || known.Text != text
	if fresh && a.Creator != "" && v.Remote == nil && d.passes.take(activitypub.HostOf(bearer), d.o.Now()) == nil {
		c.Letter = a.Text
	}
	if err := d.pace.take(activitypub.HostOf(bearer), d.o.Now()); err != nil {
		return err
	}
	_, err = d.Remarks.Put(ctx, c)
	return err
}

// spokenTo names whom a comment speaks to by its place: "name@host".
func (d *Discussion) spokenTo(ctx context.Context, v *catalog.Video, replyTo int64) ([]string, error) {
	names := []string{v.Channel.Name, v.Channel.Account.Name}
	if replyTo != 0 {
		to, err := d.Comment(ctx, replyTo)
		if err != nil {
			return nil, err
		}
		names = append(names, to.Author.Name)
	}
	for i, name := range names {
		if !strings.Contains(name, "@") {
			names[i] = name + "@" + activitypub.HostOf(d.o.At.Instance())
		}
	}
	return names, nil
}

// author is an actor as who says something.
func author(a *activitypub.Actor) remarks.Author {
	display := a.Name
	if display == "" {
		display = a.PreferredUsername
	}
	return remarks.Author{Name: a.PreferredUsername + "@" + activitypub.HostOf(a.ID), URL: a.ID, Display: remarks.Tidy(display)}
}

// overtakes remembers that something is taken back that is not here: it may be on its way. What has another place here is no remark.
func (d *Discussion) overtakes(ctx context.Context, bearer, actor, what string) error {
	if what == actor || d.o.At.Owns(what) {
		return nil
	}
	if _, err := d.o.Videos.VideoElsewhere(ctx, what); !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	if d.pace.take(activitypub.HostOf(bearer), d.o.Now()) != nil {
		return nil // whoever says so much is not asked to say it again
	}
	return d.Retract(ctx, nameless(actor), what)
}

// nameless is an actor of another instance of which nothing but its id matters.
func nameless(actor string) remarks.Author {
	return remarks.Author{Name: "?@" + activitypub.HostOf(actor), URL: actor}
}

// delete takes a comment away: its author says so, or the instance of the video. It says false if there is no such comment.
func (d *Discussion) delete(ctx context.Context, bearer string, a *activitypub.Activity) (bool, error) {
	c, err := d.find(ctx, a.Object.ID())
	if errors.Is(err, remarks.ErrNotFound) {
		return false, d.overtakes(ctx, bearer, a.Actor, a.Object.ID())
	}
	if err != nil || c.State == remarks.Deleted {
		return true, err
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if err != nil {
		return true, unlessMissing(err)
	}
	if theirs := v.Remote != nil && activitypub.SameHost(a.Actor, v.Remote.URL); !theirs && c.Author.URL != a.Actor || !heard(&v, bearer, a.Actor) && c.Author.URL != bearer {
		return true, nil
	}
	_, err = d.Remarks.Delete(ctx, c.ID)
	return true, err
}

// verdict takes what another instance says of a comment that was made here on its video.
func (d *Discussion) verdict(ctx context.Context, bearer string, a *activitypub.Activity) error {
	c, err := d.find(ctx, a.Object.ID())
	if err != nil || c.URL != "" || c.State == remarks.Deleted {
		return unlessGone(err)
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if err != nil || v.Remote == nil || !heard(&v, bearer, a.Actor) || !activitypub.SameHost(a.Actor, v.Remote.URL) {
		return unlessMissing(err)
	}
	if a.Type == activitypub.TypeRejectReply {
		_, err := d.Remarks.Delete(ctx, c.ID)
		return err
	}
	if c.State == remarks.Seen && c.Approval == a.ID {
		return nil
	}
	if err := d.pace.take(activitypub.HostOf(bearer), d.o.Now()); err != nil {
		return err
	}
	held := c.State == remarks.Held
	if c, err = d.Remarks.Approve(ctx, c.ID, a.ID); err != nil || !held {
		return err
	}
	// It is told again, with the approval: only so do others show what their instance passes on.
	again, err := d.create(ctx, &v, &c)
	if err != nil {
		return err
	}
	inbox, err := d.inbox(ctx, v.Channel.Account.URL)
	if err != nil {
		return err
	}
	return d.post(ctx, inbox, again)
}

func unlessGone(err error) error {
	if errors.Is(err, remarks.ErrNotFound) {
		return nil
	}
	return err
}

// rate takes what somebody thinks of a video of ours.
func (d *Discussion) rate(ctx context.Context, bearer string, a *activitypub.Activity, value remarks.Value) error {
	v, replyTo, err := d.subject(ctx, a.Object.ID())
	if err != nil || replyTo != 0 || v.Remote != nil || !heard(&v, bearer, a.Actor) {
		return unlessMissing(err)
	}
	by, err := d.o.Actors.Get(ctx, a.Actor, false)
	if err != nil {
		return err
	}
	if err := d.pace.take(activitypub.HostOf(bearer), d.o.Now()); err != nil {
		return err
	}
	id, err := d.undoableID(ctx, a)
	if err != nil {
		return err
	}
	_, err = d.RateBy(ctx, v.UUID, author(by), value, id)
	return err
}

// unrate takes it back, if it is still that which they think.
func (d *Discussion) unrate(ctx context.Context, bearer string, a *activitypub.Activity) error {
	done := a.Object.Object.(*activitypub.Activity) // the Rules have seen to it
	v, replyTo, err := d.subject(ctx, done.Object.ID())
	if err != nil || replyTo != 0 || v.Remote != nil || !heard(&v, bearer, a.Actor) {
		return unlessMissing(err)
	}
	by := nameless(a.Actor)
	value := remarks.Like
	if done.Type == activitypub.TypeDislike {
		value = remarks.Dislike
	}
	is, err := d.RatingOf(ctx, v.UUID, by)
	if err == nil && is.Value == remarks.None && done.ID != "" {
		return d.overtakes(ctx, bearer, a.Actor, done.ID)
	}
	if err != nil || is.Value != value {
		return err
	}
	_, err = d.Remarks.Rate(ctx, v.UUID, by, remarks.None)
	return err
}

// Forget takes back all that an actor of another instance has said.
func (d *Discussion) Forget(ctx context.Context, actor string) error {
	return d.Remarks.Forget(ctx, remarks.Author{URL: actor})
}

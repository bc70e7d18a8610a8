package moderation

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// Catalog is the read-only catalog interface for looking up reportable videos and actors.
// catalog.Catalog implements it.
type Catalog interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Account(ctx context.Context, name string) (catalog.Account, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
}

// Comment describes a reportable comment.
type Comment struct {
	ID      int64
	URL     string // ActivityPub ID; "" for a local comment
	Text    string
	Account string // author: name, or name@host
	Video   string // UUID
}

// Comments looks up and removes comments.
type Comments interface {
	// Comment looks up a comment by its ActivityPub ID. If id is "", it uses the comment's numeric
	// ID instead. It returns a *state.Refusal if there is none.
	Comment(ctx context.Context, number int64, id string) (Comment, error)
	// RemoveComments deletes all of an account's comments and returns their number.
	RemoveComments(ctx context.Context, account string) (int, error)
}

// Flags accepts abuse reports from remote instances and resolves the subjects of reports. It is
// safe for concurrent use.
type Flags struct {
	At         activitypub.Addresses // this instance's URLs
	Moderation *Moderation
	Facts      Catalog  // the catalog
	Comments   Comments // may be nil
}

// maxObjects limits how many of a Flag's objects are examined. Some servers list the account first
// and then its posts.
const maxObjects = 10

// Reported stores a remote actor's report about local content. It returns catalog.ErrNotFound if
// the content does not exist or is private. Reports from channels are rejected.
func (f *Flags) Reported(ctx context.Context, actor *activitypub.Actor, a *activitypub.Activity) error {
	if actor.Type == activitypub.TypeGroup {
		return fmt.Errorf("%w: a channel cannot submit reports", activitypub.ErrRefused)
	}
	subject, err := f.bestSubject(ctx, a.Object.IDs)
	if err != nil {
		return err
	}
	const noTime = -1 // the report names no start or end within the video
	r := Report{
		Reporter: actor.PreferredUsername + "@" + activitypub.HostOf(actor.ID),
		Activity: a.ID,
		Text:     a.Content,
		About:    subject,
		Start:    noTime,
		Until:    noTime,
	}
	for _, t := range a.Tag {
		r.Categories = append(r.Categories, strings.TrimPrefix(t.Name, "#"))
	}
	if a.StartAt != nil {
		r.Start = *a.StartAt
	}
	if a.EndAt != nil {
		r.Until = *a.EndAt
	}
	_, err = f.Moderation.Report(ctx, r)
	return err
}

// bestSubject returns the first reportable object among ids, preferring a video or comment to an
// account.
func (f *Flags) bestSubject(ctx context.Context, ids []string) (Subject, error) {
	firstAccount := Subject{} // its Kind stays 0 until an account is found
	for _, id := range ids[:min(len(ids), maxObjects)] {
		s, err := f.resolveSubject(ctx, id)
		switch {
		case errors.Is(err, catalog.ErrNotFound):
		case err != nil:
			return Subject{}, err
		case s.Kind != OfAccount:
			return s, nil
		case firstAccount.Kind == 0:
			firstAccount = s
		}
	}
	if firstAccount.Kind == 0 {
		return Subject{}, catalog.ErrNotFound
	}
	return firstAccount, nil
}

// resolveSubject resolves an ID to a subject. Users of microblogging software can also report a
// channel or an "is live" post. A channel resolves to its account, and a post resolves to its
// stream.
func (f *Flags) resolveSubject(ctx context.Context, id string) (Subject, error) {
	// Place parses a local URL. Name identifies the video or actor, and Below is the rest of the path.
	p, ok := f.At.Place(id)
	isVideoOrAccount := len(p.Below) == 0 && (p.Kind == activitypub.VideoPlace || p.Kind == activitypub.AccountPlace)
	switch {
	case !ok:
		return Subject{}, catalog.ErrNotFound
	case p.Kind == activitypub.ChannelPlace && len(p.Below) == 0:
		c, err := f.Facts.Channel(ctx, p.Name)
		if err != nil {
			return Subject{}, err
		}
		return f.Account(ctx, c.Account.Name)
	case p.Kind == activitypub.VideoPlace && p.At(0) == "posts": // resolved to its stream below
	case !isVideoOrAccount:
		// The only other thing that can be reported is a comment, so look it up by its ID.
		const noNumber = 0
		return f.Comment(ctx, noNumber, id)
	case p.Kind == activitypub.AccountPlace:
		return f.Account(ctx, p.Name)
	}
	// The ID names a video, or a post about one.
	v, err := f.Facts.Video(ctx, p.Name)
	if err == nil && !v.Privacy.IsOpen() {
		err = catalog.ErrNotFound
	}
	return Video(&v), err
}

// Video returns the subject for a video.
func Video(v *catalog.Video) Subject {
	s := Subject{Kind: OfVideo, Ref: v.UUID, Title: v.Name, Account: v.Channel.Account.Name}
	if v.Remote != nil {
		s.URL = v.Remote.URL
	}
	return s
}

// Account returns the subject for the named account, or catalog.ErrNotFound.
func (f *Flags) Account(ctx context.Context, name string) (Subject, error) {
	a, err := f.Facts.Account(ctx, name)
	return Subject{Kind: OfAccount, Ref: a.Name, Title: a.DisplayName, Account: a.Name, URL: a.URL}, err
}

// Comment returns the subject for a comment. It looks the comment up by its ActivityPub ID, or by
// its numeric ID if id is "". It returns catalog.ErrNotFound if there is none.
func (f *Flags) Comment(ctx context.Context, number int64, id string) (Subject, error) {
	if f.Comments == nil {
		return Subject{}, catalog.ErrNotFound
	}
	c, err := f.Comments.Comment(ctx, number, id)
	return Subject{Kind: OfComment, Ref: strconv.FormatInt(c.ID, 10), Title: c.Text, Account: c.Account, Video: c.Video, URL: c.URL}, err
}

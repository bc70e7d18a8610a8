package federation

import (
	"context"
	"errors"
	"strconv"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// unblockedFollows omits blocked instances from the delivery audience.
type unblockedFollows struct {
	*follows.Follows
	moderation *moderation.Moderation
}

// Audience lists the inboxes of followers whose host is not blocked. It implements
// delivery.Follows.
func (f unblockedFollows) Audience(ctx context.Context) ([]follows.Receiver, error) {
	all, err := f.Follows.Audience(ctx)
	if err != nil {
		return nil, err
	}
	return f.moderation.WithoutBlocked(ctx, all)
}

// blockChecker returns a function that reports whether a host is blocked.
func blockChecker(m *moderation.Moderation) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, host string) (bool, error) { return m.Muted(ctx, host) }
}

// commentAdapter adapts the comment store to moderation.Comments.
type commentAdapter struct {
	*comments.Store
	addrs activitypub.Addresses // zero if federation is disabled
}

// Comment looks up a comment by id, its ActivityPub ID. If id is "", it uses number, the comment's
// ID in the database. It implements moderation.Comments.
func (ca commentAdapter) Comment(ctx context.Context, number int64, id string) (moderation.Comment, error) {
	var c comments.Comment
	var err error
	// A local comment is stored without an ActivityPub ID, so take its number from the URL. That is
	// the video's URL followed by "/comments/NUMBER". Place parses a local URL, and Below and At
	// give the path segments after the video.
	localURL, isLocal := ca.addrs.Place(id)
	if isLocal && localURL.Kind == activitypub.VideoPlace && localURL.At(0) == "comments" && len(localURL.Below) == 2 {
		if number, err = strconv.ParseInt(localURL.At(1), 10, 64); err != nil {
			return moderation.Comment{}, catalog.ErrNotFound
		}
		id = "" // look the comment up by its number below
	}
	if id == "" {
		c, err = ca.Store.Comment(ctx, number)
	} else {
		c, err = ca.CommentByURL(ctx, id)
	}
	if errors.Is(err, comments.ErrNotFound) || err == nil && c.State == comments.Deleted {
		err = catalog.ErrNotFound
	}
	return moderation.Comment{ID: c.ID, URL: c.URL, Text: c.Text, Account: c.Author.Name, Video: c.Video}, err
}

// RemoveComments deletes an account's comments and ratings, and returns the number of deleted
// comments. It implements moderation.Comments.
func (ca commentAdapter) RemoveComments(ctx context.Context, account string) (int, error) {
	return ca.ForgetNamed(ctx, account)
}

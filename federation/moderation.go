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

// quiet omits blocked instances from the delivery audience.
type quiet struct {
	*follows.Follows
	moderation *moderation.Moderation
}

// Audience implements delivery.Follows.
func (q quiet) Audience(ctx context.Context) ([]follows.Receiver, error) {
	all, err := q.Follows.Audience(ctx)
	if err != nil {
		return nil, err
	}
	return q.moderation.Quiet(ctx, all)
}

// heard returns a function that reports whether a host is blocked.
func heard(m *moderation.Moderation) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, host string) (bool, error) { return m.Muted(ctx, host) }
}

// spoken adapts the comment store to moderation.Comments.
type spoken struct {
	*comments.Store
	at activitypub.Addresses // zero if federation is disabled
}

// Comment implements moderation.Comments.
func (s spoken) Comment(ctx context.Context, number int64, id string) (moderation.Comment, error) {
	var c comments.Comment
	var err error
	if p, ours := s.at.Place(id); ours && p.Kind == activitypub.VideoPlace && p.At(0) == "comments" && len(p.Below) == 2 {
		if number, err = strconv.ParseInt(p.At(1), 10, 64); err != nil {
			return moderation.Comment{}, catalog.ErrNotFound
		}
		id = ""
	}
	if id == "" {
		c, err = s.Store.Comment(ctx, number)
	} else {
		c, err = s.CommentByURL(ctx, id)
	}
	if errors.Is(err, comments.ErrNotFound) || err == nil && c.State == comments.Deleted {
		err = catalog.ErrNotFound
	}
	return moderation.Comment{ID: c.ID, URL: c.URL, Text: c.Text, Account: c.Author.Name, Video: c.Video}, err
}

// RemoveComments implements moderation.Comments.
func (s spoken) RemoveComments(ctx context.Context, account string) (int, error) {
	return s.ForgetNamed(ctx, account)
}

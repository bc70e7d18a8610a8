package main

import (
	"context"
	"errors"
	"strconv"

	"shoal/federation/activitypub"
	"shoal/federation/discussion"
	"shoal/federation/moderation"
	"shoal/federation/publish"
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/remarks"
)

// remarks is what is said of videos; others are told, if there are any.
func (n *node) remarks() rest.Remarks {
	if n.abroad != nil {
		return n.abroad.discussion
	}
	return remarks.New(n.cluster, n.cluster)
}

// discuss makes what speaks with other instances about videos.
func (n *node) discuss(p *publish.Publisher, at activitypub.Addresses, rules activitypub.Rules, known discussion.Actors, letters discussion.Letters) *discussion.Discussion {
	return discussion.New(discussion.Options{
		At: at, Rules: rules, Remarks: remarks.New(n.cluster, n.cluster), Videos: n.catalog, Actors: known, Letters: letters, Teller: p,
		Key: p.Key, Now: n.cluster.Now, Log: n.log,
	})
}

// spoken shows comments to moderators.
type spoken struct {
	*remarks.Remarks
	at activitypub.Addresses // the zero value where there are no others
}

// Comment implements moderation.Comments.
func (s spoken) Comment(ctx context.Context, number int64, id string) (moderation.Comment, error) {
	var c remarks.Comment
	var err error
	if p, ours := s.at.Place(id); ours && p.Kind == activitypub.VideoPlace && p.At(0) == "comments" && len(p.Below) == 2 {
		if number, err = strconv.ParseInt(p.At(1), 10, 64); err != nil {
			return moderation.Comment{}, catalog.ErrNotFound
		}
		id = ""
	}
	if id == "" {
		c, err = s.Remarks.Comment(ctx, number)
	} else {
		c, err = s.CommentByURL(ctx, id)
	}
	if errors.Is(err, remarks.ErrNotFound) || err == nil && c.State == remarks.Deleted {
		err = catalog.ErrNotFound
	}
	return moderation.Comment{ID: c.ID, URL: c.URL, Text: c.Text, Account: c.Author.Name, Video: c.Video}, err
}

// RemoveComments implements moderation.Comments.
func (s spoken) RemoveComments(ctx context.Context, account string) (int, error) {
	return s.ForgetNamed(ctx, account)
}

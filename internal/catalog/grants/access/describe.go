package access

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// Grant is a grants.Grant without its secrets.
type Grant struct {
	ID      string `json:"id" doc:"It changes when the grant is replaced."`
	Kind    string `json:"kind" doc:"Such as stream key, restream, webhook or administrator. A video is listed while it waits."`
	Label   string `json:"label" doc:"A name or a host; may be empty."`
	Title   string `json:"title" doc:"The name of its stream, video or channel; empty for the whole instance."`
	Video   string `json:"video" doc:"The UUID of its stream or video; may be empty."`
	Author  string `json:"author" doc:"The user who added it; empty if that is not recorded, or the user is deleted."`
	Waiting bool   `json:"waiting" doc:"It comes from a restored backup, and does nothing until it is confirmed."`
}

// Outcome is a grants.Outcome without its secrets.
type Outcome struct {
	Ended     []Grant `json:"ended"`
	Undecided []Grant `json:"undecided" doc:"They still work, and the user may know or control them."`
}

// DescribeOutcome converts the outcome of an event.
func DescribeOutcome(ctx context.Context, r *grants.Registry, o grants.Outcome) (out Outcome, err error) {
	if out.Ended, err = describe(ctx, r, o.Ended); err != nil {
		return out, err
	}
	out.Undecided, err = describe(ctx, r, o.Undecided)
	return out, err
}

func describe(ctx context.Context, r *grants.Registry, all []grants.Grant) ([]Grant, error) {
	waiting := r.Review.Waiting(ctx)
	names := map[int64]string{0: ""} // by user ID; 0 means that the author is not recorded
	described := make([]Grant, len(all))
	for i, g := range all {
		if _, known := names[g.Author]; !known {
			author, err := r.Catalog.User(ctx, g.Author)
			if catalog.IgnoreNotFound(err) != nil {
				return nil, err
			}
			names[g.Author] = author.Name
		}
		described[i] = Grant{
			ID:      g.ID,
			Kind:    g.Kind.Name,
			Label:   g.Label,
			Title:   g.Title,
			Video:   string(g.Stream),
			Author:  names[g.Author],
			Waiting: slices.ContainsFunc(waiting, func(w grants.Grant) bool { return w.ID == g.ID }),
		}
	}
	return described, nil
}

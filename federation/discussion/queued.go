package discussion

import (
	"context"
	"encoding/json"
	"errors"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// IsWithdrawn reports whether a queued activity carries a local comment that has since been deleted,
// or whose video is no longer federated. An activity can wait for a week if its inbox is unreachable.
func (d *Discussion) IsWithdrawn(ctx context.Context, body []byte) (bool, error) {
	var activity struct {
		Type   string
		Object struct{ ID string }
	}
	// Decoding fails if the activity's object is only a URL. Such an activity carries no comment.
	hasObject := json.Unmarshal(body, &activity) == nil
	if !hasObject || activity.Type != activitypub.TypeCreate || !d.isLocalComment(activity.Object.ID) {
		return false, nil
	}
	c, err := d.findComment(ctx, activity.Object.ID)
	if errors.Is(err, comments.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	v, err := d.o.Videos.Video(ctx, c.Video)
	if errors.Is(err, catalog.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if c.State == comments.Deleted {
		return true, nil
	}
	// A reply to a remote author on a local video has a stricter rule: if the video is unlisted,
	// mayReceiveReply allows the reply only if the author uses PeerTube or Shoal.
	if recipient := d.parentActor(ctx, &c); recipient != "" && v.Remote == nil {
		return !mayReceiveReply(&v, recipient), nil
	}
	return !isFederated(&v), nil
}

// isLocalComment reports whether an ID is the URL of a local video, followed by "/comments/ID".
func (d *Discussion) isLocalComment(id string) bool {
	p, ok := d.o.At.Place(id)
	return ok && p.Kind == activitypub.VideoPlace && len(p.Below) == 2 && p.At(0) == "comments"
}

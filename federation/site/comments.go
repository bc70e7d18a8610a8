package site

import (
	"context"
	"net/http"

	"shoal/federation/activitypub"
)

// serveComment serves a local comment or its Create. The path below the video is comments/ID or
// comments/ID/activity. The video may be remote.
func (h *Handler) serveComment(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	hasSuffix := len(p.Below) == 3 // a segment follows comments/ID
	if len(p.Below) > 3 || hasSuffix && p.At(2) != "activity" {
		return errNotFound
	}
	o, err := h.Remarks.Object(r.Context(), p.Name, p.At(1))
	if err != nil {
		return err
	}
	if n, ok := o.(*activitypub.Note); ok && hasSuffix {
		// The path ends in "activity", so respond with the Create of the comment.
		return sendActivity(w, r)(h.build.Create(n.AttributedTo, n))
	}
	// A deleted comment is a Tombstone, which also gets status 200. Otherwise PeerTube would drop
	// the replies to that comment.
	return sendObject(w, r, o)
}

// commentItems lists a page of a video's comment IDs.
func (h *Handler) commentItems(ctx context.Context, video string, start, count int) ([]activitypub.Item, int, error) {
	ids, total, err := h.Remarks.Comments(ctx, video, start, count)
	items := make([]activitypub.Item, len(ids))
	for i, id := range ids {
		items[i].ID = id
	}
	return items, total, err
}

// serveRatings serves the number of a video's likes or dislikes.
func (h *Handler) serveRatings(w http.ResponseWriter, r *http.Request, id, video, kind string) error {
	tallies, err := h.Remarks.Tallies(r.Context(), video)
	if err != nil {
		return err
	}
	total := tallies[video].Likes
	if kind == "dislikes" {
		total = tallies[video].Dislikes
	}
	return h.serveTotal(w, r, id, total)
}

package discussion

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"shoal/federation/activitypub"
)

// reorderWindow is the longest time by which PeerTube's concurrent deliveries are assumed to arrive
// out of order.
const reorderWindow = 2 * time.Second

// undoableID decides whether an Undo that arrived before a rating may cancel that rating. If so, it
// returns the rating's ID, under which the caller looks for such an Undo. Otherwise it returns "".
//
// PeerTube uses the same ID each time a user likes a video, and another fixed ID for each dislike.
// If a rating were lost in transit, its Undo would cancel the user's next rating, and the error
// would carry over to every later rating. An earlier Undo therefore cancels a rating with a reused
// ID only if the two activities were plausibly reordered in transit.
func (d *Discussion) undoableID(ctx context.Context, rating *activitypub.Activity) (string, error) {
	isReusedID := strings.HasPrefix(rating.ID, rating.Actor+"/likes/") ||
		strings.HasPrefix(rating.ID, rating.Actor+"/dislikes/")
	if !isReusedID {
		return rating.ID, nil
	}
	// undoneAt is the time at which an Undo of this ID arrived.
	undoneAt, err := d.RetractedAt(ctx, authorByID(rating.Actor), rating.ID)
	if err != nil {
		return "", err
	}
	// The two were not reordered if the Undo arrived long ago, or if the rating was signed after
	// the Undo arrived.
	if d.o.Now().Sub(undoneAt) > reorderWindow || signedAt(rating).After(undoneAt) {
		return "", nil
	}
	return rating.ID, nil
}

// signedAt returns the date of an activity's linked-data signature, or the zero time.
func signedAt(a *activitypub.Activity) time.Time {
	var body struct{ Signature struct{ Created time.Time } }
	if json.Unmarshal(a.Text, &body) != nil {
		return time.Time{}
	}
	return body.Signature.Created
}

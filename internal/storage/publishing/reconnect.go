package publishing

import (
	"context"
	"slices"
)

// Disconnect erases a destination's login and settings. The records of its copies stay, because a
// server cannot always tell which videos it already has. If the same account is connected again, it
// gets the same ID, and so finds those records.
func (s *Store) Disconnect(ctx context.Context, id string) error {
	d, err := s.destination(ctx, id)
	if err != nil {
		return err
	}
	items, err := s.items(ctx, d, "")
	if err != nil {
		return err
	}
	// The zero value deletes the destination together with its records. If the server may have any
	// copy, keep a stub instead.
	var remainder destination
	if slices.ContainsFunc(items, (*item).hasBegun) {
		remainder = destination{ID: d.ID, User: d.User, Disconnected: true}
	}
	return s.updateDestination(ctx, d.ID, func(d *destination) { *d = remainder })
}

// resumeCopies updates the records that Disconnect has left, before the destination is used again.
// The queue then catches up with the deletions, restrictions and trims in between.
func (s *Store) resumeCopies(ctx context.Context, d *destination) error {
	items, err := s.items(ctx, d, "")
	if err != nil {
		return err
	}
	for _, it := range items {
		// Shoal 0.5.0 did not record whether a person or a storage limit removed a video. If the
		// video is gone and the cause is unknown, forget the copy's record and leave its file on the
		// server, because that may be the only copy.
		mayBeOnlyCopy := it.isDeleted() && !it.source.deleted && !it.Discard
		isOnlyQueued := !it.hasBegun() && !it.Excluded
		err := s.updateCopy(ctx, d.ID, it.uuid, func(c *videoCopy) {
			if mayBeOnlyCopy || isOnlyQueued {
				*c = videoCopy{}
			}
			c.Playable = false // the copy may have been deleted on the server meanwhile
		})
		if err != nil {
			return err
		}
	}
	return nil
}

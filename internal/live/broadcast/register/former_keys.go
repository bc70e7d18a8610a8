package register

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// byFormerKey returns the stream that had a key before catalog.Catalog.RetireKey, or catalog.ErrNotFound.
func (r *Register) byFormerKey(ctx context.Context, key string) (catalog.Video, broadcast.FormerKey, error) {
	former, err := r.catalog.FormerKey(ctx, key)
	if err != nil {
		return catalog.Video{}, broadcast.FormerKey{}, err
	}
	v, err := r.catalog.Video(ctx, former.Stream)
	if err == nil && v.Live == nil {
		err = catalog.ErrNotFound // the stream has become its replay between the two reads
	}
	return v, broadcast.FormerKey{ID: former.ID, Encoder: former.Encoder}, err
}

// Reservations implements broadcast.Reservations.
func (r *Register) Reservations(ctx context.Context) (all []broadcast.Reservation, err error) {
	keys, err := r.catalog.ReservedFormerKeys(ctx)
	for _, key := range keys {
		stream := media.LiveID(key.Stream)
		all = append(all, broadcast.Reservation{KeyID: key.ID, Streams: []media.LiveID{stream, catalog.RehearsalID(stream)}})
	}
	return all, err
}

// Reserve implements broadcast.Reservations.
func (r *Register) Reserve(ctx context.Context, keyID, encoder string) error {
	return r.catalog.ReserveFormerKey(ctx, keyID, encoder)
}

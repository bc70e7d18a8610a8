package rest

import (
	"context"
	"errors"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// A cutFinder returns the number of a segment at which a running broadcast can be divided: that
// segment and all later ones hold only media that arrived after the call. It may wait for a
// keyframe. isLive is false if the stream has no broadcast.
type cutFinder func(context.Context, media.LiveID) (segment uint64, isLive bool, err error)

// UseCuts sets the function that divides a running broadcast when its stream becomes more public;
// see protectEarlierPart. It must be called before the API serves requests.
func (a *API) UseCuts(await cutFinder) { a.awaitCut = await }

// protectEarlierPart runs before c.Video's privacy changes. If a stream becomes more public, its
// "earlier part", which is everything broadcast so far, must stay hidden from the new viewers. The
// open argument is true if the owner has chosen to show them that part too.
func (c *call) protectEarlierPart(newPrivacy *catalog.Privacy, open bool) error {
	v := &c.Video
	isLocalStream := v.Live != nil
	if open || newPrivacy == nil || !isLocalStream || !newPrivacy.MorePublicThan(v.Privacy) {
		return nil
	}
	err := c.closeEarlierPart()
	if errors.Is(err, broadcast.ErrUnconfirmed) {
		return api.CodeErrorf(http.StatusServiceUnavailable, "broadcast_unconfirmed",
			"The privacy was not changed, because the node that receives this stream has not confirmed whether it is still live. "+
				"Try again in a moment.")
	}
	return err
}

// closeEarlierPart records in the catalog the segment before which new viewers may not watch. It
// does nothing if the stream is not live.
func (c *call) closeEarlierPart() error {
	ctx, v := c.Context(), &c.Video
	// A broadcast stays open for a while after its encoder has disconnected, but the owner of a
	// permanent stream considers it over. End it now, so that the new privacy applies only to the
	// next broadcast.
	if v.Live.Permanent {
		if err := c.api.Lives.EndInterrupted(ctx, v.LiveID()); err != nil {
			return err
		}
	}
	if c.api.awaitCut == nil {
		return nil
	}
	segment, isLive, err := c.api.awaitCut(ctx, v.LiveID())
	if err != nil {
		return err
	}
	if !isLive {
		return nil
	}
	return c.api.catalog.CloseEarlierPart(ctx, v.UUID, segment)
}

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

// A cutFinder returns a segment from which a broadcast has only media that arrived after the call.
type cutFinder func(context.Context, media.LiveID) (segment uint64, isLive bool, err error)

// UseCuts sets the function that finds where a running stream becomes more public, so that its earlier
// part stays closed. It must be called before the API serves requests.
func (a *API) UseCuts(await cutFinder) { a.awaitCut = await }

// protectEarlierPart keeps what a stream has broadcast so far from the audience that it is about to
// get, unless the owner has chosen to open that part.
func (c *call) protectEarlierPart(newPrivacy *catalog.Privacy, open bool) error {
	v := &c.Video
	if open || newPrivacy == nil || v.Live == nil || !newPrivacy.MorePublicThan(v.Privacy) {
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

func (c *call) closeEarlierPart() error {
	ctx, v := c.Context(), &c.Video
	// The owner of a permanent stream considers a broadcast over when its encoder has disconnected.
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

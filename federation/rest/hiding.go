package rest

import (
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// moderatePrivacy must be called before c.Video gets a new privacy. If a moderator restricts another
// user's video, its owner cannot undo that. If a moderator widens it, its owner decides again.
func (c *call) moderatePrivacy(next catalog.Privacy) error {
	ctx, v := c.Context(), &c.Video
	limit, err := c.api.catalog.PrivacyLimit(ctx, v.ID)
	if err != nil {
		return err
	}
	isModerator := auth.CanModerate(c.Caller())
	exceedsLimit := next.MorePublicThan(v.Privacy) && next.MorePublicThan(limit)
	switch {
	case exceedsLimit && !isModerator:
		return catalog.ErrHidden
	case isModerator && !auth.CanStream(c.Caller(), &v.Channel) && v.Privacy.MorePublicThan(next):
		if err := c.api.catalog.HideVideo(ctx, v.UUID, next); !errors.Is(err, state.ErrNotYet) {
			return err
		}
	case exceedsLimit:
		return c.api.catalog.UnhideVideo(ctx, v.UUID)
	}
	return nil
}

// checkReplayNotHidden refuses to let a stream's next replay exceed what a moderator has left the stream.
func (c *call) checkReplayNotHidden(replay catalog.Privacy) error {
	if replay == catalog.InheritPrivacy || replay == c.Video.Live.ReplayPrivacy {
		return nil
	}
	limit, err := c.api.catalog.PrivacyLimit(c.Context(), c.Video.ID)
	if err != nil {
		return err
	}
	if replay.MorePublicThan(limit) {
		return catalog.ErrHidden
	}
	return nil
}

package peertube

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// The states in which a server has given up on a file, besides catalog.ProcessingFailed.
const (
	moveToBucketFailed catalog.VideoState = 8
	moveToDiskFailed   catalog.VideoState = 11
	editFailed         catalog.VideoState = 16
)

type details struct {
	ID          int64
	UUID        string
	Blacklisted bool
	Privacy     struct{ ID catalog.Privacy }
	State       struct{ ID catalog.VideoState }
}

func (c *Client) details(ctx context.Context, ref remote.Ref) (video details, err error) {
	err = c.get(ctx, "videos/"+ref.ID, &video)
	return video, err
}

// processing returns the reason why the server has not finished with a video's file, or nil.
func (d details) processing() error {
	switch d.State.ID {
	case catalog.Published:
		return nil
	case catalog.ProcessingFailed, moveToBucketFailed, moveToDiskFailed, editFailed:
		return remote.Unusable(remote.ProcessingFailed, "")
	}
	return &remote.Error{Reason: remote.Processing}
}

// CheckProcessed fails until the server has transcoded and stored a video.
func (c *Client) CheckProcessed(ctx context.Context, ref remote.Ref) error {
	video, err := c.details(ctx, ref)
	if err != nil {
		return err
	}
	return video.processing()
}

// SetPrivacy makes a video public, unlisted or private. The server then moves its file, which can break
// the transcoding, so call CheckProcessed before widening the audience.
func (c *Client) SetPrivacy(ctx context.Context, ref remote.Ref, privacy catalog.Privacy) error {
	return c.update(ctx, ref, object{"privacy": privacy}.body())
}

// Restrict narrows a video's audience at once, even if that breaks its transcoding. It keeps a
// stricter setting that was chosen on the server.
func (c *Client) Restrict(ctx context.Context, ref remote.Ref, privacy catalog.Privacy) error {
	video, err := c.details(ctx, ref)
	if err != nil {
		return err
	}
	if !video.Privacy.ID.MorePublicThan(privacy) {
		return nil
	}
	return c.SetPrivacy(ctx, ref, privacy)
}

var errBlocked = &remote.Error{Reason: remote.Moderation}

// CheckPlayable returns the reason why a video cannot be watched yet, or nil.
func (c *Client) CheckPlayable(ctx context.Context, ref remote.Ref) error {
	video, err := c.details(ctx, ref)
	if err != nil {
		return err
	}
	if err := video.processing(); err != nil {
		return err
	}
	if !video.Blacklisted {
		return nil
	}
	return errBlocked
}

// CheckLive returns remote.ErrGone for a deleted live stream, and an error for a blocked one. The
// server closes an RTMP connection to either without a reason.
func (c *Client) CheckLive(ctx context.Context, ref remote.Ref) error {
	video, err := c.details(ctx, ref)
	if err == nil && video.Blacklisted {
		return errBlocked
	}
	return err
}

package peertube

import (
	"context"

	"shoal/internal/storage/publishing/remote"
)

// To "overwrite" a video is to replace its file, which keeps its link, views and comments. PeerTube
// has that turned off by default. The upload works like any other, on a route of its own.

// CanOverwrite reports whether the server lets users replace a video's file.
func (c *Client) CanOverwrite(ctx context.Context) (bool, error) {
	var config struct {
		VideoFile struct{ Update struct{ Enabled bool } }
	}
	err := c.get(ctx, "config", &config)
	return config.VideoFile.Update.Enabled, ignoreGone(err)
}

// BeginOverwrite is like Begin, for an upload that replaces the file of old. It returns
// remote.ErrGone if that video no longer exists. The upload must be ended with Abort, because Cancel
// may delete the video.
func (c *Client) BeginOverwrite(ctx context.Context, old remote.Ref, v *remote.Video, f remote.File) (remote.Upload, error) {
	video, err := c.details(ctx, old)
	if err != nil {
		return remote.Upload{}, err
	}
	// The server refuses a new file while it works on the old one, but accepts one after a failure.
	if err := video.processing(); remote.ReasonOf(err) == remote.Processing {
		return remote.Upload{}, err
	}
	u := remote.Upload{Name: "shoal-" + v.Key + ".mp4", Size: f.Size, Overwrites: old.ID}
	// Only the file's name shows whether the upload has finished, so it must differ from the old one.
	hasSameName, err := c.isResult(ctx, entry{UUID: old.ID}, u)
	if err != nil {
		return remote.Upload{}, err
	}
	if hasSameName {
		u.Name = "shoal-" + v.Key + "-again.mp4"
	}
	return c.open(ctx, u, old.ID+v.Key+f.Fingerprint, object{})
}

// findOverwritten returns the video whose file an upload has replaced, or remote.ErrGone if it has not.
func (c *Client) findOverwritten(ctx context.Context, u remote.Upload) (remote.Ref, error) {
	video := entry{UUID: u.Overwrites}
	isDone, err := c.isResult(ctx, video, u)
	if err != nil {
		return remote.Ref{}, err
	}
	if !isDone {
		return remote.Ref{}, remote.ErrGone
	}
	return c.refOf(video)
}

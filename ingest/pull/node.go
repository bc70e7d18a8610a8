package pull

import (
	"context"
	"errors"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/budget"
	"shoal/internal/sys/sandbox"
)

// Node holds the parts of a node that are needed to relay other servers' streams. All but
// SoundCards are required.
type Node struct {
	Catalog *catalog.Catalog
	Lives   *broadcast.Lives
	Sandbox *sandbox.Sandbox
	// Memory is the part of the node's budget that holds downloaded media.
	Memory *budget.Pool
	// MaxBitRate is the Limiter's bit rate limit in bit/s.
	MaxBitRate int
	// Federated is whether the instance announces its public streams to other instances.
	Federated bool
	// Upgraded reports whether every node can pull more than RTSP.
	Upgraded func() bool
	// SetTitle sets a stream's track title.
	SetTitle func(media.LiveID, string)
	// StationFormat returns a radio station's fixed format, or the zero Format for other streams.
	StationFormat func(context.Context, media.LiveID) mpegaudio.Format
	// SoundCards lets a camera take its audio from a sound card.
	SoundCards *SoundCards
}

// isOwn reports whether a stream belongs to this instance.
func (n *Node) isOwn(ctx context.Context, id media.LiveID) bool {
	v, err := n.Catalog.Video(ctx, string(id))
	return err == nil && v.Remote == nil
}

// maxBitRate returns the lower of the node's and the instance's limit.
func (n *Node) maxBitRate(ctx context.Context) int {
	if s, err := n.Catalog.Settings(ctx); err == nil && s.Live.MaxBitRate > 0 {
		return int(min(s.Live.MaxBitRate, int64(n.MaxBitRate)))
	}
	return n.MaxBitRate
}

// restrict turns off a stream's replay, and makes the stream unlisted if it would be federated. It
// changes the stream's own settings, so that followers are told to delete their copies and the
// owner can undo it.
func (n *Node) restrict(ctx context.Context, v *catalog.Video) (err error) {
	if v.Live != nil && v.Live.SaveReplay {
		_, err = n.Catalog.UpdateLive(ctx, v.UUID, catalog.LiveChange{SaveReplay: new(false)})
	}
	if errors.Is(err, catalog.ErrLiveRunning) || errors.Is(err, catalog.ErrDeclared) {
		return api.Invalid("keepSettings",
			"is required, because the replay of a stream that is live or defined in the configuration cannot be turned off")
	}
	if err == nil && n.Federated && v.Privacy.IsFederated() {
		_, err = n.Catalog.UpdateVideo(ctx, v.UUID, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
	}
	return err
}

// endBroadcast ends the broadcast with the given session, after the other server has stopped
// offering the pulled stream publicly. If the broadcast stayed open, viewers could still rewind it.
// A broadcast that continues with another source or a fallback is left running.
func (n *Node) endBroadcast(ctx context.Context, id media.LiveID, session string) {
	status, _ := n.Lives.Get(id)
	isRunning := status.State.IsOpen() && status.Session == session
	if isRunning && !n.Lives.HasSource(id) && !n.Lives.HasFallback(id) {
		_ = n.Lives.EndAutomatically(ctx, id) // the job's next attempt tries again
	}
}

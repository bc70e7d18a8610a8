package remote

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

const (
	positionRequest = "position"
	// transitTime is how long media can take from the microphone to the ingest node's segments.
	transitTime = time.Second
	// keyframeTimeout covers a keyframe interval of 10 s and the segments around it.
	keyframeTimeout      = 14 * time.Second
	keyframePollInterval = 200 * time.Millisecond
)

// AwaitCut returns the number of a segment from which a broadcast has only media that arrived after
// the call. While media arrives, AwaitCut waits for a complete segment that starts with a keyframe,
// so that players need no earlier segment. isLive is false if the stream has no broadcast. The
// error is broadcast.ErrUnconfirmed if the ingest node cannot be asked.
func (ctl *Controller) AwaitCut(ctx context.Context, id media.LiveID) (segment uint64, isLive bool, err error) {
	start, err := ctl.position(ctx, id)
	// Current is the first segment that can still receive media, and Next is the first empty one.
	// They differ only while media arrives. In that case, wait for the media that is still on its
	// way from the encoder, because it also predates the call.
	if err == nil && start.Current < start.Next {
		err = retry.Sleep(ctx, transitTime)
		if err == nil {
			start, err = ctl.position(ctx, id)
		}
	}
	if err != nil {
		return 0, false, err
	}
	if start.Session == "" {
		return 0, false, nil
	}
	// Poll for a keyframe segment from start.Next on. If the media stops or the deadline passes
	// first, start.Next is the result.
	deadline := time.Now().Add(keyframeTimeout)
	for at := start; at.Current < at.Next && time.Now().Before(deadline); {
		if err := retry.Sleep(ctx, keyframePollInterval); err != nil {
			return 0, false, err
		}
		at, err = ctl.position(ctx, id)
		if err != nil {
			return 0, false, err
		}
		if at.Keyframe >= start.Next {
			return at.Keyframe, true, nil
		}
	}
	return start.Next, true, nil
}

// position asks a stream's ingest node how far the broadcast has come.
func (ctl *Controller) position(ctx context.Context, id media.LiveID) (at broadcast.Position, err error) {
	s, _ := ctl.Get(id)
	if !s.State.IsOpen() || s.Node == "" || s.Node == ctl.o.Self {
		return ctl.Lives.Position(ctx, id)
	}
	// A node that fails, or runs an older release, does not reply with JSON.
	err = healthService.Call(ctx, ctl.o.Open, s.Node, rpc.Line(positionRequest+" "+id), &at)
	if err != nil {
		return at, fmt.Errorf("%w: %w", broadcast.ErrUnconfirmed, err)
	}
	if at.Session == "" { // the broadcast may have moved to a third node
		return at, broadcast.ErrUnconfirmed
	}
	return at, nil
}

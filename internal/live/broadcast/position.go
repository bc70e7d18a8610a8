package broadcast

import (
	"context"

	"shoal/internal/live"
	"shoal/internal/media"
)

// Position is how far a broadcast has come. It is zero for a stream that is not live.
type Position struct {
	Session string `json:"session"`
	// Current is the first segment that can still receive media, and Next is the first that has none
	// yet. They are equal while no media arrives.
	Current uint64 `json:"current"`
	Next    uint64 `json:"next"`
	// Keyframe is the latest complete segment that starts with a keyframe, or 0.
	Keyframe uint64 `json:"keyframe"`
}

// Position reports how far a stream has come on this node, which should be its ingest node.
func (l *Lives) Position(ctx context.Context, id media.LiveID) (Position, error) {
	status, ok := l.Get(id)
	if !ok || !status.State.IsOpen() {
		return Position{}, nil
	}
	var window *live.Window
	if stream, ok := l.Hub.Stream(id); ok {
		window = stream.Window(media.Main)
	}
	if window == nil { // this node has no media of the stream in memory, as after a restart
		next, err := l.NextSegment(ctx, id)
		return Position{Session: status.Session, Current: next, Next: next}, err
	}
	last := window.Last()
	at := Position{Session: status.Session, Current: last.Number, Next: last.Number + 1}
	isIdle := status.State != Running || l.IsPaused(id)
	if last.Complete && isIdle {
		at.Current = at.Next
	}
	for _, s := range window.Retained() {
		if s.Complete && s.Independent {
			at.Keyframe = s.Number
		}
	}
	return at, nil
}

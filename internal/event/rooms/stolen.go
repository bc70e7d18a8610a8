package rooms

import (
	"context"

	"shoal/internal/media"
)

// ReplaceAllLinks replaces every stream's secret links after a node was stolen. It does not call
// OnReplaced, which reports a change of crew.
func (r Revoker) ReplaceAllLinks(ctx context.Context) error {
	ctx = withoutQueue(ctx)
	r.OnReplaced = func(context.Context, media.LiveID) {}
	return r.eachStream(ctx, func(stream media.LiveID) error { return r.replaceLinks(ctx, stream) })
}

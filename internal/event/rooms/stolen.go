package rooms

import (
	"context"
	"fmt"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// ReplaceAllLinks replaces every stream's secret links after a node was stolen. It does not call
// OnReplaced, which reports a change of crew.
func (r Revoker) ReplaceAllLinks(ctx context.Context) error {
	r.OnReplaced = func(context.Context, media.LiveID) {}
	settings, err := r.Settings.List(ctx, "")
	if err != nil {
		return err
	}
	isSameStream := func(a, b streamconfig.Entry) bool { return a.Stream == b.Stream }
	for _, setting := range slices.CompactFunc(settings, isSameStream) {
		err := r.replaceLinks(ctx, setting.Stream)
		if catalog.IgnoreNotFound(err) != nil { // a stream may have been deleted meanwhile
			return fmt.Errorf("replace the links of stream %s: %w", setting.Stream, err)
		}
	}
	return nil
}

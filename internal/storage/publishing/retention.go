package publishing

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// RetentionCatalog keeps the published copies of the replays that a storage limit deletes.
type RetentionCatalog struct {
	*catalog.Catalog
	Publications *Store
}

// DropRecording deletes a replay, but not its copies.
func (c RetentionCatalog) DropRecording(ctx context.Context, video, reason string) error {
	if err := c.Publications.KeepCopies(ctx, video); err != nil {
		return err
	}
	err := c.Catalog.DropRecording(ctx, video, reason)
	// Undo KeepCopies only after a definite refusal. After any other error, the deletion may still
	// take effect.
	if _, refused := errors.AsType[*state.Refusal](err); refused {
		return errors.Join(err, c.Publications.ReleaseCopies(ctx, video))
	}
	return err
}

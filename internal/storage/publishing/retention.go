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
	if _, refused := errors.AsType[*state.Refusal](err); refused { // after other errors, it may still be deleted
		return errors.Join(err, c.Publications.ReleaseCopies(ctx, video))
	}
	return err
}

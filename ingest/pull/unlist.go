package pull

import (
	"context"
	"fmt"

	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// Unlister makes public streams unlisted if their URL was saved while the instance did not federate.
// It does so once for each stream, so that the owner can undo it. All fields are required.
type Unlister struct {
	Catalog  *catalog.Catalog
	Settings *streamconfig.Store
	// OnUnlisted is called for each stream whose privacy was changed.
	OnUnlisted func(context.Context, media.LiveID)
}

// Unlist makes the pending streams unlisted. It must succeed before a node federates, and needs
// quorum only if there is a stream to change. Only restricted streams are affected: those that pull
// another server's stream without Setting.KeepSettings. Such a stream is pending if
// Setting.UnlistPending is set. Version 0.4.0 did not save that field, so with neverFederated,
// every restricted stream counts as pending.
func (u Unlister) Unlist(ctx context.Context, neverFederated bool) error {
	entries, err := u.Settings.List(ctx, Name)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		var s Setting
		if entry.Decode(&s) != nil {
			continue // nothing is pulled with such a setting
		}
		isDue := s.isRestricted() && (s.UnlistPending || neverFederated)
		if !isDue {
			continue
		}
		err := u.unlistStream(ctx, entry, s)
		if catalog.IgnoreNotFound(err) != nil { // a stream may have been deleted meanwhile
			return fmt.Errorf("unlist pulled stream %s: %w", entry.Stream, err)
		}
	}
	return nil
}

func (u Unlister) unlistStream(ctx context.Context, entry streamconfig.Entry, s Setting) error {
	v, err := u.Catalog.Video(ctx, string(entry.Stream))
	if err != nil {
		return err
	}
	if v.Privacy == catalog.Public {
		_, err := u.Catalog.UpdateVideo(ctx, v.UUID, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
		if err != nil {
			return err
		}
		u.OnUnlisted(ctx, entry.Stream)
	}
	if !s.UnlistPending {
		return nil
	}
	_, err = streamconfig.Update(ctx, u.Settings, entry.Stream, Name, func(current *Setting, _ bool) bool {
		current.UnlistPending = false
		return true
	})
	return err
}

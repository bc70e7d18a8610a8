package retention

import (
	"context"
	"fmt"

	"shoal/internal/catalog"
	"shoal/internal/storage/trim"
)

// candidate is a replay that may be deleted to make room.
type candidate struct {
	video, session string
	bytes          int64 // what deleting it frees
	awaitsNotice   bool  // its owner has not been warned for long enough
}

// withParts returns the sessions' replays and their parts. A part is a video that was split off
// from a replay at a change of codec. It is listed, and thus deleted, before that replay, because
// only the replay links it to the broadcast. Parts that the owner has customized are left out.
func (e *Enforcer) withParts(ctx context.Context, sessions []catalog.Session) ([]candidate, error) {
	parts, err := e.running.Trims.Parts(ctx)
	if err != nil {
		return nil, fmt.Errorf("list parts of replays: %w", err)
	}
	byOrigin := map[string][]trim.Part{}
	for _, p := range parts {
		byOrigin[p.Origin] = append(byOrigin[p.Origin], p)
	}
	var all []candidate
	var add func(candidate) error
	add = func(origin candidate) error {
		for _, p := range byOrigin[origin.session] {
			customized, err := e.isCustomized(ctx, p, origin.video)
			if err == nil && !customized {
				err = add(candidate{video: p.Video, session: p.Session}) // a part can be split again
			}
			if err != nil {
				return err
			}
		}
		all = append(all, origin)
		return nil
	}
	for _, s := range sessions {
		if err := add(candidate{video: s.Replay, session: s.UUID}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// isCustomized reports whether the owner has renamed a part, or made it more public than the
// replay that it came from. If that replay is gone, the result is true, so that the part is kept.
func (e *Enforcer) isCustomized(ctx context.Context, p trim.Part, originUUID string) (bool, error) {
	part, err := e.catalog.Video(ctx, p.Video)
	if err != nil {
		return false, catalog.IgnoreNotFound(err)
	}
	origin, err := e.catalog.Video(ctx, originUUID)
	if err != nil {
		return true, catalog.IgnoreNotFound(err)
	}
	isRenamed := !p.IsDefaultName(part.Name, origin.Name)
	return isRenamed || part.Privacy.MorePublicThan(origin.Privacy), nil
}

package retention

import (
	"context"
	"fmt"

	"shoal/internal/catalog"
	"shoal/internal/storage/trim"
)

// candidate is a replay that FreeDisk may delete.
type candidate struct{ video, session string }

// withParts returns the sessions' replays, each after the parts that were split off from it at a change
// of codec. The parts go first, because only their replay links them to the broadcast.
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
			chosen, err := e.isChosen(ctx, p, origin.video)
			if err == nil && !chosen {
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

// isChosen reports whether the owner has renamed a part or published it by hand, as for an episode.
func (e *Enforcer) isChosen(ctx context.Context, p trim.Part, originUUID string) (bool, error) {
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

package collections

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/memo"
)

// Sections says which of the pages that the site's header links to have any content for a guest.
type Sections struct {
	Program bool // a public stream has talks
	Archive bool // a video is public
}

// Sections returns the pages that have content. It is cheap enough to call for every page: it reads at
// most a row for each room, and only after the replicated state has changed.
func (s *Store) Sections(ctx context.Context) (Sections, error) {
	return memo.Load(s.sections, s.reader.Index(), struct{}{}, func() (Sections, error) {
		return state.Get(ctx, s.reader, func(q state.Querier) (Sections, error) { return readSections(ctx, q) })
	})
}

func readSections(ctx context.Context, q state.Querier) (found Sections, err error) {
	// The indexed column v.class is 256 times the privacy, plus flags, so this range selects the public videos.
	found.Archive, err = state.Value[bool](ctx, q, "public videos", `SELECT EXISTS (SELECT 1 FROM video v
		WHERE v.class BETWEEN 256 * ?1 AND 256 * ?1 + 255 AND v.state = ?2 AND NOT v.is_live)`, catalog.Public, catalog.Published)
	if err != nil {
		return found, err
	}
	hasPrograms, err := state.HasTable(ctx, q, "talk_program")
	if err != nil {
		return found, err
	}
	if !hasPrograms {
		return found, nil
	}
	found.Program, err = state.Value[bool](ctx, q, "public programs", `SELECT EXISTS (SELECT 1
		FROM talk_program p CROSS JOIN video v ON v.id = p.video_id
		WHERE v.is_live AND v.privacy = ? AND p.talks -> 0 IS NOT NULL)`, catalog.Public)
	return found, err
}

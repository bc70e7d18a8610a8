package talks

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/health"
)

var talkInDoubt = &health.Reason{Code: "talk_in_doubt", Warning: true, Audience: health.Owners, Page: health.StudioPage}

// Check reports each room in which a talk waits for a decision; see OpenDoubt. Its result is unknown
// while screening fails.
func (s *Screener) Check() health.Check {
	return health.Check{
		Name:     "refusals",
		Interval: 10 * time.Second, // it reads whole programs
		Scope:    health.OfVideo,
		Reasons:  []*health.Reason{talkInDoubt},
		Observe:  s.observe,
	}
}

func (s *Screener) observe(ctx context.Context) ([]health.Result, error) {
	if failure := s.failure.Load(); failure != nil && *failure != nil {
		return nil, fmt.Errorf("screen replays: %w", *failure)
	}
	return s.Starter.opts.Store.observeDoubts(ctx)
}

func (s *Store) observeDoubts(ctx context.Context) ([]health.Result, error) {
	return state.Get(ctx, state.TableReader(s.reader, doubtsTable), func(q state.Querier) ([]health.Result, error) {
		return state.List(ctx, q, "rooms with doubts", func(row state.Row) (health.Result, error) {
			room, err := state.ScanColumn[string](row)
			return talkInDoubt.Broken(room, ""), err
		}, `SELECT uuid FROM video WHERE id IN (SELECT video_id FROM talk_in_doubt) ORDER BY id`)
	})
}

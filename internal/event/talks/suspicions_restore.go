package talks

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/sys/effect"
)

// SuspicionWithdrawals declares that suspicions survive the restore of an older backup. Reviews do not,
// because their trims are lost. The kind must be applied before the videos' audiences, so that a replay
// which the backup has as public waits for a review instead of only becoming private.
func (s *Store) SuspicionWithdrawals() withdrawals.Kind {
	return withdrawals.Content[restoreSuspicion]{
		Info: withdrawals.Info{Name: "suspicion", Table: ReviewsTable, Commands: []string{
			"talks.replays.suspect", "talks.suspicion.restore", "catalog.video.update-reviewed", "review.finish",
		}},
		Additive: true,
		List: withdrawals.Query(`SELECT x.recording || '/' || x.talk, x.recording,
				json_object('recording', x.recording, 'talk', x.talk, 'edge', x.edge, 'limit', coalesce(a.privacy, v.privacy, 1))
			FROM replay_review x LEFT JOIN withheld_audience a ON a.recording = x.recording
			LEFT JOIN recording r ON r.session = x.recording LEFT JOIN video v ON v.id = r.video_id ORDER BY x.recording, x.talk`),
		Apply: func(ctx context.Context, _ string, _, newer *restoreSuspicion) error {
			if newer == nil {
				return nil
			}
			_, err := s.proposer.Propose(ctx, *newer)
			return err
		},
	}
}

// restoreSuspicion adds a suspicion to an older state.
type restoreSuspicion struct {
	Suspicion
	// Limit is the widest privacy that a review may give the replay. If the older state has a wider one,
	// the replay stays private and does not wait.
	Limit catalog.Privacy `json:"limit"`
}

func (restoreSuspicion) Kind() string { return "talks.suspicion.restore/1" }

func (*restoreSuspicion) Declare() effect.Declaration {
	return effect.Online(effect.Video, effect.Always)
}

func (c restoreSuspicion) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(ReviewsTable); err != nil {
		return nil, err
	}
	if err := suspectTx(tx, c.Suspicion); err != nil {
		return nil, err
	}
	audience, err := catalog.ReadWithheldAudience(context.Background(), tx, c.Recording)
	if audience == nil || !audience.Privacy.MorePublicThan(c.Limit) {
		return nil, err
	}
	return nil, catalog.SetWithheldAudienceTx(tx, c.Recording, nil)
}

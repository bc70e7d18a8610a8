package follows

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals declares the decisions that must survive the restore of an older backup: rejected
// followers stay rejected, and ended outgoing follows stay ended.
//
// Each List selects an item's key, its owner (none here) and its value. In the SQL, "ours" marks an
// outgoing follow and state 2 is Rejected. Apply gets two versions of an item: old from the
// restored backup, and newer from the state that the restore replaces. A version is nil if that
// state lacks the item. Apply is called for an item that the backup lacks only if Additive is set.
func (f *Follows) Withdrawals() []withdrawals.Kind {
	type actors struct {
		Remote string `json:"remote"`
		Local  string `json:"local"`
	}
	const list = `SELECT local || ' ' || remote, '', json_object('remote', remote, 'local', local) FROM follow WHERE `
	return []withdrawals.Kind{
		withdrawals.Content[actors]{
			Info:     withdrawals.Info{Name: "rejected follower", Table: "follow", Commands: []string{"follows.follower.judge"}},
			Additive: true,
			List:     withdrawals.Query(list + `NOT ours AND state = 2 ORDER BY id`),
			Apply: func(ctx context.Context, _ string, _, newer *actors) error {
				if newer == nil { // the rejection was lifted later, which is not a withdrawal
					return nil
				}
				follow, err := f.findByActors(ctx, newer.Remote, newer.Local, incoming)
				if err == nil {
					_, err = f.Judge(ctx, follow.ID, Rejected)
				}
				return err
			},
		},
		withdrawals.Content[actors]{
			Info: withdrawals.Info{Name: "following", Table: "follow", Commands: []string{"follows.following.drop"}},
			List: withdrawals.Query(list + `ours ORDER BY id`),
			// The follow exists in the restored state but was ended later, so end it again.
			Apply: func(ctx context.Context, _ string, old, _ *actors) error {
				follow, err := f.findByActors(ctx, old.Remote, old.Local, outgoing)
				if err == nil {
					_, err = f.Unfollow(ctx, follow.ID)
				}
				return err
			},
		},
	}
}

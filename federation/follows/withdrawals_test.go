package follows

import (
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/testkit/withdrawalstest"
)

func TestWithdrawalsSurviveRestore(t *testing.T) {
	ctx := t.Context()
	var follower, following Follow
	db := withdrawalstest.Scenario{
		Register: Register,
		Kinds:    func(db *fsmtest.State) []withdrawals.Kind { return New(db, db).Withdrawals() },
		Before: func(db *fsmtest.State) (err error) {
			follower, err = New(db, db).Followed(ctx, instance("a.example"), localActor, "https://a.example/follow/1", Accepted)
			if err == nil {
				following, err = New(db, db).Follow(ctx, instance("b.example"), localActor)
			}
			return err
		},
		After: func(db *fsmtest.State) error {
			_, rejectErr := New(db, db).Judge(ctx, follower.ID, Rejected)
			_, unfollowErr := New(db, db).Unfollow(ctx, following.ID)
			return errors.Join(rejectErr, unfollowErr)
		},
	}.Restore(t)
	if followers, _, err := New(db, db).Count(ctx, localActor); err != nil || followers != 0 {
		t.Errorf("%d followers, %v; want none", followers, err)
	}
	if ours, err := New(db, db).Ours(ctx); err != nil || len(ours) != 0 {
		t.Errorf("following %v, %v; want nobody", ours, err)
	}
}

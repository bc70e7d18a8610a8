package tracks

import (
	"context"

	"shoal/cluster/state"
)

// maxUnfinished limits the list of unfinished uploads. It is more than a user can queue on two nodes.
const maxUnfinished = 100

// unfinishedUpload is a file that has arrived, but that is not processed yet or could not be processed.
type unfinishedUpload struct {
	UUID string `json:"uuid"`
	Name string `json:"name"`
}

// unfinished returns an account's unfinished uploads in the order of their arrival, with the failed
// ones last. It includes videos, because only processing shows whether a file is a track.
// The column upload.made is 0 until processing has finished.
func (s *Store) unfinished(ctx context.Context, account int64) ([]unfinishedUpload, error) {
	scan := func(r state.Row) (u unfinishedUpload, err error) {
		err = r.Scan(&u.UUID, &u.Name)
		return u, err
	}
	return state.Get(ctx, state.TableReader(s.reader, "upload"), func(q state.Querier) ([]unfinishedUpload, error) {
		return state.List(ctx, q, "unfinished uploads", scan, `SELECT v.uuid, v.name FROM upload u CROSS JOIN video v ON v.id = u.video_id
			WHERE u.made = 0 AND v.account_id = ? ORDER BY u.error <> '', v.id LIMIT ?`, account, maxUnfinished)
	})
}

package offline

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// A merge refuses an edit as a whole, including its removal of a description. The removal therefore
// follows the edit in an entry of its own, which has no guard and so applies in every release.

// textSizes has the lengths of a video's texts. A change that shortens them is a withdrawal.
type textSizes struct{ description, support int }

func (s textSizes) total() int { return s.description + s.support }

// readTextSizes returns zeros if there is no such video.
func readTextSizes(q state.Querier, video string) (textSizes, error) {
	return state.One(context.Background(), q, "texts", nil, func(r state.Row) (s textSizes, err error) {
		err = r.Scan(&s.description, &s.support)
		return s, err
	}, `SELECT length(description), length(support) FROM video WHERE uuid = ?`, video)
}

// removedSince returns a change that only removes the texts that have become empty.
func (s textSizes) removedSince(old textSizes) (change catalog.VideoChange) {
	if s.description == 0 && old.description > 0 {
		change.Description = new("")
	}
	if s.support == 0 && old.support > 0 {
		change.Support = new("")
	}
	return change
}

// addTextRemoval adds an entry for the texts that a guarded edit has removed, if any. The caller must
// hold q.mu, and save the queue.
func (q *Queue) addTextRemoval(ctx context.Context, edit *addition, user int64) error {
	change := edit.texts.removedSince(edit.before.texts)
	if edit.Guard == nil || change == (catalog.VideoChange{}) {
		return nil
	}
	var recorder updateRecorder
	if _, err := catalog.New(&recorder, q).UpdateVideo(ctx, edit.Video, change); err != nil {
		return err
	}
	r, _ := ruleOf(recorder.command)
	r.Unguarded = true
	r.Label = "" // the user is told if the edit is dropped
	r.withdraws = effect.Always
	r.Find = nil
	removal, err := q.newAddition(ctx, recorder.command, r, user)
	if err != nil {
		return err
	}
	return q.extend(ctx, removal)
}

// updateRecorder is a state.Proposer that keeps the command of a video's update, without applying it.
type updateRecorder struct{ command state.Command }

func (r *updateRecorder) Propose(_ context.Context, c state.Command) (any, error) {
	r.command = c
	return catalog.Video{}, nil
}

package offline

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// A merge refuses an edit as a whole, including what it removes from a description. Two entries therefore
// follow an edit that shortens a text. The first has no guard, and empties the text. The second has the
// edit's guard, and writes the shorter text again. A conflict thus leaves no text, because the board's
// version may have words that the server has removed.

// videoTexts has a video's texts. A change that shortens one is a withdrawal.
type videoTexts struct{ description, support string }

func (t videoTexts) total() int { return len(t.description) + len(t.support) }

// readTexts returns empty texts if there is no such video.
func readTexts(q state.Querier, video string) (videoTexts, error) {
	return state.One(context.Background(), q, "texts", nil, func(r state.Row) (t videoTexts, err error) {
		err = r.Scan(&t.description, &t.support)
		return t, err
	}, `SELECT description, support FROM video WHERE uuid = ?`, video)
}

// splitShortening returns the values of those two entries, or nil for one that is not needed.
func splitShortening(old, text string) (removal, rest *string) {
	switch {
	case len(text) >= len(old):
		return nil, nil
	case text == "":
		return new(""), nil
	}
	return new(""), &text
}

// addTextRemoval adds the entries for the texts that a guarded edit has shortened, if any. The caller
// must hold q.mu, and save the queue.
func (q *Queue) addTextRemoval(ctx context.Context, edit *addition, user int64) error {
	if edit.Guard == nil {
		return nil
	}
	var removal, rest catalog.VideoChange
	removal.Description, rest.Description = splitShortening(edit.before.texts.description, edit.texts.description)
	removal.Support, rest.Support = splitShortening(edit.before.texts.support, edit.texts.support)

	add := func(change catalog.VideoChange, unguarded bool) error {
		if change == (catalog.VideoChange{}) {
			return nil
		}
		var recorder updateRecorder
		if _, err := catalog.New(&recorder, q).UpdateVideo(ctx, edit.Video, change); err != nil {
			return err
		}
		r, _ := ruleOf(recorder.command)
		r.Unguarded = unguarded
		r.Label = "" // the user is told if the edit is dropped
		r.withdraws = effect.Always
		r.Find = nil
		a, err := q.newAddition(ctx, recorder.command, r, user)
		if err != nil {
			return err
		}
		return q.extend(ctx, a)
	}
	if err := add(removal, true); err != nil {
		return err
	}
	return add(rest, false)
}

// updateRecorder is a state.Proposer that keeps the command of a video's update, without applying it.
type updateRecorder struct{ command state.Command }

func (r *updateRecorder) Propose(_ context.Context, c state.Command) (any, error) {
	r.command = c
	return catalog.Video{}, nil
}

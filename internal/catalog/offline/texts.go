package offline

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// A merge refuses an edit as a whole, including what it removes from a description. The removal
// therefore follows the edit in an entry of its own, which has no guard and so applies in every release.
// It must add no words, so a third entry, with a guard, puts back any that the edit has added.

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

// splitShortening returns the unchanged start and end of a text that has become shorter, and the whole
// text if it has more. Both are nil for any other change.
func splitShortening(old, text string) (kept, whole *string) {
	before, after := []rune(old), []rune(text)
	if len(after) >= len(before) {
		return nil, nil
	}
	start := 0
	for start < len(after) && after[start] == before[start] {
		start++
	}
	end, removed := len(after), len(before)-len(after)
	for end > start && after[end-1] == before[end-1+removed] {
		end--
	}
	if start == end {
		return &text, nil
	}
	return new(string(after[:start]) + string(after[end:])), &text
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

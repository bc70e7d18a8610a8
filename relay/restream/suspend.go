package restream

import (
	"context"
	"slices"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// Suspend turns off the targets that filter selects, and reports whether there were any.
func Suspend(ctx context.Context, settings *streamconfig.Store, stream media.LiveID, filter streamconfig.AuthorFilter) (bool, error) {
	return streamconfig.Update(ctx, settings, stream, SettingName, func(s *Setting, _ bool) (changed bool) {
		for i := range s.Targets {
			t := &s.Targets[i]
			if t.Suspend(filter, t.Admin) {
				t.Paused = true // older nodes ignore the suspension, but obey Paused
				changed = true
			}
		}
		return changed
	})
}

// attribute records the user as the author of each target that is new, or whose URL or key has
// changed. It does the same for a suspended target that the user has unpaused. The new Authorship
// also ends the target's suspension.
func (s *Setting) attribute(old *Setting, user int64) {
	for i, t := range s.Targets {
		isUnchanged := slices.ContainsFunc(old.Targets, func(o Target) bool {
			return o.ID == t.ID && o.URL == t.URL && o.Key == t.Key
		})
		isResumed := t.Suspended && !t.Paused
		if !isUnchanged || isResumed {
			s.Targets[i].Authorship = streamconfig.Authorship{AddedBy: user}
		}
	}
}

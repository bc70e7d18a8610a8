package aircheck

import (
	"context"
	"slices"
)

// Dropouts returns the dropouts in a period, in order. In a dropout, a presenter was disconnected
// during a show, and fallback music played instead. That music has a recording of its own. If this
// node cannot read it, the whole show is returned as one dropout.
func (a *Archive) Dropouts(ctx context.Context, stream int64, p Period) ([]Period, error) {
	sessions, err := a.sessions(ctx, stream, p)
	if err != nil {
		return nil, err
	}
	var all []Period
	for _, s := range sessions {
		if slices.ContainsFunc(s.sources, a.hasDropouts) {
			all = append(all, a.dropoutsOf(s, p)...)
		}
	}
	return all, nil
}

// hasDropouts reports whether a source is a recording of fallback music. An optional source may
// never have been recorded, so it counts only if this node has files for it.
func (a *Archive) hasDropouts(src source) bool {
	return src.isDropout && (!src.isOptional || a.opts.Files.Size(src.recording) > 0)
}

// dropoutsOf returns the times of a session's dropouts in a period, or the whole session if they
// cannot be read.
func (a *Archive) dropoutsOf(s session, p Period) (all []Period) {
	selected := &selection{period: p}
	// The show's own recording is opened too, because it helps to place the music.
	if a.addSession(selected, s) != nil {
		return []Period{s.Period}
	}
	for _, c := range selected.clips {
		if c.source.isDropout {
			all = append(all, Period{Start: c.start, End: c.end()})
		}
	}
	if len(all) == 0 && !selected.isComplete() {
		return []Period{s.Period}
	}
	return all
}

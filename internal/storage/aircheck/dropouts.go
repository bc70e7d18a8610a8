package aircheck

import (
	"context"
	"slices"
)

// Dropouts returns the times in a period at which the archive has the music that filled a presenter's dropout, in
// order. If this node cannot read a show's music, the result has that whole show.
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

// hasDropouts reports whether a source is a recording of dropouts that exists.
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

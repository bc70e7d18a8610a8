package register

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/sys/clock"
)

// ReplayName returns the name of a session's talk or show, or else its stream's name with a date or a
// number. It returns "" for the catalog's default, also after an error: any name is better than no replay.
func (r *Register) ReplayName(ctx context.Context, session string) string {
	if talk, _ := r.talk(ctx, session); talk != nil && talk.Title != "" {
		return talk.Title
	}
	if r.Shows != nil {
		if name := r.Shows.ReplayName(ctx, session); name != "" {
			return name
		}
	}
	return r.generatedName(ctx, session)
}

// generatedName returns the name of a permanent stream followed by the session's start in local time.
// If the clock may be wrong, the session's number takes the place of the time. The result is "" for a
// one-time stream, without a time zone, and after an error.
//
// The catalog's default name cannot depend on this node's clock or time zone data: it is computed in
// a Raft command, which must give the same result on every node.
func (r *Register) generatedName(ctx context.Context, session string) string {
	if r.Zone == nil {
		return ""
	}
	s, err := r.catalog.Session(ctx, session)
	if err != nil {
		return ""
	}
	stream, err := r.catalog.Video(ctx, s.Video)
	if err != nil {
		return ""
	}
	if stream.Live == nil || !stream.Live.Permanent {
		return ""
	}
	if !r.IsClockConfirmed() || !clock.Plausible(s.Start) {
		name, _ := r.catalog.NumberedTitle(ctx, &stream, session) // "" after an error
		return name
	}
	zone, err := r.Zone(ctx, stream.LiveID())
	if err != nil {
		return ""
	}
	if zone == nil {
		return ""
	}
	return catalog.NameWithSuffix(stream.Name, s.Start.In(zone).Format(" - 2006-01-02 15:04"))
}

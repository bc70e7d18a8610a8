package register

import (
	"context"

	"shoal/internal/catalog"
)

// ReplayName returns the name of a session's talk or show, or else its stream's name with the local
// time. It returns "" for the catalog's default, also after an error: any name is better than no replay.
func (r *Register) ReplayName(ctx context.Context, session string) string {
	if talk, _ := r.talk(ctx, session); talk != nil && talk.Title != "" {
		return talk.Title
	}
	if r.Shows != nil {
		if name := r.Shows.ReplayName(ctx, session); name != "" {
			return name
		}
	}
	return r.localName(ctx, session)
}

// localName returns the name of a permanent stream followed by the session's start in local time,
// or "". The catalog's default name cannot use local time: it is computed in a Raft command, which
// must give the same result on nodes with different time zone databases.
func (r *Register) localName(ctx context.Context, session string) string {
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
	zone, err := r.Zone(ctx, stream.LiveID())
	if err != nil {
		return ""
	}
	if zone == nil {
		return ""
	}
	return catalog.NameWithSuffix(stream.Name, s.Start.In(zone).Format(" - 2006-01-02 15:04"))
}

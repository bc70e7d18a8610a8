package station

import (
	"context"
	"maps"
	"slices"

	"shoal/ingest/fallback"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// ScheduleGrants declares the stations' schedules.
var ScheduleGrants = &grants.Kind{
	Name:         "station schedule",
	ActsByItself: true,
	List: grants.InStreams(stations.ScheduleSetting, func(s grants.Stored[stations.Schedule]) []grants.Grant {
		const noItem, noVersion = "", "" // a stream has one schedule, which stays the same grant when edited
		g := s.Grant(noItem, noVersion)
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	}),
	Revoke: grants.DeleteStreamSetting(stations.ScheduleSetting),

	CrewLeft:  fallback.PlaysOwnVideos,
	AdminLeft: fallback.PlaysOwnVideos,
	Theft:     fallback.PlaysOwnVideos,
	Restore:   grants.Revoke,
}

// awaitsReview reports whether a stream's schedule was restored and is not confirmed yet. It may have
// slots that were removed after the backup, so listeners must not see their names.
func awaitsReview(ctx context.Context, review *grants.Review, id media.LiveID) bool {
	const anyItem = ""
	return review.Waiting(ctx).Has(ScheduleGrants.Name, string(id), anyItem)
}

// URLGrants declares the URLs that the slots of a schedule relay.
var URLGrants = &grants.Kind{
	Name:         "schedule URL",
	ActsByItself: true,
	List:         grants.InStreams(stations.ScheduleSetting, listURLs),
	Revoke:       suspendURL,
	Suspend: func(ctx context.Context, r grants.Revocation) error {
		_, err := SuspendURLs(ctx, r.Settings, r.Grant.Stream, r.HasSameAuthor)
		return err
	},

	CrewLeft:  grants.SuspendOwn,
	AdminLeft: grants.SuspendOwn,
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,

	AdviceIfKept: grants.CameraPasswords,
}

func listURLs(s grants.Stored[stations.Schedule]) (all []grants.Grant) {
	for _, url := range slices.Sorted(maps.Keys(s.Value.Origins)) {
		origin := s.Value.Origins[url]
		g := s.Grant(url, "")
		g.Label = grants.Host(origin.URL)
		g.Author, g.ByAdmin = origin.AddedBy, origin.Admin
		g.Off, g.Suspended = origin.Suspended, origin.Suspended
		all = append(all, g)
	}
	return all
}

// suspendURL keeps the URL's slots, which then play their playlists.
func suspendURL(ctx context.Context, r grants.Revocation) error {
	_, err := streamconfig.Update(ctx, r.Settings, r.Grant.Stream, stations.ScheduleSetting, func(s *stations.Schedule, _ bool) bool {
		origin, ok := s.Origins[r.Grant.Item]
		if ok {
			origin.Suspended = true
			s.Origins[r.Grant.Item] = origin
		}
		return ok
	})
	return err
}

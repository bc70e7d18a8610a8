package station

import (
	"context"
	"slices"

	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// SuspendURLs stops relaying the URLs that filter selects in a schedule, and reports
// whether there were any.
func SuspendURLs(ctx context.Context, settings *streamconfig.Store, stream media.LiveID, filter streamconfig.AuthorFilter) (bool, error) {
	return streamconfig.Update(ctx, settings, stream, stations.ScheduleSetting, func(s *stations.Schedule, _ bool) (changed bool) {
		for url, origin := range s.Origins {
			if origin.Suspend(filter, origin.Admin) {
				s.Origins[url] = origin
				changed = true
			}
		}
		return changed
	})
}

func isRelayed(s *stations.Schedule, slot *stations.Slot) bool {
	return slot.URL != "" && !s.Origins[slot.URL].Suspended
}

func suspendedURLs(s *stations.Schedule) (urls []string) {
	for url, origin := range s.Origins {
		if origin.Suspended {
			urls = append(urls, url)
		}
	}
	slices.Sort(urls)
	return urls
}

// resumeURL resumes a suspended URL, and makes the user its author. Replacing the Authorship also
// clears its Suspended field.
func resumeURL(s *stations.Schedule, url string, user int64) {
	if origin := s.Origins[url]; origin.Suspended {
		origin.Authorship = streamconfig.Authorship{AddedBy: user}
		s.Origins[url] = origin
	}
}

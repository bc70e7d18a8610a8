package stations

import (
	"context"

	"shoal/internal/media"
)

// ArchiveSetting is the name of the stream setting that stores an Archive.
const ArchiveSetting = "archive"

// Archive says how long a station keeps its output. Without it, music is kept until space runs out.
type Archive struct {
	Days int `json:"days" narrow:"none" rule:"required,min=1,max=3650" doc:"Music that is older is deleted. Episodes stay. An alert says if this many days do not fit."`
}

// ArchiveDays returns the days that each station with an Archive keeps.
func (s *Store) ArchiveDays(ctx context.Context) (map[media.LiveID]int, error) {
	snap, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	days := map[media.LiveID]int{}
	for id, stream := range snap.streams {
		if stream.Station != nil && stream.Archive != nil {
			days[id] = stream.Archive.Days
		}
	}
	return days, nil
}

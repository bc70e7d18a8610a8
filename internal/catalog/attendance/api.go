package attendance

import (
	"errors"
	"maps"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
)

// maxAudiencePoints limits the number of data points in a reply. For a longer broadcast, each point
// covers several minutes.
const maxAudiencePoints = 720

// Routes describes GET /api/v1/shoal/videos/{id}/audience.
type Routes struct{ Recorder *Recorder }

type audienceReply struct {
	Start    *time.Time `json:"start" doc:"When the first interval starts. Null if no viewer was counted."`
	Interval int64      `json:"interval" doc:"In seconds."`
	Viewers  []int      `json:"viewers" doc:"The highest number of simultaneous viewers in each interval."`
	Peak     int        `json:"peak"`
	PeakAt   *time.Time `json:"peakAt" doc:"The first minute with that many viewers."`
}

// Operations implements api.Routes.
func (h Routes) Operations() []api.Operation {
	return []api.Operation{api.Handle(api.Operation{
		ID: "getAudience", Method: "GET", Path: "/videos/{id}/audience", Subject: api.VideoSubject, Access: api.Owner,
		Summary: "Get the audience of a replay's broadcast, or of a stream's latest one.",
	}, h.get)}
}

// get returns a broadcast's viewer counts, grouped into at most maxAudiencePoints intervals.
func (h Routes) get(c *api.Call, _, _ *api.None) (audienceReply, error) {
	reply := audienceReply{Interval: 60, Viewers: []int{}}
	s, err := c.Server.Catalog.SessionOf(c.Context(), c.Video.UUID)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return reply, err
	}
	if s.UUID == "" && len(c.Video.Recordings) > 0 { // the replay's stream and sessions were deleted
		s.UUID = c.Video.Recordings[0].Session
	}
	counts, err := h.Recorder.Counts(c.Context(), s.UUID)
	if err != nil || len(counts) == 0 {
		return reply, err
	}
	// The range covers the whole broadcast, including the minutes without viewers.
	minutes := slices.Sorted(maps.Keys(counts))
	first, last := minutes[0], minutes[len(minutes)-1]
	if !s.Start.IsZero() {
		first = min(first, s.Start.Unix()/60)
	}
	last = max(last, s.End.Unix()/60)
	step := (last-first)/maxAudiencePoints + 1
	reply.Start, reply.Interval = api.OptionalTime(time.Unix(first*60, 0).UTC()), step*60
	reply.Viewers = make([]int, (last-first)/step+1)
	for _, minute := range minutes {
		i, n := (minute-first)/step, counts[minute]
		if reply.Viewers[i] = max(reply.Viewers[i], n); n > reply.Peak {
			reply.Peak, reply.PeakAt = n, api.OptionalTime(time.Unix(minute*60, 0).UTC())
		}
	}
	return reply, nil
}

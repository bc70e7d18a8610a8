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
func (routes Routes) Operations() []api.Operation {
	return []api.Operation{api.Handle(api.Operation{
		ID: "getAudience", Method: "GET", Path: "/videos/{id}/audience", Subject: api.VideoSubject, Access: api.Owner,
		Summary: "Get the audience of a replay's broadcast, or of a stream's latest one.",
	}, routes.get)}
}

// get returns a broadcast's viewer counts, grouped into at most maxAudiencePoints intervals.
func (routes Routes) get(c *api.Call, _, _ *api.None) (audienceReply, error) {
	reply := audienceReply{Interval: 60, Viewers: []int{}}
	session, err := c.Server.Catalog.SessionOf(c.Context(), c.Video.UUID)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return reply, err
	}
	if session.UUID == "" && len(c.Video.Recordings) > 0 {
		// The replay's stream and sessions were deleted. The counts are still stored under the
		// session's UUID, which the recording has too.
		session.UUID = c.Video.Recordings[0].Session
	}
	counts, err := routes.Recorder.Counts(c.Context(), session.UUID)
	if err != nil {
		return reply, err
	}
	if len(counts) == 0 {
		return reply, nil
	}
	// The range covers the whole broadcast, including the minutes without viewers.
	minutes := slices.Sorted(maps.Keys(counts))
	firstMinute, lastMinute := minutes[0], minutes[len(minutes)-1]
	if !session.Start.IsZero() {
		firstMinute = min(firstMinute, session.Start.Unix()/60)
	}
	// A running broadcast has a zero End, which leaves lastMinute unchanged.
	lastMinute = max(lastMinute, session.End.Unix()/60)
	stepMinutes := (lastMinute-firstMinute)/maxAudiencePoints + 1
	reply.Start, reply.Interval = api.OptionalTime(time.Unix(firstMinute*60, 0).UTC()), stepMinutes*60
	reply.Viewers = make([]int, (lastMinute-firstMinute)/stepMinutes+1)
	for _, minute := range minutes {
		i, n := (minute-firstMinute)/stepMinutes, counts[minute]
		reply.Viewers[i] = max(reply.Viewers[i], n)
		if n > reply.Peak {
			reply.Peak, reply.PeakAt = n, api.OptionalTime(time.Unix(minute*60, 0).UTC())
		}
	}
	return reply, nil
}

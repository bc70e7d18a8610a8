package admission

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

const (
	// refusalMemory is how long a refused viewer counts as waiting. The viewer's page tries again
	// sooner than that, so a viewer who still waits is refused again in time.
	refusalMemory = 20 * time.Second
	// bitRateTolerance allows for encoders that overshoot their setting a little, and for the container.
	bitRateTolerance = 1.1
)

// Both problems are only warnings, because the viewers who are already watching are not affected.
var (
	// viewersRefused means that a limit on the audience is full and is turning viewers away.
	viewersRefused = viewersWarning("viewers_refused", health.Release070)
	// hallBitRate means that a stream exceeds the bit rate per phone for which the capacity of
	// the hall (the venue's local network) was measured.
	hallBitRate = viewersWarning("hall_bit_rate", health.NeverEmailed)
)

// viewersWarning declares a warning. emailedSince is the first release that sends it by email.
func viewersWarning(code string, emailedSince health.Release) *health.Reason {
	return &health.Reason{
		Code:    code,
		Warning: true,
		// The problem is reported only after it has lasted this long.
		Grace:        6 * time.Second,
		Dismissible:  true,
		Page:         health.StudioPage,
		EmailedSince: emailedSince,
	}
}

// Viewers checks that a node admits the people who want to watch its broadcasts.
type Viewers struct {
	Limiter *capacity.Limiter
	Lives   *broadcast.Lives
}

// Check has a result for each broadcast whose media this node receives, and for any other broadcast
// that has a problem with this node's limits.
func (v Viewers) Check() health.Check {
	return health.Check{
		Name:    "viewers",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{viewersRefused, hallBitRate},
		Observe: v.observe,
	}
}

func (v Viewers) observe(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, s := range v.Lives.Running() {
		if s.RehearsalOf != "" {
			continue // a rehearsal is private, and has no audience
		}
		r := v.resultOf(string(s.ID), int64(s.Info.Rates[media.Main].Average))
		receivesMedia := !s.Info.Updated.IsZero() // Updated is when the last chunk arrived here
		if r.State == health.Bad || receivesMedia {
			results = append(results, r)
		}
	}
	return results, nil
}

// resultOf judges the node's limits for a stream of the given bit rate, which is 0 if it is unknown.
func (v Viewers) resultOf(stream string, bitRate int64) health.Result {
	result := health.Kept(stream) // good, unless a limit below has a problem
	values := map[string]float64{}
	for _, limit := range v.Limiter.Limits(bitRate) {
		if !limit.IsActive() {
			continue
		}
		hasRoom := limit.PlacesLeft != nil && *limit.PlacesLeft > 0
		// Report the fewest places that any limit has left. PlacesLeft is nil if it is unknown.
		if limit.PlacesLeft != nil {
			places := float64(*limit.PlacesLeft)
			fewest, hasFewest := values["placesLeft"]
			if !hasFewest || places < fewest {
				values["placesLeft"] = places
			}
		}
		exceedsHallRate := limit.Kind == capacity.HallLimit && float64(bitRate) > bitRateTolerance*float64(limit.BitRate)
		// A stream has only one result. Refused viewers replace any problem found so far, whereas
		// a high bit rate is reported only if there is no other problem.
		switch {
		case !hasRoom && v.Limiter.HasRefused(limit.Kind, refusalMemory):
			result = viewersRefused.Broken(stream, fmt.Sprintf("The %s limit has no room.", limit.Kind))
			result.Count = limit.Refused
			values["refused"] = float64(limit.Refused)
		case result.State == health.Good && exceedsHallRate:
			result = hallBitRate.Broken(stream, fmt.Sprintf("The stream has %d kbit/s instead of %d.", bitRate/1000, limit.BitRate/1000))
		}
	}
	result.Values = values
	return result
}

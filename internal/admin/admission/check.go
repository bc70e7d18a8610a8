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
	// refusalMemory is how long a refused guest is taken to be waiting. A page asks again sooner.
	refusalMemory = 20 * time.Second
	// bitRateTolerance allows for encoders that overshoot their setting a little, and for the container.
	bitRateTolerance = 1.1
)

// Both are warnings, because those who are watching are not affected.
var (
	viewersRefused = viewersWarning("viewers_refused", health.Release070)
	// hallBitRate means that a stream exceeds the bit rate for which the hall was checked.
	hallBitRate = viewersWarning("hall_bit_rate", health.NeverEmailed)
)

func viewersWarning(code string, emailedSince health.Release) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      true,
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
			continue
		}
		r := v.resultOf(string(s.ID), int64(s.Info.Rates[media.Main].Average))
		if r.State == health.Bad || !s.Info.Updated.IsZero() {
			results = append(results, r)
		}
	}
	return results, nil
}

// resultOf judges the node's limits for a stream of the given bit rate, which is 0 if it is unknown.
func (v Viewers) resultOf(stream string, bitRate int64) health.Result {
	result := health.Kept(stream)
	values := map[string]float64{}
	for _, limit := range v.Limiter.Limits(bitRate) {
		if !limit.IsActive() {
			continue
		}
		hasRoom := limit.PlacesLeft != nil && *limit.PlacesLeft > 0
		// placesLeft reports the tightest limit.
		if fewest, isKnown := values["placesLeft"]; limit.PlacesLeft != nil && (!isKnown || float64(*limit.PlacesLeft) < fewest) {
			values["placesLeft"] = float64(*limit.PlacesLeft)
		}
		switch {
		case !hasRoom && v.Limiter.HasRefused(limit.Kind, refusalMemory):
			result = viewersRefused.Broken(stream, fmt.Sprintf("The %s limit has no room.", limit.Kind))
			result.Count, values["refused"] = limit.Refused, float64(limit.Refused)
		case result.State == health.Good && limit.Kind == capacity.HallLimit && float64(bitRate) > bitRateTolerance*float64(limit.BitRate):
			result = hallBitRate.Broken(stream, fmt.Sprintf("The stream has %d kbit/s instead of %d.", bitRate/1000, limit.BitRate/1000))
		}
	}
	result.Values = values
	return result
}

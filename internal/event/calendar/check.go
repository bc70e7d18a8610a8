package calendar

import (
	"context"
	"errors"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// The email delays give a board time to reach its camera and a time server after it has booted.
var (
	sourceMissing = &health.Reason{
		Code:         "source_missing",
		Audience:     health.Owners,
		Page:         health.StudioPage,
		EmailedSince: health.Release050,
		EmailDelay:   time.Minute,
	}
	// ClockUnconfirmed is the reason of a stream that cannot start, because the time may be wrong.
	ClockUnconfirmed = &health.Reason{
		Code:         "clock_unconfirmed",
		Audience:     health.Owners,
		EmailedSince: health.Release050,
		EmailDelay:   5 * time.Minute,
	}
)

// Recorder is the node on which a check runs.
type Recorder interface {
	// IsOnlyNode reports whether no other node can receive a stream.
	IsOnlyNode() bool
	// DiskErr returns an error while the recordings disk is full, missing or has failed.
	DiskErr() error
}

// Check reports whether each scheduled stream will start, and be recorded.
func (s *Service) Check(recorder Recorder) health.Check {
	c := &checker{Service: s, recorder: recorder}
	return health.Check{
		Name:    "schedule",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{sourceMissing, ClockUnconfirmed, startDisabled, startOverLimit, startUnrecorded},
		Observe: c.observe,
	}
}

type checker struct {
	*Service
	recorder Recorder
	facts    facts
}

func (c *checker) observe(ctx context.Context) ([]health.Result, error) {
	streams := c.scheduledStreams()
	if len(streams) == 0 {
		return nil, nil
	}
	if err := c.facts.refresh(ctx, c.opts.Catalog.Catalog); err != nil {
		return nil, err
	}
	var results []health.Result
	active := map[media.LiveID]*view{}
	for _, id := range streams {
		v, err := c.loadActive(ctx, id)
		if err != nil {
			results = append(results, unreadable(id, err))
		} else if v != nil {
			active[id] = v
		}
	}
	for _, id := range streams {
		if active[id] != nil {
			results = append(results, c.resultsOf(ctx, id, active)...)
		}
	}
	return results, nil
}

// loadActive is like load, but returns nil for a stream that is deleted, or is a one-time stream that is over.
func (c *checker) loadActive(ctx context.Context, id media.LiveID) (*view, error) {
	// The zero time leaves out the prediction of the quota, which is not needed here.
	stream, err := c.facts.stream(ctx, c.opts.Catalog.Catalog, id, time.Time{})
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if stream.State == catalog.LiveEnded {
		return nil, nil
	}
	return c.load(ctx, id)
}

// resultsOf checks one stream: its clock, whether its next start will be admitted, and shortly
// before that start, whether its source is connected. The active map holds the calendars of all
// streams that can still start. A result of Kept means that all is well, and NotDue that there is
// nothing to check yet.
func (c *checker) resultsOf(ctx context.Context, id media.LiveID, active map[media.LiveID]*view) []health.Result {
	v, subject := active[id], string(id)
	switch {
	case !v.confirmed:
		return []health.Result{ClockUnconfirmed.Broken(subject, "")}
	case len(v.waiting) > 0: // times from a restored backup wait for an administrator; grants.Review reports that
		return nil
	case c.isOpen(id): // an open broadcast has its own checks
		return []health.Result{health.Kept(subject)}
	case !v.isDueWithin(noticeTime):
		return []health.Result{health.NotDue(subject)}
	}
	startResult, err := c.nextStart(ctx, id, active)
	if err != nil {
		startResult = unreadable(id, err)
	}
	// A source that connects before the start feeds the stream's rehearsal.
	if !v.isDueWithin(sourceLeadTime) || c.isRehearsing(id) {
		return []health.Result{startResult}
	}
	// The start is near, and no source is connected.
	results := []health.Result{sourceMissing.Broken(subject, "")}
	if startResult.State == health.Bad { // it may be why the source is refused
		results = append(results, startResult)
	}
	return results
}

// unreadable returns the result for a stream that could not be checked because of err.
func unreadable(id media.LiveID, err error) health.Result {
	r := health.Pending(string(id))
	r.Detail = err.Error()
	return r
}

package heartbeat

import (
	"context"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

const (
	// maxRefusals is how many heartbeats in a row the external monitor must refuse before that is a
	// problem. The monitor has a grace time, so it tolerates one missing heartbeat.
	maxRefusals = 2
	// maxAge is how long an attempt counts as an observation.
	maxAge = 3 * interval
)

// heartbeatFailed is only a warning. As a failure it would stop the heartbeats, and only a
// successful heartbeat can clear it.
var heartbeatFailed = &health.Reason{Code: "heartbeat_failed", Warning: true, Page: "/admin/automation#heartbeat"}

// Check reports whether the monitor accepts this node's heartbeats.
func (s *Sender) Check() health.Check {
	return health.Check{Name: "heartbeat", Reasons: []*health.Reason{heartbeatFailed}, Observe: s.observe}
}

func (s *Sender) observe(ctx context.Context) ([]health.Result, error) {
	setting, err := s.Setting(ctx)
	if err != nil {
		return nil, err
	}
	if setting == nil || s.waitsForReview(ctx) {
		return nil, nil
	}
	var r health.Result
	switch last := s.last.Load(); {
	case last == nil || last.setting != *setting || time.Since(last.at) > maxAge:
		r = outage.Waiting("", "No heartbeat has been sent lately.")
	// The heartbeat was deliberately not sent because of another problem, and the last request that
	// was sent has not failed.
	case last.status.State == "withheld" && last.failures.Err == nil:
		r = health.NotDue("")
	default:
		r = last.failures.Result("", heartbeatFailed, maxRefusals)
	}
	return []health.Result{r}, nil
}

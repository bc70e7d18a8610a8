package alerts

import (
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/event/calendar"
)

type confirmClockRequest struct {
	Time time.Time `json:"time" rule:"required" doc:"The correct time."`
}

func (m *Monitor) confirmClocks(c *api.Call, _ *api.None, in *confirmClockRequest) (api.None, error) {
	if in.Time.IsZero() {
		return api.None{}, api.Invalid("time", "must be the current time")
	}
	result := m.collect(c.Context(), query{ConfirmClock: in.Time})
	if result.ClockDiffers {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "clock_differs",
			"A server's clock shows a different time. Set that clock, then confirm again.")
	}
	return api.None{}, nil
}

// confirmClock reports whether this node's clock is now confirmed, and if so stops listing it.
func (m *Monitor) confirmClock(checked time.Time) bool {
	if !m.opts.ConfirmClock(checked) {
		return false
	}
	m.opts.Checks.Clear(calendar.ClockUnconfirmed)
	return true
}

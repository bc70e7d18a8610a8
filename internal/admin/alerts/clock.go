package alerts

import (
	"net/http"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/event/calendar"
)

// ClockCheck is the Problem.Check of the doctor's finding that no time server has set the clock.
const ClockCheck = "clock"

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
	if !m.opts.Clock.ConfirmAt(checked) {
		return false
	}
	m.opts.Checks.Clear(calendar.ClockUnconfirmed)
	return true
}

// withoutClockFinding leaves out the doctor's finding about this node's clock while that clock is
// confirmed. The doctor knows only about time servers, and its findings may be minutes old.
func (m *Monitor) withoutClockFinding(problems []Problem) []Problem {
	i := slices.IndexFunc(problems, func(p Problem) bool { return p.Kind == DoctorCheck && p.Check == ClockCheck })
	if i < 0 || m.opts.Clock == nil {
		return problems
	}
	if _, confirmed := m.opts.Clock.Read(); !confirmed {
		return problems
	}
	return slices.Concat(problems[:i], problems[i+1:])
}

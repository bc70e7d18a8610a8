package alerts

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

// EmailCheck is the name of the check that alerts can be sent.
const EmailCheck = "email"

var emailFailed = &health.Reason{Code: "email_failed", Page: "/admin/automation#email"}

// emailFailure describes an email that did not reach all of its recipients.
type emailFailure struct {
	err       error
	isPartial bool // some recipients have received it
	setting   *Setting
	at        time.Time
}

// Check reports that this node's last alert could not be sent.
func (m *Monitor) Check() health.Check {
	return health.Check{Name: EmailCheck, Reasons: []*health.Reason{emailFailed}, Observe: m.observeEmail}
}

func (m *Monitor) observeEmail(context.Context) ([]health.Result, error) {
	failure := m.failure.Load()
	if failure == nil {
		return nil, nil
	}
	results := emailFailed.IfError(failure.err)
	results[0].Warning = failure.isPartial
	return results, nil
}

// clearFailure forgets a failed email if the setting has changed since the failure, or if the
// failure is a day old. It reports whether it cleared a failure.
func (m *Monitor) clearFailure(current *Setting) bool {
	failure := m.failure.Load()
	if failure == nil || failure.setting == current && time.Since(failure.at) < reminderInterval {
		return false
	}
	if !m.failure.CompareAndSwap(failure, nil) {
		return false
	}
	m.opts.Checks.Clear(emailFailed)
	return true
}

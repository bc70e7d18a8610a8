package alerts

import (
	"context"
	"reflect"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

// EmailCheck is the name of the check that alerts can be sent.
const EmailCheck = "email"

var emailFailed = &health.Reason{Code: "email_failed", Page: "/admin/automation#email"}

// emailFailure describes an email that did not reach all of its recipients.
type emailFailure struct {
	err       error
	isWarning bool // it was a test, or some recipients have received it
	setting   *Setting
	at        time.Time
}

// Check reports whether the mail server has accepted this node's last email.
func (m *Monitor) Check() health.Check {
	return health.Check{Name: EmailCheck, Reasons: []*health.Reason{emailFailed}, Observe: m.observeEmail}
}

func (m *Monitor) observeEmail(ctx context.Context) ([]health.Result, error) {
	// Report a failure before reading the setting, which may be unreadable. Other nodes must see
	// the failure, so that one of them takes over the sending.
	if failure := m.failure.Load(); failure != nil {
		r := emailFailed.Broken("", failure.err.Error())
		r.Warning = failure.isWarning
		return []health.Result{r}, nil
	}
	setting, err := m.opts.Setting(ctx)
	if err != nil {
		return nil, err
	}
	if setting == nil {
		return nil, nil
	}
	isProven := m.working.Load() == setting // the last email used this setting, and was accepted
	if !isProven {
		return []health.Result{outage.Waiting("", "This server has not sent an email with these settings lately.")}, nil
	}
	return []health.Result{health.Kept("")}, nil
}

// recordTest makes a test email count as an observation, if it has used the saved setting.
func (m *Monitor) recordTest(tested, saved *Setting, err error) {
	if !reflect.DeepEqual(tested, saved) {
		return
	}
	if err != nil {
		m.working.Store(nil)
		// A failed test is only a warning, so it must not replace a failure that is already stored.
		m.failure.CompareAndSwap(nil, &emailFailure{err: err, isWarning: true, setting: saved, at: time.Now()})
		return
	}
	m.working.Store(saved)
	// clearFailure treats nil as a changed setting, so it clears the failure whatever its age.
	m.clearFailure(nil)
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

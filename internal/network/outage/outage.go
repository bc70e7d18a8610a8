// Package outage tells a missing Internet connection from a server that refuses. A venue's board or a
// LAN is often offline, so checks stay quiet about work that only waits for the line.
package outage

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"shoal/internal/sys/health"
)

// Patience is how long work may wait quietly. After that, the cause is more likely a wrong address.
const Patience = 3 * 24 * time.Hour

// Explains reports whether a request can fail with err just because the Internet is unreachable.
func Explains(err error) bool {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return true // an offline router may also deny that the name exists
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return true // a captive portal, or a clock that no time server has set
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return true
	}
	return errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTUNREACH)
}

// Waiting returns the health result for work that only waits for the Internet. It raises no alarm.
func Waiting(subject, detail string) health.Result {
	return health.Result{State: health.Unknown, Subject: subject, Detail: detail, Quiet: true}
}

// Streak describes consecutive failed requests. The zero value means that the last one succeeded.
type Streak struct {
	Err      error // the latest failure
	since    time.Time
	refusals int // the latest failures in a row that no outage explains
}

// After returns the streak that follows a request with the given outcome.
func (s Streak) After(err error) Streak {
	if err == nil {
		return Streak{}
	}
	if s.Err == nil {
		s.since = time.Now()
	}
	s.Err = err
	if Explains(err) {
		s.refusals = 0
	} else {
		s.refusals++
	}
	return s
}

// IsProblem reports whether the server has refused maxRefusals times in a row, or requests have failed
// for longer than Patience.
func (s Streak) IsProblem(maxRefusals int) bool {
	return s.refusals >= maxRefusals || s.IsOverdue()
}

// IsOverdue reports whether requests have failed for longer than Patience.
func (s Streak) IsOverdue() bool { return s.Err != nil && time.Since(s.since) > Patience }

// Result returns the health result for work that depends on the requests. Call it only after the
// first request, because the zero Streak counts as a success.
func (s Streak) Result(subject string, reason *health.Reason, maxRefusals int) health.Result {
	switch {
	case s.Err == nil:
		return health.Kept(subject)
	case s.IsProblem(maxRefusals):
		return reason.Broken(subject, s.Err.Error())
	}
	return Waiting(subject, s.Err.Error())
}

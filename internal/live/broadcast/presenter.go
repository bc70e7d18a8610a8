package broadcast

import "time"

const (
	// icecastProtocol is the Request.Protocol of radio software.
	icecastProtocol = "icecast"
	// fallbackStartTimeout is how long the fallback may take to follow a presenter.
	fallbackStartTimeout = 5 * time.Second
)

// Departure describes the end of a presenter's connection.
type Departure struct {
	Name   string
	At     time.Time
	Reason DisconnectReason
	// HasStopped is set if the presenter pressed Stop.
	HasStopped bool
}

// presenterHasStopped reports whether a session ends because its presenter pressed Stop. Icecast has no
// message for that: the software just closes a connection that was still working.
func (s *Session) presenterHasStopped(reason DisconnectReason) bool {
	switch {
	case s.presenter == "":
		return false
	case s.request.Protocol == icecastProtocol:
		return reason == Lost && !s.stalled()
	}
	return reason == CleanStop
}

// isHandingOver reports whether a presenter has just pressed Stop and the fallback is about to
// follow. The caller must hold a.mu.
func (a *actor) isHandingOver() bool {
	return a.state == Interrupted && !a.sourceLost && a.lastPresenter.HasStopped && time.Since(a.lastPresenter.At) < fallbackStartTimeout
}

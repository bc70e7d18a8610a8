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

// presenterHasStopped reports whether a session ends because its presenter pressed Stop.
func (s *Session) presenterHasStopped(reason DisconnectReason) bool {
	return s.presenter != "" && s.isDeliberateStop(reason)
}

// isDeliberateStop reports whether a session ends because someone has stopped its encoder. Icecast has
// no message for that: the software just closes a connection that was still working.
func (s *Session) isDeliberateStop(reason DisconnectReason) bool {
	if s.request.Protocol == icecastProtocol {
		return reason == Lost && !s.stalled()
	}
	return reason == CleanStop
}

// isHandingOver reports whether the stream is only between two sources: a new one is replacing the
// old one, or a presenter has just pressed Stop and the fallback is about to follow. The caller must
// hold a.mu.
func (a *actor) isHandingOver() bool {
	hasPresenterStopped := !a.sourceLost && a.lastPresenter.HasStopped && time.Since(a.lastPresenter.At) < fallbackStartTimeout
	return a.state == Interrupted && (a.isReplacing || hasPresenterStopped)
}

// beginReplacing notes that a new source is starting, until the returned function is called. If another
// source is running, the stream is Interrupted between its eviction and the new source's claim.
func (a *actor) beginReplacing() (done func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isReplacing = a.state == Running
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.isReplacing = false
	}
}

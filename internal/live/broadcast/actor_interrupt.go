package broadcast

import (
	"errors"
	"time"
)

// This file handles a broadcast that is open, but has no encoder: the encoder has left, was rejected,
// or was connected to the previous process. Such a broadcast is Interrupted until an encoder connects
// or a timer ends it. The register is the cluster's record of broadcasts.

// sessionEnded is called once when a session ends, after its last chunk.
func (a *actor) sessionEnded(s *Session, departure DisconnectReason) {
	a.lives.sessionEnds.WithLabelValues(departure.String()).Inc()
	hasFallback := s.FallbackFollows()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.session != s {
		return // another encoder has taken over
	}
	now := time.Now()
	a.session = nil
	a.decidedEpoch = s.epoch // this node has decided which of that epoch's segments are unrecorded
	a.delivered.extend(s.delivered)
	pressedStop := s.presenterHasStopped(departure)
	// An Icecast presenter's Stop looks like a lost connection. It is no loss if the fallback follows.
	handsOver := pressedStop && hasFallback
	a.sourceLost, a.departure = departure == Lost && !handsOver, departure
	a.vitals.Disconnected(now, !a.sourceLost)
	a.playedShow = s.request.Show
	if s.presenter != "" {
		a.lastPresenter = Departure{Name: s.presenter, At: now, Reason: departure, HasStopped: pressedStop}
	}
	a.lives.Log.Info("encoder disconnected", "live", a.settings.Name, "epoch", s.epoch.String(), "departure", departure.String(),
		"lasted", now.Sub(a.stateChangedAt).Round(time.Second))
	s.stream.Interrupt(s.epoch)
	a.setState(Interrupted)
	if s.paused {
		a.pausedAt = a.stateChangedAt
	}
	a.scheduleEndAfter(departure, hasFallback)
}

// scheduleEndAfter schedules the end of a broadcast whose source has left. The caller must hold a.mu.
func (a *actor) scheduleEndAfter(departure DisconnectReason, hasFallback bool) {
	switch {
	// No end is scheduled. After a shutdown the next process ends the broadcast, and after a
	// takeover the other node does.
	case a.stopped, a.takenOver:
	// A rehearsal does not wait for its encoder to reconnect, however the encoder left.
	case a.settings.RehearsalOf != "":
		a.scheduleEnd(0, ReasonCleanStop)
	// Even after a clean stop, the broadcast stays open long enough for its fallback to start.
	case hasFallback:
		a.scheduleEnd(max(a.lives.Config.Grace, fallbackGrace), ReasonLost)
	case departure == CleanStop:
		a.scheduleEnd(0, ReasonCleanStop)
	default:
		a.scheduleEnd(a.lives.Config.Grace, ReasonLost)
	}
}

// handleUnknownOpen handles an encoder that was rejected after its broadcast may have been opened
// in the register. Such a broadcast must still be ended, so an end or a later check is scheduled.
// Nothing is needed if the node is stopping or the actor already has an open broadcast.
func (a *actor) handleUnknownOpen(open *OpenBroadcast, rejection error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var refusal *Refusal
	switch {
	case a.stopped, a.state == Running, a.state == Interrupted:
	case a.lives.cluster() != nil: // the node that is responsible for the stream ends the broadcast
	// The broadcast is known to be open. It ends unless an encoder arrives in time.
	case open.Session != "":
		a.awaitEncoder(open)
	// Unlike a refusal, any other error leaves open whether the write was applied.
	case !errors.As(rejection, &refusal):
		a.schedule(unknownOutcomeWait, a.resolveUnknownOpen)
	}
}

// resolveUnknownOpen checks whether a broadcast was opened although the write seemed to fail, and
// if so waits for an encoder.
func (a *actor) resolveUnknownOpen() {
	open, err := a.lives.Register.ListOpen(a.lives.workCtx)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stopped, a.state == Running, a.state == Interrupted:
	case err != nil:
		a.schedule(unknownOutcomeWait, a.resolveUnknownOpen)
	default:
		for i := range open {
			if open[i].Live.ID == a.id {
				a.awaitEncoder(&open[i])
			}
		}
	}
}

// resumeAfterRestart resumes a broadcast that was open when the process started.
func (a *actor) resumeAfterRestart(o *OpenBroadcast) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.awaitEncoder(o)
	a.sourceLost = true
	a.lives.Log.Info("recovered open broadcast; waiting for the encoder to reconnect",
		"live", a.settings.Name, "grace", a.lives.Config.Grace)
}

// awaitEncoder puts a broadcast into the Interrupted state, as if its encoder had just been lost,
// and schedules its end. The caller must hold a.mu.
func (a *actor) awaitEncoder(o *OpenBroadcast) {
	if !a.state.IsOpen() {
		a.vitals.ClearHistory()
	}
	a.settings, a.hadNoMedia = o.Live, false
	a.broadcastUUID, a.startedAt = o.Session, o.Start
	a.setState(Interrupted)
	a.scheduleEnd(a.reconnectTimeout(), ReasonLost)
}

package broadcast

import (
	"context"
	"errors"
	"time"

	"shoal/internal/media"
)

const (
	// stallTimeout is how long a connected source may send nothing before it counts as absent.
	// startTimeout applies instead until the source has sent its first media, because the source
	// may be waiting for a keyframe.
	stallTimeout = 5 * time.Second
	startTimeout = 15 * time.Second
	// presenterStallTimeout replaces stallTimeout for a radio presenter. It is shorter, so that the
	// fallback starts before listeners hear silence.
	presenterStallTimeout = 3 * time.Second
	// fallbackGrace is the minimum time that a fallback is given to start after the source has
	// left.
	fallbackGrace = 10 * time.Second
	// fallbackSilence is the idle time that this node reports to other nodes while a fallback is
	// playing. It is long, so that an encoder on another node replaces the fallback at once.
	fallbackSilence = time.Hour
)

// ErrFallbackNotNeeded rejects a fallback because the stream already has a source or has no open
// broadcast on this node.
var ErrFallbackNotNeeded = errors.New("the stream does not need its fallback")

// IsLocal reports whether this node holds a stream's open broadcast, either as the ingest node or
// on behalf of a failed ingest node.
func (l *Lives) IsLocal(id media.LiveID) bool {
	a := l.findActor(id)
	return a != nil && a.isOpen()
}

// LocalStreams lists the streams for which IsLocal is true, except rehearsals and languages.
func (l *Lives) LocalStreams() (ids []media.LiveID) {
	for _, a := range l.openActors() {
		a.mu.Lock()
		if !a.settings.leavesNoRecord() {
			ids = append(ids, a.id)
		}
		a.mu.Unlock()
	}
	return ids
}

// HasSource reports whether an encoder on this node is sending media. A fallback counts as a source
// only while it is playing a scheduled program.
func (l *Lives) HasSource(id media.LiveID) bool {
	a := l.findActor(id)
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.session
	return s != nil && !a.stopped && (!s.request.Fallback || s.planned) && s.hasSentMedia() && !s.stalled()
}

// NeedsFallback reports whether a stream's broadcast is open on this node and nothing feeds it. It
// returns false for a paused broadcast, which shows the pause message instead of the fallback.
func (l *Lives) NeedsFallback(id media.LiveID) bool {
	a := l.findActor(id)
	if a == nil || !a.isOpen() || a.isPaused() {
		return false
	}
	s, err := a.currentSession()
	a.mu.Lock()
	defer a.mu.Unlock()
	// currentSession fails only if the node is stopping or the actor has been dropped.
	if err != nil {
		return false
	}
	// The ingest node is at a venue and may only have lost its Internet connection. Wait for it,
	// because a fallback here would claim the stream and later disconnect that node's encoder.
	if a.outageRemaining() != 0 {
		return false
	}
	return s == nil || s.stalled()
}

func (s *Session) hasSentMedia() bool { return s.lastUnitNanos.Load() != 0 }

// stalled reports whether the source has sent nothing for so long that it counts as absent.
func (s *Session) stalled() bool {
	switch {
	case !s.hasSentMedia():
		return s.silence() >= startTimeout
	case s.presenter != "":
		return s.silence() >= presenterStallTimeout
	}
	return s.silence() >= stallTimeout
}

// FallbackFollows reports whether the broadcast stays open for a fallback even after a clean stop.
func (s *Session) FallbackFollows() bool {
	return s.actor.lives.HasFallback != nil && s.actor.lives.HasFallback(s.actor.id)
}

// admitFallback disconnects a stalled source or refuses the fallback. a.transition must be held.
func (a *actor) admitFallback(ctx context.Context) error {
	if !a.lives.NeedsFallback(a.id) {
		return ErrFallbackNotNeeded
	}
	if old, _ := a.currentSession(); old != nil {
		a.lives.Log.Warn("disconnecting encoder: it sends no media", "live", old.Name(), "silent", old.silence().Round(time.Second))
		old.evict(ctx, disconnectWait)
	}
	return nil
}

// claimForFallback claims the stream for its fallback, the stored video that plays while there is
// no encoder. A fallback must never displace an encoder on another node. Without quorum, only the
// node that already owns the stream may play the fallback.
func (a *actor) claimForFallback(ctx context.Context, c Cluster) (media.Epoch, media.Position, error) {
	a.mu.Lock()
	lastEpoch, standingIn, owner := a.epoch, a.standingIn, a.owner
	a.mu.Unlock()
	// This node holds the broadcast open for an owner that it cannot reach. If another node can
	// reach the owner, its encoder may still be sending.
	if standingIn && owner != "" && !c.Dead(ctx, owner) {
		return media.Epoch{}, media.Position{}, ErrFallbackNotNeeded
	}
	conditions := ClaimConditions{May: requireNoEncoders}
	if lastEpoch.P == 0 { // the last claim was committed, not provisional
		conditions.Last = &lastEpoch // the new claim fails if there has been another since
	}
	e, at, err := c.ClaimIf(ctx, a.id, conditions)
	switch {
	case errors.Is(err, errOwnerAlive), errors.Is(err, ErrSuperseded):
		err = ErrFallbackNotNeeded
	// Without quorum, claim provisionally, unless the stream belongs to another node.
	case isQuorumError(err) && ctx.Err() == nil && a.lives.Provisional && (!standingIn || owner == ""):
		return c.Provisional(ctx, a.id)
	}
	return e, at, err
}

package broadcast

import (
	"slices"
	"time"
)

// outageGraces is the number of grace periods (Config.Grace) for which a node waits for an
// unreachable board, which is the node at a venue. The board has probably only lost its uplink, and
// is still serving the viewers in the hall.
const outageGraces = 10

// awaitsVenue reports whether this node holds the broadcast open for a venue's unreachable board.
// The caller must hold a.mu.
func (a *actor) awaitsVenue() bool {
	if !a.standingIn || a.owner == "" {
		return false // this node is not standing in for an unreachable owner
	}
	if a.lives.AtVenue == nil || !a.lives.AtVenue(a.owner) {
		return false // the owner is not at a venue
	}
	return a.stream == nil || !a.stream.Info().Ended
}

// outageRemaining returns how long this node must still wait before it claims the stream from the
// unreachable board. A claim would disconnect the board's encoder when its uplink returns. The wait
// ends one grace period early, so that this node's fallback (stored video) can start in the last one.
// The caller must hold a.mu.
func (a *actor) outageRemaining() time.Duration {
	if !a.awaitsVenue() {
		return 0
	}
	return max((outageGraces-1)*a.lives.Config.Grace-time.Since(a.stateChangedAt), 0)
}

// Awaits reports whether this node holds a broadcast open for the given unreachable node.
func (l *Lives) Awaits(node string) bool {
	return slices.ContainsFunc(l.openActors(), func(a *actor) bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.standingIn && a.owner == node
	})
}

// LocalBroadcasts lists the UUIDs of the broadcasts that this node has claimed and not ended.
func (l *Lives) LocalBroadcasts() (sessions []string) {
	for _, a := range l.openActors() {
		a.mu.Lock()
		if !a.standingIn && !a.settings.leavesNoRecord() {
			sessions = append(sessions, a.broadcastUUID)
		}
		a.mu.Unlock()
	}
	return sessions
}

// Uncommitted reports whether a broadcast's start or end is waiting to be committed and, if so,
// whether the broadcast is open.
func (l *Lives) Uncommitted(session string) (open, ok bool) {
	entry, ok := l.journal.get(session)
	return ok && !entry.Over, ok
}

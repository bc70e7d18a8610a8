package capacity

import (
	"maps"

	"shoal/internal/media"
)

// lift suspends a limit on this node until a broadcast ends.
type lift struct {
	stream  media.LiveID
	bitRate int64 // of the setting that is suspended; 0 for the measured line
}

// Lift makes a limit refuse and slow nobody on this node until a stream's broadcast ends, or the node restarts.
// A lifted uplink budget or entered speed also returns when its value changes. Lift has no effect on
// the other kinds.
func (l *Limiter) Lift(kind Kind, stream media.LiveID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case kind == MeasuredLine:
		l.lifts[kind] = lift{stream: stream}
	case kind == UplinkLimit && l.status.UplinkBudget > 0:
		l.lifts[kind] = lift{stream: stream, bitRate: l.status.UplinkBudget}
		l.status.UplinkBudget = 0
	case kind == EnteredLine && l.line.Entered > 0:
		l.lifts[kind] = lift{stream: stream, bitRate: l.line.Entered}
		l.line.Entered = 0
	}
}

// expireLifts ends the lifts whose broadcasts have ended.
func (l *Limiter) expireLifts() {
	l.mu.Lock()
	lifts := maps.Clone(l.lifts)
	l.mu.Unlock()
	for kind, lift := range lifts {
		if l.o.IsOnAir(lift.stream) {
			continue
		}
		l.mu.Lock()
		if l.lifts[kind] == lift {
			delete(l.lifts, kind)
		}
		l.mu.Unlock()
	}
}

// unlessLifted returns a setting's bit rate, or 0 while it is lifted. If the setting has changed
// since it was lifted, unlessLifted also ends the lift. The caller holds mu.
func (l *Limiter) unlessLifted(kind Kind, bitRate int64) int64 {
	// Without a lift, the map yields a bit rate of 0, which matches only a setting that is 0
	// anyway.
	if l.lifts[kind].bitRate == bitRate {
		return 0
	}
	delete(l.lifts, kind)
	return bitRate
}

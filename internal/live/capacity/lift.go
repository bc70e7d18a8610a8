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

// Lift suspends a limit on this node, so that it neither refuses nor slows anyone. The lift ends
// with the stream's broadcast, or when the node restarts. The lift of an UplinkLimit or an
// EnteredLine also ends when that setting changes; see unlessLifted. Apart from these two kinds,
// only a MeasuredLine can be lifted.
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

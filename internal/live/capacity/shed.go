package capacity

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// A stream is admitted with an estimated bit rate. During its first trialPeriod, it is
	// disconnected ("shed") if its measured rate takes the streams beyond streamsPercent of the
	// memory budget. After that the threshold is establishedPercent, because bit rates vary.
	trialPeriod        = 30 * time.Second
	establishedPercent = 75
	// shedRateTTL is how long the rate of a shed stream is used when its encoder reconnects. After
	// that the rate is measured again, in case the user has lowered it.
	shedRateTTL = time.Minute
	// endedGrace is how long viewers are given to finish watching an ended stream when memory is
	// short.
	endedGrace = 10 * time.Second
)

// shedStream is a stream whose encoder was disconnected and has not been accepted again.
type shedStream struct {
	usage live.Usage
	epoch media.Epoch // at the disconnection; a new encoder starts another epoch
	at    time.Time
}

// shedStreamsOverBudget disconnects the newest encoders whose streams do not fit in memory, even if
// each buffers as little media as possible (shortestWindow). The oldest stream always stays. It
// removes the disconnected streams from usage.running.
func (l *Limiter) shedStreamsOverBudget(usage hubUsage) {
	now := time.Now()
	maps.DeleteFunc(l.firstSeen, func(id media.LiveID, _ time.Time) bool {
		_, running := usage.running[id]
		return !running
	})
	for id := range usage.running {
		if l.firstSeen[id].IsZero() {
			l.firstSeen[id] = now
		}
	}
	// Add up the streams from the oldest to the newest, so that the newest are the ones that do not
	// fit.
	var totalBytes int64
	for _, id := range slices.SortedFunc(maps.Keys(l.firstSeen), func(a, b media.LiveID) int {
		return cmp.Or(l.firstSeen[a].Compare(l.firstSeen[b]), cmp.Compare(a, b))
	}) {
		u, percent := usage.running[id], int64(streamsPercent)
		if u == assumedUsage {
			continue // its bit rate has not been measured yet
		}
		if now.Sub(l.firstSeen[id]) > trialPeriod {
			percent = establishedPercent
		}
		neededBytes := l.streamSize(u, shortestWindow)
		isOldest := totalBytes == 0
		fits := totalBytes+neededBytes <= l.o.Memory/100*percent
		if !isOldest && !fits && l.shedOne(id, u) {
			delete(usage.running, id)
		} else {
			totalBytes += neededBytes
		}
	}
}

// shedOne disconnects a stream's encoder for lack of memory, and reports whether it did.
func (l *Limiter) shedOne(id media.LiveID, u live.Usage) bool {
	s, ok := l.o.Hub.Stream(id)
	if !ok {
		return false
	}
	init := s.Info().Init
	if init == nil || !l.o.Shed(id) {
		return false
	}
	l.mu.Lock()
	l.shedStreams[id] = shedStream{u, init.Epoch, time.Now()}
	l.mu.Unlock()
	l.refuse("stream", "memory")
	return true
}

// isShed reports whether a stream has had no encoder since it was shed.
func (l *Limiter) isShed(info live.Info) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, ok := l.shedStreams[info.Live]
	return ok && info.Init != nil && info.Init.Epoch == s.epoch
}

// shrinkUnused frees the buffers of shed streams and, if memory is short, also the buffers of ended
// streams.
func (l *Limiter) shrinkUnused(overBudget bool) {
	shed := map[media.LiveID]bool{}
	for _, s := range l.o.Hub.Streams() {
		info := s.Info()
		shed[s.ID()] = l.isShed(info)
		if shed[s.ID()] || overBudget && info.Ended && time.Since(info.Updated) > endedGrace {
			s.Shrink()
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.shedStreams, func(id media.LiveID, _ shedStream) bool { return !shed[id] })
}

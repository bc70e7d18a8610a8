package capacity

import (
	"cmp"
	"maps"
	"math"
	"sort"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// A window is the recent media that a stream holds in memory. Windows are shortened to fit in
	// windowsPercent of the memory budget. A stream is refused if even the shortest windows would
	// need more than streamsPercent.
	windowsPercent, streamsPercent = 50, 66
	// windowStep is the most that a window shrinks each time usage is measured, so that a segment
	// stays available for a while after it has left the playlist. This limit does not apply once
	// the buffers exceed streamsPercent of the budget.
	windowStep = time.Second
	// startTimeout is how long memory stays reserved for an admitted stream that has not
	// started yet.
	startTimeout = 10 * time.Second
	// shortestWindow makes totalSize and streamSize assume the shortest possible window.
	shortestWindow time.Duration = 0
)

// hubUsage is a snapshot of the memory use and bit rates of this node's streams.
type hubUsage struct {
	running    map[media.LiveID]live.Usage
	endedBytes int64 // bytes of ended and shed streams that have not been dropped yet
	totalBytes int64 // bytes of all streams
}

// assumedUsage is used for a stream whose bit rate has not been measured yet.
var assumedUsage = live.Usage{BitRate: live.DefaultBitRate, MainBitRate: live.DefaultBitRate}

func (l *Limiter) measureHub() hubUsage {
	all := hubUsage{running: map[media.LiveID]live.Usage{}}
	for _, s := range l.o.Hub.Streams() {
		u, info := s.Usage(), s.Info()
		all.totalBytes += u.Bytes
		switch {
		case info.Ended, l.isShed(info):
			all.endedBytes += u.Bytes
		case u.MainBitRate == 0:
			all.running[s.ID()] = assumedUsage
		default:
			all.running[s.ID()] = u
		}
	}
	return all
}

// totalSize estimates the bytes that the streams hold once their windows have the given length.
func (l *Limiter) totalSize(all hubUsage, window time.Duration) int64 {
	total := all.endedBytes
	for _, u := range all.running {
		total += l.streamSize(u, window)
	}
	return total
}

// streamSize is like totalSize for one stream.
func (l *Limiter) streamSize(u live.Usage, window time.Duration) int64 {
	cfg := l.o.Window
	secondsAtByteLimit := float64(cfg.Bytes) * 8 / float64(u.MainBitRate)
	// The window is cut to the byte limit, but is never shorter than the floor, its minimum
	// duration. A measured stream has its own floor, which replaces the configured one.
	seconds := max(cmp.Or(u.Floor, cfg.Floor).Seconds(), min(window.Seconds(), secondsAtByteLimit))
	// TargetDuration, the length of a segment, accounts for the segment that is still being written.
	return int64(float64(u.BitRate) / 8 * (seconds + live.TargetDuration.Seconds()))
}

// fitWindow returns the longest window at which the streams fit in windowsPercent of the budget,
// but at least Config.Floor.
func (l *Limiter) fitWindow(all hubUsage) time.Duration {
	cfg := l.o.Window
	// Find the fewest seconds that must be cut from the configured window.
	cutSeconds := sort.Search(int((cfg.Window-cfg.Floor)/time.Second), func(seconds int) bool {
		return l.totalSize(all, cfg.Window-time.Duration(seconds)*time.Second) <= l.o.Memory/100*windowsPercent
	})
	return cfg.Window - time.Duration(cutSeconds)*time.Second
}

// AdmitStream reports whether there is memory for a stream. A stream that is already running on
// this node always fits, so that its encoder can reconnect. A new stream's bit rate is not known
// yet, and is taken to be the average of the other streams until it has been measured.
func (l *Limiter) AdmitStream(id media.LiveID) bool {
	all := l.measureHub()
	if _, running := all.running[id]; running {
		return true
	}
	ok := l.reserveStream(id, all)
	if !ok {
		l.refuse("stream", "memory")
	}
	return ok
}

// MaxStreams estimates how many streams AdmitStream accepts in all, if they are like the running
// ones. The first stream is always accepted.
func (l *Limiter) MaxStreams() int {
	all := l.measureHub()
	all.endedBytes = 0
	if len(all.running) == 0 {
		all.running[""] = assumedUsage // an imaginary stream, so that there is an average
	}
	average := max(1, l.totalSize(all, shortestWindow)/int64(len(all.running)))
	return int(min(max(1, l.o.Memory/100*streamsPercent/average), math.MaxInt32))
}

// reserveStream reports whether a new stream fits, and if so reserves memory for it until it
// appears in the hub.
func (l *Limiter) reserveStream(id media.LiveID, usage hubUsage) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Forget the reservations of streams that have started or timed out, and this stream's own
	// earlier one. The remaining reservations count as running streams.
	maps.DeleteFunc(l.starting, func(other media.LiveID, since time.Time) bool {
		_, running := usage.running[other]
		return running || other == id || time.Since(since) > startTimeout
	})
	for other := range l.starting {
		usage.running[other] = assumedUsage
	}
	usage.endedBytes = 0 // the buffers of ended streams are freed if the memory is needed
	if n := int64(len(usage.running)); n > 0 {
		usedBytes := l.totalSize(usage, shortestWindow)
		// Assume that the new stream is average, unless it was recently disconnected for lack of
		// memory ("shed"), in which case its bit rate is known.
		neededBytes := usedBytes / n
		if s, ok := l.shedStreams[id]; ok && time.Since(s.at) < shedRateTTL {
			neededBytes = l.streamSize(s.usage, shortestWindow)
		}
		if usedBytes+neededBytes > l.o.Memory/100*streamsPercent {
			return false
		}
	}
	if l.isMemoryFull() {
		return false
	}
	l.starting[id] = time.Now()
	return true
}

package live

import (
	"slices"
	"sync/atomic"
	"time"
)

// DefaultBitRate is assumed for a stream that has not completed a segment yet, in bit/s.
const DefaultBitRate = 2_500_000

// Usage describes the media that a stream holds in memory. The rates are 0 until the first segment
// is complete.
type Usage struct {
	Bytes int64
	// BitRate covers all video qualities, and MainBitRate only the main rendition. Both are in
	// bit/s.
	BitRate, MainBitRate int64
	// Floor is the minimum duration of the window. Long keyframe intervals raise it above
	// Config.Floor, and very high bit rates lower it.
	Floor time.Duration
}

// Usage returns the size of the stream's windows. The audio-only rendition is not counted, because
// it shares its bytes with the main rendition.
func (s *Stream) Usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	var u Usage
	u.Bytes, u.MainBitRate = s.main.usage()
	u.BitRate, u.Floor = u.MainBitRate, s.retention().Floor
	if u.MainBitRate > 0 {
		// The floor applies only up to floorBytesFactor times Config.Bytes. At this bit rate, that
		// size holds the following number of seconds.
		seconds := floorBytesFactor * float64(s.cfg.Bytes) * 8 / float64(u.MainBitRate)
		u.Floor = time.Duration(min(u.Floor.Seconds(), seconds) * float64(time.Second))
	}
	for _, c := range s.children {
		size, rate := c.main.usage()
		u.Bytes += size
		u.BitRate += rate
	}
	return u
}

// usage returns the bytes in memory and their bit rate in bit/s.
func (r *rendition) usage() (size, bitRate int64) {
	var length time.Duration
	var measured int64
	for _, s := range r.retained {
		if s.Number >= r.measureFrom {
			length += s.Duration
			measured += int64(s.Size)
		}
	}
	if length <= 0 {
		return int64(r.retainedBytes), 0
	}
	return int64(r.retainedBytes), int64(float64(measured) * 8 / length.Seconds())
}

// Retain stops Shrink from dropping segments until release is called. It protects all segments whose
// number is at least the current value of the counter from, which is called a pin. A recorder uses it
// to protect the segments that it has not written yet. The window's limits still apply.
func (s *Stream) Retain(from *atomic.Uint64) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins = append(s.pins, from)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.pins = slices.DeleteFunc(s.pins, func(other *atomic.Uint64) bool { return other == from })
		s.releaseSkipped() // frees the segments that were kept only for this counter; see Stream.Skipped
	}
}

// Shrink frees the memory of a stream that has no source. It keeps only the last complete segment
// and the segments that Retain protects. Usage then measures the next source's rate from the start.
func (s *Stream) Shrink() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stream := range append([]*Stream{s}, s.children...) {
		retained := stream.main.retained
		if len(retained) == 0 {
			continue
		}
		// first is the first segment to keep. The bit rate is measured again from the next new
		// segment.
		first := retained[len(retained)-1].Number
		stream.main.measureFrom = first + 1
		first = min(first, s.firstPinned())
		if retained[0].Number < first {
			for _, r := range stream.renditions {
				r.dropBefore(first)
				r.dirty = true
			}
			stream.publish()
		}
	}
}

// LimitWindows shortens the window of every stream to d, from its next segment on. Config.Floor
// still applies. A d of 0 restores Config.Window.
func (h *Hub) LimitWindows(d time.Duration) { h.windowLimit.Store(int64(d)) }

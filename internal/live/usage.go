package live

import "time"

// Usage describes the media that a stream holds in memory. The rates are 0 until the first segment
// is complete.
type Usage struct {
	Bytes int64
	// BitRate covers all video qualities, MainBitRate only the main one. Both are in bit/s.
	BitRate, MainBitRate int64
	// Floor is the shortest that the window can be. Long groups raise it above Config.Floor.
	Floor time.Duration
}

// Usage returns the size of the stream's windows. The audio-only rendition is not counted, because
// it shares its bytes with the main one.
func (s *Stream) Usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	var u Usage
	u.Bytes, u.MainBitRate = s.main.usage()
	u.BitRate, u.Floor = u.MainBitRate, s.retention().Floor
	if u.MainBitRate > 0 {
		seconds := ceiling * float64(s.cfg.Bytes) * 8 / float64(u.MainBitRate)
		u.Floor = time.Duration(min(u.Floor.Seconds(), seconds) * float64(time.Second))
	}
	for _, c := range s.children {
		size, rate := c.main.usage()
		u.Bytes += size
		u.BitRate += rate
	}
	return u
}

func (r *rendition) usage() (size, bitRate int64) {
	var length time.Duration
	var measured int64
	for _, s := range r.kept {
		if s.Number >= r.measureFrom {
			length += s.Duration
			measured += int64(s.Size)
		}
	}
	if length <= 0 {
		return int64(r.size), 0
	}
	return int64(r.size), int64(float64(measured) * 8 / length.Seconds())
}

// Shrink drops all but the last complete segment of a stream that has no source. Usage then measures
// the next source's rate from the start.
func (s *Stream) Shrink() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range append([]*Stream{s}, s.children...) {
		kept := q.main.kept
		if len(kept) == 0 {
			continue
		}
		last := kept[len(kept)-1]
		q.main.measureFrom = last.Number + 1
		if len(kept) > 1 {
			for _, r := range q.all {
				r.drop(last.Number)
				r.dirty = true
			}
			q.publish()
		}
	}
}

// LimitWindows shortens the window of every stream to d, from its next segment on. Config.Floor
// still applies. A d of 0 restores Config.Window.
func (h *Hub) LimitWindows(d time.Duration) { h.windowLimit.Store(int64(d)) }

package broadcast

import (
	"time"

	"shoal/internal/media"
)

// maxDeficit is the longest pause between two sources that the fallback makes up for. Radio
// listeners get silence in place of a longer one, which refills their buffers.
const maxDeficit = 4 * time.Second

// mediaTally measures how much media a source has delivered, and over what period, on the first
// track that it sent.
type mediaTally struct {
	track       uint32
	first, last time.Time // zero before any media
	length      time.Duration
}

func (s *mediaTally) add(c *media.Chunk) {
	now := time.Now()
	if s.first.IsZero() {
		s.track, s.first = c.Track, now
	}
	if c.Track == s.track {
		s.last, s.length = now, s.length+c.Length()
	}
}

// extend adds the media of the next session. After a pause of maxDeficit or more, the count starts
// again.
func (s *mediaTally) extend(next mediaTally) {
	switch {
	case next.first.IsZero():
		return
	case s.first.IsZero(), next.first.Sub(s.last) >= maxDeficit:
		*s = next
	default:
		s.last, s.length = next.last, s.length+next.length
	}
	elapsed := s.last.Sub(s.first)
	s.length = min(max(s.length, elapsed-maxDeficit), elapsed+maxDeficit)
}

// MediaDeficit returns how far the media from a stream's earlier sessions has fallen behind real
// time. Each change of source loses a little, which shrinks a radio receiver's buffer. The fallback
// sends that much ahead of time, or the buffer would be empty after a few shows.
func (l *Lives) MediaDeficit(id media.LiveID) time.Duration {
	a := l.findActor(id)
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.delivered.first.IsZero() || time.Since(a.delivered.last) >= maxDeficit {
		return 0
	}
	return min(max(time.Since(a.delivered.first)-a.delivered.length, 0), maxDeficit)
}

// SetProgram names the scheduled program that a stream's fallback is playing, or "" for none.
// planned is false if the fallback only replaces a source or a program that is missing.
func (l *Lives) SetProgram(id media.LiveID, name string, planned bool) {
	a := l.findActor(id)
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.session != nil && a.session.request.Fallback {
		a.session.program, a.session.planned = name, planned
	}
}

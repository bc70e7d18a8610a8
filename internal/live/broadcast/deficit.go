package broadcast

import (
	"time"

	"shoal/internal/media"
)

// maxDeficit is the longest pause between two sources for which the fallback compensates by sending
// extra media. During a longer pause, radio listeners receive silence, which refills their buffers.
const maxDeficit = 4 * time.Second

// mediaTally measures how much media a source has delivered and how long the delivery took. It
// counts only the first track that the source sent.
type mediaTally struct {
	track           uint32
	firstAt, lastAt time.Time // arrival times of the first and last chunk; zero before any media
	mediaDuration   time.Duration
}

func (t *mediaTally) add(c *media.Chunk) {
	now := time.Now()
	if t.firstAt.IsZero() {
		t.track, t.firstAt = c.Track, now
	}
	if c.Track == t.track {
		t.lastAt, t.mediaDuration = now, t.mediaDuration+c.Length()
	}
}

// extend adds the media of the next session. After a pause of maxDeficit or more, the count starts
// again.
func (t *mediaTally) extend(next mediaTally) {
	switch {
	case next.firstAt.IsZero():
		return
	case t.firstAt.IsZero(), next.firstAt.Sub(t.lastAt) >= maxDeficit:
		*t = next
	default:
		t.lastAt, t.mediaDuration = next.lastAt, t.mediaDuration+next.mediaDuration
	}
	// Keep the accumulated deficit or surplus within maxDeficit.
	elapsed := t.lastAt.Sub(t.firstAt)
	t.mediaDuration = min(max(t.mediaDuration, elapsed-maxDeficit), elapsed+maxDeficit)
}

// MediaDeficit returns how far the media from a stream's earlier sessions has fallen behind real
// time. Each change of source loses a little media, which shrinks a radio receiver's buffer. The
// fallback sends the returned amount of extra media in advance; otherwise the buffer would drain
// after a few shows.
func (l *Lives) MediaDeficit(id media.LiveID) time.Duration {
	a := l.findActor(id)
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.delivered.firstAt.IsZero() || time.Since(a.delivered.lastAt) >= maxDeficit {
		return 0
	}
	return min(max(time.Since(a.delivered.firstAt)-a.delivered.mediaDuration, 0), maxDeficit)
}

// SetProgram records the name of the scheduled program that a stream's fallback is playing, or ""
// for none. planned is true if the fallback is playing as scheduled, and false if it is filling in
// for a missing source or program.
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

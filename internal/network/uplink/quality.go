package uplink

import (
	"time"

	"shoal/internal/media"
)

const (
	// finishLag is how late a withheld quality may be and still finish its keyframe group. Audio
	// waits behind that group, so with a longer delay even players without low latency would run
	// out of audio.
	finishLag = slowLag + time.Second
	// maxLag is the age from which video is dropped even if the line is catching up. It does not
	// apply to a flow whose FlowOptions.Slack allows late media.
	maxLag = 12 * time.Second
	// rateSpan is roughly the duration of media over which a track's bit rate is averaged.
	rateSpan = 8 * time.Second
	// idleTimeout is how long a quality or a flow counts as active after its latest chunk.
	idleTimeout = 5 * time.Second
)

// quality is one rendition of a stream, such as 360p, as it is sent to another node. If the line to
// that node is too slow, the line marks the quality as withheld. Its video is then dropped in whole
// keyframe groups where possible, so that what does arrive can be decoded. It is guarded by the
// line's lock.
type quality struct {
	flow         *Flow
	id           media.RenditionID
	audio, video meter
	videoAt      time.Time // when the latest video chunk was offered

	withheld      bool // the line's decision, which takes effect at a keyframe
	dropping      bool // the current group's video is not sent
	droppedGroups int
}

func (q *quality) isActive(now time.Time) bool { return now.Sub(q.videoAt) < idleTimeout }

// cost returns the bytes per second that withholding the quality saves. The main rendition's audio
// is never withheld.
func (q *quality) cost() float64 {
	if q.id == media.Main {
		return q.video.rate()
	}
	return q.video.rate() + q.audio.rate()
}

func (f *Flow) quality(id media.RenditionID) *quality {
	for _, q := range f.qualities {
		if q.id == id {
			return q
		}
	}
	q := &quality{flow: f, id: id}
	f.qualities = append(f.qualities, q)
	return q
}

// Admit decides whether a rendition's next chunk is sent with its data (send). dropsGroup is true
// for the first dropped chunk of each keyframe group. producedAt is when the chunk reached this
// node. Admit also updates the rendition's measured bit rate, and notes the chunk for the following
// call of Sent.
func (f *Flow) Admit(id media.RenditionID, c *media.Chunk, isVideo bool, producedAt time.Time) (send, dropsGroup bool) {
	f.line.mu.Lock()
	defer f.line.mu.Unlock()
	q, now := f.quality(id), time.Now()
	age := now.Sub(producedAt)
	f.next, f.catchingUp, f.mediaAt = write{sentAt: now, producedAt: producedAt}, age > freshAge, now
	if !isVideo {
		q.audio.add(c)
		// The main rendition's audio is always sent. A lower quality's audio is dropped with its
		// video, but resumes as soon as the quality is no longer withheld. It cannot wait for the
		// next keyframe, because it may belong to the same part as that keyframe.
		dropsAudio := id != media.Main && q.dropping && q.withheld
		return !dropsAudio, false
	}
	q.video.add(c)
	q.videoAt = now
	// A flow with Slack accepts late media, so its video is never dropped for its age alone.
	tooOld := f.Slack == 0 && age > maxLag
	switch {
	case c.Independent: // a keyframe
		q.dropping = q.withheld || tooOld
		dropsGroup = q.dropping
	case !q.dropping:
		// Within a keyframe group, a withheld quality continues until the group is too far behind.
		q.dropping = tooOld || q.withheld && max(age, f.backlog(now)) > f.Slack+finishLag
		dropsGroup = q.dropping
	}
	if dropsGroup {
		q.droppedGroups++
	}
	if !q.dropping {
		f.next.video = q
	}
	return !q.dropping, dropsGroup
}

// meter averages a track's bit rate over the media's own time.
type meter struct{ bytes, seconds float64 }

func (m *meter) add(c *media.Chunk) {
	length := c.Length().Seconds()
	// Older media fades from both sums, so that they cover about the last rateSpan.
	kept := max(0, 1-length/rateSpan.Seconds())
	m.bytes, m.seconds = m.bytes*kept+float64(len(c.Data)), m.seconds*kept+length
}

// rate assumes at least a second of media, so that a first keyframe does not count as the norm.
func (m *meter) rate() float64 { return m.bytes / max(m.seconds, 1) }

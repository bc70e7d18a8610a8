package normalize

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// This file holds frames back while it is unknown whether audio is late or lost. Silence cannot be
// taken back once it is emitted, so real audio for the same time would have to be dropped. The
// frames of a steady encoder never wait. See late_audio.go for the length of the wait.
//
// In a "stall", the encoder cannot send and queues its frames. Those then arrive as a "backlog",
// perhaps with timestamps that are too late; see catchUp.

const (
	// maxVideoBurst is how much video, in media time, may wait even if audioWait.limit is shorter.
	// After a stall of both tracks, the video's backlog can arrive before the audio's.
	maxVideoBurst = 3 * time.Second
	// firstAudioWait is the wait at the start of a run, whose audio may never come.
	firstAudioWait = time.Second
	// staleAge is the wait after which a frame no longer counts as one that has just arrived.
	staleAge = 300 * time.Millisecond
	// maxStallMillis is the largest timestamp jump that may be a stall. Encoders do not queue more.
	maxStallMillis = 60_000
	// maxStallBytes and maxStallFrames limit the frames that wait to 20 s of an ordinary stream.
	maxStallBytes, maxStallFrames = 16 << 20, 2048
)

// stallBuffer holds the frames that wait, each track in arrival order.
type stallBuffer struct {
	video, audio []sample
	bytes        int
	catchUp      *catchUp // non-nil while the audio frames may be a backlog

	since        time.Time // arrival of the frame at which the buffer last began to fill
	now          time.Time // arrival of the newest frame, whether or not it waits
	audioArrival time.Time // the same for audio frames
}

// isStale reports whether a frame has waited noticeably. It is false for a frame that arrived more
// than maxAudioWait after the buffer was last empty. The audio then always lags, and the wait is
// part of the source's latency.
func (b *stallBuffer) isStale(s *sample) bool {
	return b.now.Sub(s.arrival) > staleAge && s.arrival.Sub(b.since) <= maxAudioWait
}

func (b *stallBuffer) frames() int { return len(b.video) + len(b.audio) }

func (b *stallBuffer) isFull() bool { return b.bytes > maxStallBytes || b.frames() >= maxStallFrames }

func (b *stallBuffer) add(s sample) {
	if b.frames() == 0 {
		b.since = s.arrival
	}
	b.bytes += len(s.payload)
	if s.kind == media.Video {
		b.video = append(b.video, s)
	} else {
		b.audio = append(b.audio, s)
	}
}

// takeFirst removes the first frame of one of the buffer's tracks.
func (b *stallBuffer) takeFirst(track *[]sample) sample {
	s := (*track)[0]
	*track = slices.Delete(*track, 0, 1)
	b.bytes -= len(s.payload)
	return s
}

// admit passes on a frame of an open run, unless it must wait.
func (n *Normalizer) admit(s sample) error {
	b := &n.stall
	b.now = s.arrival
	if s.kind == media.Audio {
		b.audioArrival = s.arrival
		n.wait.outage.observeArrival(s.arrival)
		if b.catchUp == nil && n.mayStartBacklog(&s) {
			b.catchUp = &catchUp{}
		}
	}
	awaitsAudio := s.kind == media.Video && n.awaitsAudio(&s)
	if b.frames() == 0 && b.catchUp == nil && !awaitsAudio {
		return n.dispatch(s) // the usual case: nothing waits, and this frame need not either
	}
	b.add(s)
	if s.kind != media.Video && b.catchUp != nil {
		n.observeCatchUp(&s)
	}
	if b.isFull() {
		return n.releaseAll()
	}
	// The audio's times are not known until the catch-up is over, so both tracks keep waiting.
	if b.catchUp != nil && !b.catchUp.isOver(&s) {
		return nil
	}
	return n.releaseUntil(func(video *sample) bool { return n.keepsWaiting(video, s.arrival) })
}

// isAudioFlowing reports whether the run's audio is neither being replaced with silence, nor held
// for another run.
func (n *Normalizer) isAudioFlowing() bool {
	return n.run.audio != nil && !n.audio.inSilence && n.audio.held.empty()
}

// mayStartBacklog reports whether an audio frame is as late as the first one after a stall.
func (n *Normalizer) mayStartBacklog(s *sample) bool {
	a := &n.audio
	if !n.isAudioFlowing() || !a.started || s.codec != n.run.audio {
		return false
	}
	// lateMillis is how far the timestamp is past the end of the audio so far. a.shift puts it on
	// the video's clock, as dispatch does later.
	lateMillis := n.timestampOffset(s) + a.shift
	switch {
	case lateMillis >= longJumpMillis:
		return lateMillis <= maxStallMillis
	// A smaller delay counts only if the audio clock can tell it from jitter now.
	case lateMillis <= 0, a.clock.isWarmingUp(), len(a.undecided) > 0:
		return false
	}
	// isStep reports a change of the frame's lead (timestamp minus position in the output) that
	// neither jitter nor drift explains.
	return a.clock.isStep(n.lead(s)+float64(a.shift), n.audioMillis(a.duration(s)))
}

// awaitsAudio reports whether a video frame would cause silence in place of audio that may yet come.
func (n *Normalizer) awaitsAudio(s *sample) bool {
	if !n.isAudioFlowing() {
		return false
	}
	// silenceEnd is how far the audio must reach for this frame to cause no silence.
	missing := n.silenceEnd(s.time) - n.audio.receivedEnd()
	return missing > 0 && n.audioMillis(missing) <= maxStallMillis
}

// keepsWaiting reports whether the oldest waiting video frame must wait longer. The wait is limited
// in real time, and each audio frame that arrives restarts it. The span of waiting video is limited
// too, because a source may send faster than in real time.
func (n *Normalizer) keepsWaiting(s *sample, now time.Time) bool {
	limit, maxSpan := n.wait.limit(), max(n.wait.limit(), maxVideoBurst)
	if !n.audio.started {
		limit, maxSpan = firstAudioWait, firstAudioWait
	}
	waited := min(now.Sub(s.arrival), now.Sub(n.stall.audioArrival))
	span := time.Duration(n.newestVideoTime()-s.time) * time.Millisecond
	return n.awaitsAudio(s) && waited < limit && span < maxSpan
}

// newestVideoTime returns the time of the last video frame that has arrived.
func (n *Normalizer) newestVideoTime() int64 {
	if waiting := n.stall.video; len(waiting) > 0 {
		return waiting[len(waiting)-1].time
	}
	return n.video.time
}

// releaseAll ends any wait.
func (n *Normalizer) releaseAll() error {
	return n.releaseUntil(func(*sample) bool { return false })
}

// releaseUntil passes on the waiting frames in the order of their times, as if nothing had stalled.
// After the last audio frame, it stops at the first video frame that must wait.
func (n *Normalizer) releaseUntil(mustWait func(video *sample) bool) error {
	b := &n.stall
	if b.catchUp != nil {
		b.catchUp.restoreTimes(b.audio)
		b.catchUp = nil
	}
	for b.frames() > 0 {
		hasAudio, hasVideo := len(b.audio) > 0, len(b.video) > 0
		track := &b.video
		switch {
		case !hasVideo:
			track = &b.audio
		case hasAudio:
			if b.audio[0].time+n.audio.shift < b.video[0].time {
				track = &b.audio
			}
		case mustWait(&b.video[0]):
			return nil
		case n.awaitsAudio(&b.video[0]):
			// The frame has waited in vain, and will cause silence.
			n.wait.outage = audioOutage{start: b.video[0].arrival}
		}
		if err := n.dispatch(b.takeFirst(track)); err != nil {
			return err
		}
	}
	return nil
}

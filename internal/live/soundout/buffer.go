package soundout

import (
	"sync"
	"time"

	"shoal/internal/sys/alsa"
)

const (
	// smoothingSeconds is the time over which the buffer's level is averaged, so that audio that
	// arrives in bursts does not make the pitch waver.
	smoothingSeconds = 10
	// correctionSeconds is the time in which the speed would make up for an error in the level. A
	// drift of 200 ppm thus settles 40 ms from the target.
	correctionSeconds = 200
	// maxCorrection limits the change of speed to a thirtieth of a semitone.
	maxCorrection = 0.002
	// Audio is skipped if the level exceeds the target by more than the headroom. The headroom
	// equals the target, but is at least minHeadroom.
	minHeadroom = 2 * time.Second
)

// buffer holds decoded audio between the source's clock and the card's. Its level is the amount of
// audio that it holds. It keeps the level at a target by playing slightly faster or slower. It is
// safe for concurrent use.
type buffer struct {
	rate          int // frames per second
	target, limit int // levels, in frames
	resampler     *resampler

	mu      sync.Mutex
	frames  []alsa.Frame
	playing bool
	waited  int     // frames of silence played since the buffer began to refill
	level   float64 // the average of len(frames)
}

func newBuffer(rate int, target time.Duration, gainDB int) *buffer {
	toFrames := func(d time.Duration) int { return int(d.Seconds() * float64(rate)) }
	return &buffer{
		rate:      rate,
		target:    toFrames(target),
		limit:     toFrames(target + max(target, minHeadroom)),
		resampler: newResampler(gainDB),
	}
}

// write adds frames. If too many have accumulated, it drops the oldest.
func (b *buffer) write(frames []alsa.Frame) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.frames = append(b.frames, frames...)
	if len(b.frames) > b.limit {
		b.frames = b.frames[len(b.frames)-b.target:]
	}
}

// read fills out, and reports whether there was enough audio. After running out, the buffer plays
// silence until it has refilled, because one gap is better than many.
func (b *buffer) read(out []alsa.Frame) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(out)
	if !b.playing && !b.refilled(len(out)) {
		return false
	}
	consumed, produced := b.resampler.convert(out, b.frames, b.nextSpeed(len(out)))
	b.frames = b.frames[consumed:]
	b.playing = produced == len(out)
	if !b.playing {
		b.frames = nil
		b.waited = 0
	}
	return b.playing
}

// refilled updates the waiting time and the level, and reports whether playback can start. Playback
// starts once the level reaches the target. It also starts if less audio has waited for the
// target's duration, so that the end of one broadcast is not kept for the next.
func (b *buffer) refilled(elapsedFrames int) bool {
	if len(b.frames) > 0 {
		b.waited += elapsedFrames
	}
	b.level = float64(len(b.frames))
	return max(len(b.frames), b.waited) >= b.target
}

// nextSpeed updates the average level, and returns the input frames to use per output frame.
func (b *buffer) nextSpeed(elapsedFrames int) float64 {
	rate := float64(b.rate)
	weight := float64(elapsedFrames) / rate / smoothingSeconds
	b.level += weight * (float64(len(b.frames)) - b.level)
	excessSeconds := (b.level - float64(b.target)) / rate
	return 1 + min(max(excessSeconds/correctionSeconds, -maxCorrection), maxCorrection)
}

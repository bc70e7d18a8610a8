package normalize

import (
	"slices"
	"time"

	"shoal/internal/media"
)

const (
	// startQueueSpan limits the queue before the first run to the longest wait for a keyframe and
	// for tracks. Older audio would precede the start of the run anyway.
	startQueueSpan = keyframeWait + trackWait
	// holdSpan limits held audio to a little more than the maximum skew between tracks.
	holdSpan = maxTrackSkewMillis*time.Millisecond + time.Second
	// maxQueueBytes limits a queue's payload. It equals the size of the largest accepted message,
	// and is ten times what a 10 Mbit/s stream sends during trackWait. It is no larger because
	// twenty streams may start at once on a small board.
	maxQueueBytes = 4 << 20
	// maxQueueSamples limits a queue's length. 7 s of audio at 96 kHz is 650 frames.
	maxQueueSamples = 2048
)

// queue holds samples in arrival order. It evicts the oldest ones when it exceeds maxQueueBytes or
// maxQueueSamples, or when their arrival times span more than maxSpan.
type queue struct {
	maxSpan time.Duration
	samples []sample
	bytes   int
}

// push appends a sample and returns how many samples of each kind were evicted.
func (q *queue) push(s sample) (video, audio int) {
	q.samples = append(q.samples, s)
	q.bytes += len(s.payload)
	isOverLimit := func() bool {
		return q.bytes > maxQueueBytes || len(q.samples) > maxQueueSamples || s.arrival.Sub(q.samples[0].arrival) > q.maxSpan
	}
	for len(q.samples) > 1 && isOverLimit() {
		if q.remove(0).kind == media.Video {
			video++
		} else {
			audio++
		}
	}
	return video, audio
}

// remove removes the sample at an index.
func (q *queue) remove(i int) sample {
	s := q.samples[i]
	copy(q.samples[1:i+1], q.samples[:i])
	q.samples[0] = sample{} // release the payload
	q.samples = q.samples[1:]
	q.bytes -= len(s.payload)
	if len(q.samples) == 0 {
		q.samples = nil // release the array
	}
	return s
}

func (q *queue) empty() bool { return len(q.samples) == 0 }

// first returns the index of the oldest sample of a kind, or -1.
func (q *queue) first(k media.Kind) int {
	return slices.IndexFunc(q.samples, func(s sample) bool { return s.kind == k })
}

// enqueue pushes a sample and counts evicted samples as dropped.
func (n *Normalizer) enqueue(q *queue, s sample) {
	video, audio := q.push(s)
	for range video {
		n.drop(media.Video, DropOverflow)
	}
	for range audio {
		n.drop(media.Audio, DropOverflow)
	}
}

// discard drops the samples of a kind.
func (n *Normalizer) discard(q *queue, k media.Kind, reason Drop) {
	for i := q.first(k); i >= 0; i = q.first(k) {
		q.remove(i)
		n.drop(k, reason)
	}
}

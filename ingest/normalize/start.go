package normalize

import (
	"time"

	"shoal/internal/media"
)

// handleBeforeStart handles a sample before the first run. The run starts at the first random
// access point, or at the first audio frame if there is no video. The start is delayed until all
// expected tracks have codec parameters, but by no more than trackWait after the first packet.
func (n *Normalizer) handleBeforeStart(s sample) error {
	// Drop video until a frame can start the run. first returns -1 while no video is queued.
	if s.kind == media.Video && n.startQueue.first(media.Video) < 0 && !n.mayStart(&s) {
		n.drop(media.Video, DropNoKey)
		return nil
	}
	// If a burst fills the queue, start now, before the keyframe is evicted.
	full := n.startQueue.bytes+len(s.payload) > maxQueueBytes || len(n.startQueue.samples) >= maxQueueSamples
	if !full {
		n.enqueue(&n.startQueue, s)
	}
	isWaitOver := full || s.arrival.Sub(n.firstArrival) >= trackWait
	index := n.startIndex(isWaitOver, s.arrival)
	if index >= 0 && (isWaitOver || n.hasAllParameters()) {
		if err := n.startFirstRun(n.startQueue.remove(index)); err != nil {
			return err
		}
	}
	// If the queue was full, s is not in it yet. Handle s now, or queue it at the cost of older
	// samples.
	switch {
	case full && n.run.open:
		return n.handleSample(s)
	case full:
		n.enqueue(&n.startQueue, s)
	}
	return nil
}

// startFirstRun opens the first run at s and processes the queued samples.
func (n *Normalizer) startFirstRun(s sample) error {
	if err := n.beginRun("start", s.time); err != nil {
		return err
	}
	// s defines time 0 and is the reference for the others, so it goes first.
	for {
		if err := n.handleSample(s); err != nil {
			return err
		}
		if n.startQueue.empty() {
			return nil
		}
		s = n.startQueue.remove(0)
	}
}

// startIndex returns the index of the queued sample at which the run could start now, or -1. If
// isWaitOver is set, it no longer waits for expected video, unless that video has arrived and only
// lacks a keyframe.
func (n *Normalizer) startIndex(isWaitOver bool, now time.Time) int {
	if v := n.startQueue.first(media.Video); v >= 0 {
		return v
	}
	waitStart := n.video.awaitingKeySince
	awaitingKey := !waitStart.IsZero() && now.Sub(waitStart) < keyframeWait
	expectsVideo := n.video.codec != nil || n.announced.Video
	if awaitingKey || (expectsVideo && !isWaitOver) {
		return -1
	}
	return n.startQueue.first(media.Audio)
}

// hasAllParameters reports whether all expected tracks have parameters. Without an announcement,
// both audio and video are expected.
func (n *Normalizer) hasAllParameters() bool {
	video, audio := n.announced.Video, n.announced.Audio
	if !video && !audio {
		video, audio = true, true
	}
	return (!video || n.video.codec != nil) && (!audio || n.audio.codec != nil)
}

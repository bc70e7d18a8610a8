package convert

import (
	"bytes"
	"time"
)

// Converted audio must keep the source's timestamps, but ffmpeg gets only bare samples. This file
// remembers the timestamps and puts them back on ffmpeg's output.
//
// A position is a count of samples since the start. An anchor ties one position to a timestamp, and
// the following samples are timed by counting from it. Each jump in the source's timestamps adds an
// anchor. Input timestamps (pts) are in samples at the input's rate.

const (
	// maxJitter is how far a timestamp may differ from the time that the sample count implies.
	// Beyond it, samples are added or cut.
	maxJitter = 15 * time.Millisecond
	// A timestamp that differs by more than minDrift, but by no more than maxJitter, shows that the
	// source's clock drifts against its samples. The output's timestamps then follow it by up to one
	// sample in driftDivisor, and the samples stay as they are.
	minDrift     = 3 * time.Millisecond
	driftDivisor = 500
	// maxCorrection is the longest gap or overlap that is corrected in the samples. A longer gap or
	// overlap is passed on as a jump in the timestamps. Package normalize fills such a gap without
	// waiting for ffmpeg.
	maxCorrection = 250 * time.Millisecond
	// maxAnchors bounds the memory that a source with random timestamps can take.
	maxAnchors = 1024
)

// silentSamples has one silent sample of each raw format.
var silentSamples = map[string][]byte{
	"mulaw": {0xff}, "alaw": {0xd5}, "u8": {0x80}, "s16be": {0, 0}, "s16le": {0, 0}, "s24be": {0, 0, 0},
}

// sampleClock maps sample positions to timestamps on the source's clock. It is needed because
// ffmpeg receives the samples without timestamps.
type sampleClock struct {
	rate           int64
	outputRate     int64
	silence        []byte   // one sample of every channel
	writtenSamples int64    // input samples so far
	anchors        []anchor // oldest first; the first one applies to the current output
	driftCredit    int64    // input samples left over from followDrift's last division
}

// anchor records that the input sample at position has the timestamp pts.
type anchor struct{ position, pts int64 }

func newClock(in Input, out Output) sampleClock {
	return sampleClock{
		rate:       int64(in.SampleRate),
		outputRate: int64(out.SampleRate),
		silence:    bytes.Repeat(silentSamples[in.Format], in.Channels),
	}
}

// align returns a copy of samples, padded or cut at the start so that they play at pts. It returns
// nil if the samples must be dropped.
func (c *sampleClock) align(pts int64, samples []byte) []byte {
	sampleBytes := int64(len(c.silence))
	if sampleBytes == 0 || len(c.anchors) >= maxAnchors {
		return nil
	}
	count := int64(len(samples)) / sampleBytes // a partial sample would shift all later ones
	gap := c.gap(pts)
	var pad, cut int64
	switch distance := max(gap, -gap); {
	case len(c.anchors) == 0 || distance > c.sampleCount(maxCorrection):
		c.anchors = append(c.anchors, anchor{c.writtenSamples, pts})
	case distance <= c.sampleCount(maxJitter):
		c.followDrift(gap, count)
	case gap > 0:
		pad = gap
	default:
		cut = min(-gap, count)
	}
	c.writtenSamples += pad + count - cut
	return append(bytes.Repeat(c.silence, int(pad)), samples[cut*sampleBytes:count*sampleBytes]...)
}

// recordFrame records the timestamp and sample count of a compressed frame, which cannot be padded
// or cut. It returns false if the frame must be dropped.
func (c *sampleClock) recordFrame(pts, count int64) bool {
	if len(c.anchors) >= maxAnchors {
		return false
	}
	if gap := c.gap(pts); len(c.anchors) == 0 || max(gap, -gap) > c.sampleCount(maxJitter) {
		c.anchors = append(c.anchors, anchor{c.writtenSamples, pts})
	} else {
		c.followDrift(gap, count)
	}
	c.writtenSamples += count
	return true
}

// followDrift moves the last anchor toward the source's clock, for count samples whose timestamp is
// late by gap.
func (c *sampleClock) followDrift(gap, count int64) {
	if max(gap, -gap) <= c.sampleCount(minDrift) {
		return
	}
	// The anchor may move by one sample for every driftDivisor input samples. The remainder is
	// saved for the next call.
	c.driftCredit += count
	limit := c.driftCredit / driftDivisor
	c.driftCredit %= driftDivisor
	c.anchors[len(c.anchors)-1].pts += min(max(gap, -limit), limit)
}

// gap returns how many samples later than expected pts is. The result is negative if pts is early.
func (c *sampleClock) gap(pts int64) int64 {
	if len(c.anchors) == 0 {
		return 0
	}
	last := c.anchors[len(c.anchors)-1]
	return pts - (last.pts + c.writtenSamples - last.position)
}

// timestamp returns the time of the output sample at the given position. Both values are in samples
// at the output's rate. Positions must not decrease.
func (c *sampleClock) timestamp(position int64) int64 {
	if len(c.anchors) == 0 {
		return position
	}
	for len(c.anchors) > 1 && c.toOutput(c.anchors[1].position) <= position {
		c.anchors = c.anchors[1:]
	}
	return position + c.toOutput(c.anchors[0].pts-c.anchors[0].position)
}

func (c *sampleClock) sampleCount(d time.Duration) int64 {
	return c.rate * int64(d) / int64(time.Second)
}

// toOutput converts a number of input samples to samples at the output's rate.
func (c *sampleClock) toOutput(n int64) int64 {
	// Whole seconds and the remainder are converted separately, so that the product cannot
	// overflow.
	return n/c.rate*c.outputRate + n%c.rate*c.outputRate/c.rate
}

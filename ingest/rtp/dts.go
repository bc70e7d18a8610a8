package rtp

import "slices"

const (
	maxReorderDepth = 16 // the largest decoded picture buffer of H.264 and H.265
	// assumedFrameTicks spaces the first frames of a stream, before its frame rate is known.
	assumedFrameTicks = videoClockRate / 30
)

// dtsExtractor derives decode times from presentation times, because RTP does not carry decode
// times. With a reorder depth of n, the decode times are the sorted presentation times delayed by n
// frames.
//
// mediacommon's extractors count pictures instead. They fail after a lost frame, without IDR frames
// and with picture order count type 1, all of which are common with cameras.
type dtsExtractor struct {
	depth      int                    // declared by the stream, and raised if it reorders more
	pending    []int64                // sorted presentation times not yet used as decode times
	recent     [maxReorderDepth]int64 // the latest presentation times
	frameCount int64                  // frames so far
	lastDTS    int64                  // the previous decode time
}

// settling reports whether the earlier decode times may be too late. They were computed on the
// assumption that the stream starts with its earliest frame. That is wrong if reception starts in
// the middle of a sequence of B-frames.
func (d *dtsExtractor) settling() bool { return d.depth > 0 && d.frameCount <= maxReorderDepth }

// extract returns the decode time of the next frame, given its presentation time.
func (d *dtsExtractor) extract(pts int64) int64 {
	// The first frames have no predecessors to take decode times from, so invent one for each level
	// of reordering.
	if d.frameCount == 0 {
		for n := d.depth; n > 0; n-- {
			d.pending = append(d.pending, pts-int64(n)*assumedFrameTicks)
		}
		d.lastDTS = pts - int64(d.depth+1)*assumedFrameTicks
	}
	// Raise the depth if more of the earlier frames are presented after this one than it allows.
	reorderedFrames := 0
	for _, earlier := range d.recent[:min(d.frameCount, maxReorderDepth)] {
		if earlier > pts {
			reorderedFrames++
		}
	}
	d.depth = max(d.depth, reorderedFrames)
	d.recent[d.frameCount%maxReorderDepth] = pts
	d.frameCount++

	i, _ := slices.BinarySearch(d.pending, pts)
	d.pending = slices.Insert(d.pending, i, pts)
	d.lastDTS++ // decode times must always increase
	if len(d.pending) > d.depth {
		d.lastDTS = max(d.lastDTS, d.pending[0])
		d.pending = slices.Delete(d.pending, 0, 1)
	}
	return d.lastDTS
}

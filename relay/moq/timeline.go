package moq

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// restartGap is the minimum gap in the timeline at a discontinuity. It leaves room for
	// reordered frames.
	restartGap = 300 * time.Millisecond
	// maxRuns is how many runs the timeline remembers. It limits how many discontinuities one track
	// may lag behind another track.
	maxRuns = 8
)

// timeline gives a broadcast one clock that follows real time. The stream's own timestamps may
// restart or pause at a discontinuity. Players that schedule frames by timestamp cannot handle
// that.
type timeline struct {
	mu        sync.Mutex
	runs      []run         // oldest first
	changed   chan struct{} // closed when a run is added
	end       time.Duration // end time of the newest chunk
	arrivedAt time.Time     // when that chunk was first seen
}

// run is the media between two discontinuities, which shares one Init. offset is added to its
// timestamps.
type run struct {
	init   *media.Init
	offset time.Duration
}

func newTimeline(init *media.Init) *timeline {
	return &timeline{runs: []run{{init: init}}, changed: make(chan struct{}), arrivedAt: time.Now()}
}

// current returns the newest Init and a channel that is closed when a newer Init arrives.
func (t *timeline) current() (*media.Init, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.runs[len(t.runs)-1].init, t.changed
}

// place extends the timeline by an item, and returns the offset for the item's timestamps.
func (t *timeline) place(item live.Item) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	offset := t.offset(item)
	if end := offset + item.Chunk.Start() + item.Chunk.Length(); end > t.end {
		t.end, t.arrivedAt = end, time.Now()
	}
	return offset
}

// alternateOffset returns the timestamp offset for an alternate rendition, which uses the same
// timestamps as the main rendition. If the alternate has passed a discontinuity before the main
// rendition, alternateOffset waits for the main rendition. It returns false if the alternate is
// behind the start of the timeline.
func (t *timeline) alternateOffset(ctx context.Context, alternate *media.Init) (offset time.Duration, ok bool) {
	for {
		t.mu.Lock()
		runs, changed := t.runs, t.changed
		t.mu.Unlock()
		newest := runs[len(runs)-1].init
		// The alternate is ahead if it comes from a newer encoder connection (epoch), or has had a
		// discontinuity at a later segment than the start of the newest run.
		ahead := alternate.Epoch.Compare(newest.Epoch) > 0 || (alternate.Discontinuity && alternate.Segment > newest.Segment)
		if !ahead {
			return offsetOfRunWith(runs, alternate)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, false
		}
	}
}

// offsetOfRunWith returns the offset of the run in which an alternate's init begins.
func offsetOfRunWith(runs []run, alternate *media.Init) (offset time.Duration, ok bool) {
	for _, r := range slices.Backward(runs) {
		if r.init.Epoch == alternate.Epoch && r.init.Segment <= alternate.Segment {
			return r.offset, true
		}
	}
	return 0, false
}

// offset returns the offset of an item's run, and starts a run for a new Init. The caller holds
// t.mu.
func (t *timeline) offset(item live.Item) time.Duration {
	for _, r := range t.runs {
		if r.init.Epoch == item.Init.Epoch && r.init.Index == item.Init.Index {
			return r.offset
		}
	}
	// The new run starts after the previous one, leaving a gap as long as the real pause.
	gap := max(restartGap, time.Since(t.arrivedAt))
	offset := max(0, t.end+gap-item.Chunk.Start())
	t.runs = append(t.runs[max(0, len(t.runs)+1-maxRuns):], run{item.Init, offset})
	close(t.changed)
	t.changed = make(chan struct{})
	return offset
}

// shifted returns c.Data with an offset added to its decode time.
func shifted(c *media.Chunk, offset time.Duration) []byte {
	if offset == 0 {
		return c.Data
	}
	data := bytes.Clone(c.Data)
	// The segmenter writes one 64-bit tfdt box (ISO/IEC 14496-12, section 8.8.12) before
	// any samples. Find it by its header (size 20, type, version 1); the decode time follows.
	if _, field, _ := bytes.Cut(data, []byte("\x00\x00\x00\x14tfdt\x01\x00\x00\x00")); len(field) >= 8 {
		binary.BigEndian.PutUint64(field, uint64(c.DTS+offset.Milliseconds()*int64(c.Timescale)/1000))
	}
	return data
}

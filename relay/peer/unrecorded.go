package peer

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// This file sends the Unrecorded flag, which marks media that must not be recorded, to followers.
// Releases up to 0.4.0 reject unknown chunk flags and snapshot fields, but ignore the body of a
// heartbeat. The flag therefore travels in a heartbeat ahead of its media. This also keeps chunk
// frames and their digests the same for followers of every release.

// unrecordedMark starts the body of a heartbeat frame that holds an unrecordedList. The mark is not
// a valid varint, so it cannot be mistaken for a body that lists segment groups (see groups.go).
var unrecordedMark = bytes.Repeat([]byte{0xfe}, 11)

// unrecordedList names the unrecorded segments. It applies to the following frames of its
// connection, until the next list.
type unrecordedList struct {
	segments []uint64
	age      time.Duration // time since the latest unrecorded chunk; set only for a snapshot
}

func (l unrecordedList) append(b []byte) []byte {
	b = append(b, unrecordedMark...)
	b = binary.AppendUvarint(b, uint64(l.age))
	b = binary.AppendUvarint(b, uint64(len(l.segments)))
	for _, n := range l.segments {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// update replaces the list if the body of a heartbeat has a new one.
func (l *unrecordedList) update(heartbeat []byte) error {
	body, ok := bytes.CutPrefix(heartbeat, unrecordedMark)
	if !ok {
		return nil
	}
	r := &reader{b: body}
	*l = unrecordedList{age: r.duration(maxTime)}
	for range r.count(maxSegments) {
		l.segments = append(l.segments, r.number(math.MaxInt64))
	}
	return r.end("unrecorded segments")
}

func (l *unrecordedList) markChunk(c *media.Chunk) {
	c.Unrecorded = slices.Contains(l.segments, c.Segment)
}

func (l *unrecordedList) markSnapshot(snap *live.Snapshot) {
	snap.UnrecordedAge = l.age
	for _, r := range snap.Renditions {
		for _, segment := range r.Segments {
			segment.Unrecorded = slices.Contains(l.segments, segment.Number)
		}
		for _, c := range r.Pending {
			l.markChunk(c)
		}
	}
}

// announceChunk writes the list that a chunk needs, unless the follower has it already. The next
// write reports any error.
func (w *writer) announceChunk(c *media.Chunk) {
	var list unrecordedList
	if c.Unrecorded {
		list.segments = []uint64{c.Segment}
	}
	if !slices.Equal(list.segments, w.unrecorded) {
		w.announce(list)
	}
}

// announceSnapshot is like announceChunk for a snapshot.
func (w *writer) announceSnapshot(snap *live.Snapshot) {
	list := unrecordedList{segments: snap.Unrecorded(), age: snap.UnrecordedAge}
	if len(list.segments) > 0 || len(w.unrecorded) > 0 {
		w.announce(list)
	}
}

func (w *writer) announce(list unrecordedList) {
	w.unrecorded = list.segments
	_ = w.frame(heartbeatFrame, list.append, nil)
}

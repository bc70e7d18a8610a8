package media

import (
	"crypto/sha256"
	"time"
)

// Chunk is the smallest piece of a stream: one moof+mdat of one track, holding one video frame or
// 60-100 ms of audio. It is immutable, and all outputs serve the same bytes. A part or segment can
// end even if its last chunk does not have EndsPart or EndsSegment set. The Segment and Part
// numbers of the next chunk then show the boundary.
type Chunk struct {
	Live  LiveID
	Epoch Epoch
	Seq   uint64 // number of the chunk within its epoch, from 0

	Track       uint32
	DTS         int64  // tfdt: decode time of the first sample, in the track's timescale
	Duration    int64  // sum of the samples' durations, in the track's timescale
	Timescale   uint32 // timescale of the track, so that a chunk is self-contained
	Independent bool   // a decoder may start at its first sample

	Segment     uint64 // media sequence number of the segment that it belongs to
	Part        uint32 // number of the part within the segment
	EndsPart    bool   // the chunk is known to be the last of its part
	EndsSegment bool   // the chunk is known to be the last of its segment
	Unrecorded  bool   // it makes its whole segment unrecorded; see Segment.Unrecorded

	// Data is the moof and mdat. It is immutable. If the bytes are only on another node, Data is
	// nil and RemoteSize is their length. RemoteSize is 0 for a chunk whose bytes are on this node.
	Data       []byte
	RemoteSize int
}

// Size returns the chunk's length in bytes, even if the data is on another node.
func (c *Chunk) Size() int { return len(c.Data) + c.RemoteSize }

// SHA256 computes the hash of Data on each call. It is not precomputed, because hashing is
// expensive on boards without SHA instructions and often unneeded.
func (c *Chunk) SHA256() [sha256.Size]byte { return sha256.Sum256(c.Data) }

// Start is the decode time of the first sample since the start of the epoch's clock.
func (c *Chunk) Start() time.Duration { return TicksToDuration(c.DTS, c.Timescale) }

// Length is the duration of the chunk.
func (c *Chunk) Length() time.Duration { return TicksToDuration(c.Duration, c.Timescale) }

// TicksToDuration converts n ticks of a timescale to a duration, truncated to nanoseconds. It does
// not overflow below 2^63/10^9 seconds.
func TicksToDuration(n int64, timescale uint32) time.Duration {
	ticksPerSecond := int64(timescale)
	if ticksPerSecond == 0 {
		return 0
	}
	sec, rest := n/ticksPerSecond, n%ticksPerSecond
	return time.Duration(sec)*time.Second + time.Duration(rest*int64(time.Second)/ticksPerSecond)
}

// WithoutData returns a copy of c that has its size, but not its bytes.
func (c *Chunk) WithoutData() *Chunk {
	stripped := *c
	stripped.Data, stripped.RemoteSize = nil, c.Size()
	return &stripped
}

// IsVideo reports whether a chunk belongs to one of the init's video tracks.
func (i *Init) IsVideo(c *Chunk) bool {
	for n := range i.Tracks {
		if i.Tracks[n].ID == c.Track {
			return i.Tracks[n].Kind() == Video
		}
	}
	return false
}

package peer

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// This file encodes and decodes the body of a snapshot frame, which gives a follower the state of
// a stream: the index of each rendition's segments, and the pending chunks of its unfinished part.
// A reader does not return errors: fail marks it as failed, and end reports that.

// appendSnapshot appends a snapshot. Each init is written once, ahead of the renditions, which
// refer to it by index.
func appendSnapshot(b []byte, snap *live.Snapshot) []byte {
	var inits []*media.Init
	initIndex := func(i *media.Init) uint64 {
		at := slices.Index(inits, i)
		if at < 0 {
			at = len(inits)
			inits = append(inits, i)
		}
		return uint64(at)
	}
	// Encode the end of the snapshot first, because that collects the inits, which must precede it.
	var tail []byte
	tail = appendFlag(tail, snap.Init != nil)
	if snap.Init != nil {
		tail = binary.AppendUvarint(tail, initIndex(snap.Init))
	}
	tail = binary.AppendUvarint(tail, uint64(len(snap.Renditions)))
	for i := range snap.Renditions {
		tail = appendRendition(tail, &snap.Renditions[i], initIndex)
	}
	b = appendEpoch(b, snap.Epoch)
	b = binary.AppendUvarint(b, snap.Chunks)
	b = binary.AppendUvarint(b, snap.Position.Segment)
	b = appendFlag(b, snap.Position.Discontinuity)
	b = binary.AppendUvarint(b, snap.Position.DiscontinuitySequence)
	b = binary.AppendUvarint(b, uint64(snap.Position.PartTarget))
	b = binary.AppendUvarint(b, uint64(snap.Position.AudioPartTarget))
	b = binary.AppendUvarint(b, snap.Hold)
	b = appendFlag(appendFlag(b, snap.Interrupted), snap.Ended)
	b = binary.AppendUvarint(b, uint64(len(inits)))
	for _, i := range inits {
		b = appendInit(b, i)
	}
	return append(b, tail...)
}

// appendRendition appends one rendition of a snapshot. The callback returns an init's position in
// the snapshot's list of inits.
func appendRendition(b []byte, rendition *live.RenditionSnapshot, initIndex func(*media.Init) uint64) []byte {
	b = appendText(b, string(rendition.ID))
	b = binary.AppendUvarint(b, uint64(rendition.PartTarget))
	b = appendFlag(appendFlag(b, rendition.Fed), rendition.Fresh)
	b = binary.AppendUvarint(b, rendition.Discontinuity)
	b = binary.AppendUvarint(b, uint64(max(rendition.End, 0)))
	b = binary.AppendUvarint(b, rendition.First)
	b = binary.AppendUvarint(b, uint64(max(rendition.Peak, 0)))
	b = binary.AppendUvarint(b, uint64(max(rendition.Bytes, 0)))
	b = binary.AppendUvarint(b, uint64(max(rendition.Listening, 0)))
	b = binary.AppendUvarint(b, uint64(len(rendition.Segments)))
	for _, seg := range rendition.Segments {
		b = appendSegment(b, seg, initIndex)
	}
	b = binary.AppendUvarint(b, uint64(len(rendition.Pending)))
	for _, c := range rendition.Pending {
		b = appendChunk(b, c)
		if c.RemoteSize == 0 { // the chunk's bytes are on this node
			b = appendBytes(b, c.Data)
		}
	}
	return b
}

// appendSegment appends a segment's index entry.
func appendSegment(b []byte, seg *media.Segment, initIndex func(*media.Init) uint64) []byte {
	b = binary.AppendUvarint(b, seg.Number)
	b = binary.AppendUvarint(b, initIndex(seg.Init))
	b = appendFlag(b, seg.Discontinuity)
	b = binary.AppendUvarint(b, seg.DiscontinuitySequence)
	b = binary.AppendVarint(b, seg.Date.UnixNano())
	b = binary.AppendUvarint(b, uint64(max(seg.Start, 0)))
	b = binary.AppendUvarint(b, uint64(seg.Duration))
	b = appendFlag(appendFlag(b, seg.Complete), seg.Independent)
	b = binary.AppendUvarint(b, uint64(len(seg.Parts)))
	for _, p := range seg.Parts {
		b = binary.AppendUvarint(b, uint64(p.Duration))
		b = binary.AppendUvarint(b, uint64(p.Size))
		b = appendFlag(b, p.Independent)
	}
	// Include the hash, because the follower may be asked for the hash before it has the
	// segment's bytes.
	var hash []byte
	if sum, ok := seg.SHA256(); ok {
		hash = sum[:]
	}
	return appendBytes(b, hash)
}

func readSnapshot(id media.LiveID, b []byte) (*live.Snapshot, error) {
	r := &reader{b: b}
	snap := &live.Snapshot{
		Live:   id,
		Epoch:  r.epoch(),
		Chunks: r.number(math.MaxInt64),
		Position: media.Position{
			Segment:               r.number(math.MaxInt64),
			Discontinuity:         r.flag(),
			DiscontinuitySequence: r.number(math.MaxInt64),
			PartTarget:            r.duration(maxPartTarget),
			AudioPartTarget:       r.duration(maxPartTarget),
		},
		Hold:        r.number(math.MaxInt64),
		Interrupted: r.flag(),
		Ended:       r.flag(),
	}
	inits := make([]*media.Init, r.count(maxSegments))
	for k := range inits {
		inits[k] = r.init(id)
	}
	if r.flag() {
		snap.Init = r.initRef(inits)
	}
	for range r.count(maxRenditions) {
		rendition := r.renditionSnapshot(snap, inits)
		if slices.ContainsFunc(snap.Renditions, func(seen live.RenditionSnapshot) bool { return seen.ID == rendition.ID }) {
			r.fail()
		}
		snap.Renditions = append(snap.Renditions, rendition)
	}
	if len(snap.Renditions) == 0 || snap.Renditions[0].ID != media.Main {
		r.fail()
	}
	return snap, r.end("snapshot")
}

// initRef reads an index into inits and returns that init.
func (r *reader) initRef(inits []*media.Init) *media.Init {
	n := r.number(math.MaxInt32)
	if n >= uint64(len(inits)) {
		r.fail()
		return nil
	}
	return inits[n]
}

// renditionSnapshot decodes the output of appendRendition.
func (r *reader) renditionSnapshot(snap *live.Snapshot, inits []*media.Init) live.RenditionSnapshot {
	rendition := live.RenditionSnapshot{
		ID:            r.rendition(),
		PartTarget:    r.duration(maxPartTarget),
		Fed:           r.flag(),
		Fresh:         r.flag(),
		Discontinuity: r.number(math.MaxInt64),
		End:           r.duration(maxTime),
		First:         r.number(math.MaxInt64),
		Peak:          int(r.number(math.MaxInt32)),
		Bytes:         int64(r.number(math.MaxInt64)),
		Listening:     r.duration(maxTime),
	}
	// Fed means that the stream's current init includes the rendition, so there must be such an init.
	if rendition.Fed && snap.Init == nil {
		r.fail()
	}
	var last *media.Segment
	for range r.count(maxSegments) {
		seg := r.segment(inits)
		if r.failed {
			return rendition
		}
		// Segments must be numbered consecutively, and only the last one may be unfinished.
		if last != nil && (seg.Number != last.Number+1 || !last.Complete) {
			r.fail()
			return rendition
		}
		rendition.Segments = append(rendition.Segments, seg)
		last = seg
	}
	lastIsOpen := last != nil && !last.Complete
	pendingCount := r.count(maxPendingChunks)
	if pendingCount > 0 && !lastIsOpen {
		r.fail() // pending chunks need an unfinished segment
	}
	// An unfinished segment must use the stream's current init, and that init must include the
	// rendition (Fed).
	if lastIsOpen && (!rendition.Fed || last.Init != snap.Init) {
		r.fail()
	}
	for range pendingCount {
		c := r.chunk(snap.Live, snap.Epoch)
		if c.RemoteSize == 0 { // the sender had the chunk's bytes
			c.Data = r.bytes(maxMediaFrame)
		}
		if c.Size() == 0 || r.failed {
			r.fail()
			return rendition
		}
		rendition.Pending = append(rendition.Pending, c)
	}
	return rendition
}

// segment decodes a segment's index entry. Its parts have sizes but no bytes.
func (r *reader) segment(inits []*media.Init) *media.Segment {
	seg := &media.Segment{
		Number:                r.number(math.MaxInt64 - 1),
		Init:                  r.initRef(inits),
		Discontinuity:         r.flag(),
		DiscontinuitySequence: r.number(math.MaxInt64),
		Date:                  time.Unix(0, r.signed()).UTC(),
		Start:                 r.duration(maxTime),
		Duration:              r.duration(maxSegmentDuration),
		Complete:              r.flag(),
		Independent:           r.flag(),
	}
	for k := range r.count(maxPartsPerSegment) {
		p := &media.Part{
			Segment:     seg.Number,
			Number:      uint32(k),
			Duration:    r.duration(maxSegmentDuration),
			Size:        int(r.number(maxMediaFrame)),
			Independent: r.flag(),
		}
		if p.Size == 0 {
			r.fail()
		}
		seg.Parts = append(seg.Parts, p)
		seg.Size += p.Size
	}
	if seg.Size > math.MaxInt32 {
		r.fail()
	}
	if seg.Complete {
		seg.Finish()
	}
	switch sum := r.bytes(sha256.Size); {
	case len(sum) == sha256.Size && seg.Complete:
		seg.SetSHA256([sha256.Size]byte(sum))
	case len(sum) > 0:
		r.fail()
	}
	return seg
}

package peer

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// This file encodes and decodes the bodies of init, chunk and snapshot frames.

// cursor is a position in a stream, from which a follower can resume.
type cursor = live.Cursor

// Limits on decoded values, far above anything that package segmenter/cutter produces.
const (
	maxTracks          = 8
	maxSegments        = 8192
	maxPartsPerSegment = 4096
	maxPendingChunks   = 4096
	maxConfigSize      = 64 << 10
	maxInitSize        = 256 << 10
	maxSegmentDuration = 10 * time.Minute
	maxPartTarget      = 10 * time.Second
	maxTime            = time.Duration(math.MaxInt64 / 4) // timestamp within an epoch
)

func appendInit(b []byte, init *media.Init) []byte {
	b = appendEpoch(b, init.Epoch)
	b = binary.AppendUvarint(b, uint64(init.Index))
	b = binary.AppendUvarint(b, uint64(init.PartTarget))
	b = binary.AppendUvarint(b, uint64(init.AudioPartTarget))
	b = binary.AppendUvarint(b, init.Segment)
	b = appendFlag(b, init.Discontinuity)
	b = appendText(b, reasonWithFillers(init))
	b = binary.AppendVarint(b, init.Date.UnixNano())
	b = binary.AppendUvarint(b, uint64(init.Start))
	b = binary.AppendUvarint(b, uint64(len(init.Tracks)))
	for n := range init.Tracks {
		b = appendTrack(b, &init.Tracks[n])
	}
	return appendRenditionList(b, init)
}

// fillersMark separates an init's Reason from its count of fillers, the segments that stand in for
// media during a break. The count is stored inside the reason, because older releases reject an
// init with extra fields but forward the reason unchanged.
const fillersMark = " +"

// reasonWithFillers returns the init's reason with the filler count appended, in at most 64 bytes.
func reasonWithFillers(init *media.Init) string {
	var count string
	if init.CountsFillers {
		count = fillersMark + strconv.FormatUint(init.Fillers, 10)
	}
	return init.Reason[:min(len(init.Reason), 64-len(count))] + count
}

func appendTrack(b []byte, t *media.Track) []byte {
	b = binary.AppendUvarint(b, uint64(t.ID))
	b = append(b, byte(t.Kind()))
	b = appendText(b, t.Codec.Name())
	b = appendBytes(b, t.Codec.Config())
	b = binary.AppendUvarint(b, uint64(t.Timescale))
	b = appendText(b, t.Language)
	b = binary.AppendUvarint(b, uint64(t.Width))
	b = binary.AppendUvarint(b, uint64(t.Height))
	b = binary.AppendUvarint(b, math.Float64bits(t.FrameRate))
	b = binary.AppendUvarint(b, uint64(t.Channels))
	return binary.AppendUvarint(b, uint64(t.Bitrate))
}

func readInit(id media.LiveID, b []byte) (*media.Init, error) {
	r := &reader{b: b}
	init := r.init(id)
	return init, r.end("init")
}

func (r *reader) init(id media.LiveID) *media.Init {
	init := &media.Init{
		Live: id, Epoch: r.epoch(), Index: uint32(r.number(math.MaxUint32)),
		PartTarget: r.duration(maxPartTarget), AudioPartTarget: r.duration(maxPartTarget), Segment: r.number(math.MaxInt64),
		Discontinuity: r.flag(), Reason: r.text(64), Date: time.Unix(0, r.signed()).UTC(), Start: r.duration(maxTime),
		Data: map[media.RenditionID][]byte{},
	}
	// Split off the filler count that reasonWithFillers has appended to the reason.
	if reason, count, ok := strings.Cut(init.Reason, fillersMark); ok {
		if n, ok := m3u8.ParseNumber(count, math.MaxInt64); ok {
			init.Reason, init.Fillers, init.CountsFillers = reason, n, true
		}
	}
	for range r.count(maxTracks) {
		init.Tracks = append(init.Tracks, r.track())
	}
	r.renditionList(init)
	lacksAudioTrack := init.Data[media.AudioOnly] != nil && init.Track(media.Audio) == nil
	if len(init.Tracks) == 0 || init.PartTarget == 0 || len(init.Data[media.Main]) == 0 || lacksAudioTrack {
		r.fail()
	}
	return init
}

func (r *reader) track() media.Track {
	t := media.Track{ID: uint32(r.number(math.MaxUint32))}
	kind := media.Kind(r.byte())
	format, known := codec.Lookup(r.text(16))
	config := r.bytes(maxConfigSize)
	t.Timescale = uint32(r.number(math.MaxUint32))
	t.Language = r.text(16)
	t.Width, t.Height = int(r.number(1<<16)), int(r.number(1<<16))
	t.FrameRate = math.Float64frombits(r.number(math.MaxUint64))
	t.Channels, t.Bitrate = int(r.number(64)), int(r.number(1<<30))
	// The frame rate test is negated so that it also rejects NaN.
	if r.failed || !known || t.ID == 0 || t.Timescale == 0 || !(t.FrameRate >= 0 && t.FrameRate <= 1000) {
		r.fail()
		return media.Track{Codec: unknownCodec{}}
	}
	c, err := format.Parse(config)
	if err != nil {
		r.fail()
		return media.Track{Codec: unknownCodec{}}
	}
	if c.Kind() != kind {
		r.fail()
		return media.Track{Codec: unknownCodec{}}
	}
	t.Codec = c
	return t
}

// unknownCodec is a placeholder for a codec that could not be parsed, used until the frame is
// rejected.
type unknownCodec struct{ media.Codec }

func (unknownCodec) Kind() media.Kind { return 0 }

// Flags of a chunk.
const (
	flagIndependent = 1 << iota
	flagEndsPart
	flagEndsSegment
	flagNoData // the chunk's size is sent instead of its bytes
)

// appendChunk appends a chunk's metadata, except for the stream ID and epoch, which the receiver
// already knows.
func appendChunk(b []byte, c *media.Chunk) []byte {
	var flags byte
	// The list is in the order of the flag constants above.
	for n, f := range []bool{c.Independent, c.EndsPart, c.EndsSegment, c.RemoteSize > 0} {
		if f {
			flags |= 1 << n
		}
	}
	b = append(b, flags)
	b = binary.AppendUvarint(b, c.Seq)
	b = binary.AppendUvarint(b, uint64(c.Track))
	b = binary.AppendUvarint(b, uint64(c.DTS))
	b = binary.AppendUvarint(b, uint64(c.Duration))
	b = binary.AppendUvarint(b, uint64(c.Timescale))
	b = binary.AppendUvarint(b, c.Segment)
	b = binary.AppendUvarint(b, uint64(c.Part))
	if c.RemoteSize > 0 {
		b = binary.AppendUvarint(b, uint64(c.RemoteSize))
	}
	return b
}

// readChunk decodes a chunk frame. The chunk's data aliases b, which is only slightly larger.
func readChunk(id media.LiveID, e media.Epoch, b []byte) (*media.Chunk, error) {
	r := &reader{b: b}
	c := r.chunk(id, e)
	if c.RemoteSize == 0 {
		c.Data, r.b = r.b, nil
	}
	if c.Size() == 0 {
		r.fail()
	}
	return c, r.end("chunk")
}

func (r *reader) chunk(id media.LiveID, e media.Epoch) *media.Chunk {
	flags := r.byte()
	c := &media.Chunk{
		Live:        id,
		Epoch:       e,
		Independent: flags&flagIndependent != 0,
		EndsPart:    flags&flagEndsPart != 0,
		EndsSegment: flags&flagEndsSegment != 0,
		Seq:         r.number(math.MaxInt64),
		Track:       uint32(r.number(math.MaxUint32)),
		DTS:         int64(r.number(math.MaxInt64 / 4)),
		Duration:    int64(r.number(math.MaxUint32)),
		Timescale:   uint32(r.number(math.MaxUint32)),
		Segment:     r.number(math.MaxInt64),
		Part:        uint32(r.number(math.MaxInt32)),
	}
	if flags&flagNoData != 0 {
		c.RemoteSize = int(r.number(maxMediaFrame))
		if c.RemoteSize == 0 {
			r.fail()
		}
	}
	hasUnknownFlags := flags >= flagNoData<<1
	startsTooLate := c.DTS/int64(max(c.Timescale, 1)) > int64(maxTime/time.Second)
	if hasUnknownFlags || c.Timescale == 0 || startsTooLate || c.Length() > maxSegmentDuration {
		r.fail()
	}
	return c
}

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
		b = appendBytes(b, hash)
	}
	b = binary.AppendUvarint(b, uint64(len(rendition.Pending)))
	for _, c := range rendition.Pending {
		b = appendChunk(b, c)
		if c.RemoteSize == 0 {
			b = appendBytes(b, c.Data)
		}
	}
	return b
}

func readSnapshot(id media.LiveID, b []byte) (*live.Snapshot, error) {
	r := &reader{b: b}
	snap := &live.Snapshot{
		Live: id, Epoch: r.epoch(), Chunks: r.number(math.MaxInt64),
		Position: media.Position{
			Segment: r.number(math.MaxInt64), Discontinuity: r.flag(), DiscontinuitySequence: r.number(math.MaxInt64),
			PartTarget: r.duration(maxPartTarget), AudioPartTarget: r.duration(maxPartTarget),
		},
		Hold: r.number(math.MaxInt64), Interrupted: r.flag(), Ended: r.flag(),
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
		ID: r.rendition(), PartTarget: r.duration(maxPartTarget), Fed: r.flag(), Fresh: r.flag(), Discontinuity: r.number(math.MaxInt64),
		End: r.duration(maxTime), First: r.number(math.MaxInt64), Peak: int(r.number(math.MaxInt32)), Bytes: int64(r.number(math.MaxInt64)),
		Listening: r.duration(maxTime),
	}
	if rendition.Fed && snap.Init == nil {
		r.fail()
	}
	for range r.count(maxSegments) {
		seg := r.segment(inits)
		if r.failed {
			return rendition
		}
		// Segments must be numbered consecutively, and only the last one may be unfinished.
		if k := len(rendition.Segments); k > 0 && (seg.Number != rendition.Segments[k-1].Number+1 || !rendition.Segments[k-1].Complete) {
			r.fail()
			return rendition
		}
		rendition.Segments = append(rendition.Segments, seg)
	}
	k := len(rendition.Segments)
	lastIsOpen := k > 0 && !rendition.Segments[k-1].Complete
	pendingCount := r.count(maxPendingChunks)
	// Pending chunks need an unfinished segment. An unfinished segment must use the stream's
	// current init, and that init must include the rendition (Fed).
	if pendingCount > 0 && !lastIsOpen || lastIsOpen && (!rendition.Fed || rendition.Segments[k-1].Init != snap.Init) {
		r.fail()
	}
	for range pendingCount {
		c := r.chunk(snap.Live, snap.Epoch)
		if c.RemoteSize == 0 {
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

func readEpoch(b []byte) (media.Epoch, error) {
	r := &reader{b: b}
	e := r.epoch()
	return e, r.end("mark")
}

func readRoute(b []byte) ([]string, error) {
	r := &reader{b: b}
	hops := r.texts(maxHops)
	if err := r.end("route"); err != nil {
		return nil, err
	}
	if len(hops) == 0 {
		return nil, fmt.Errorf("%w: empty route", errFrame)
	}
	return hops, nil
}

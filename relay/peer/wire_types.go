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

func appendInit(b []byte, i *media.Init) []byte {
	b = appendEpoch(b, i.Epoch)
	b = binary.AppendUvarint(b, uint64(i.Index))
	b = binary.AppendUvarint(b, uint64(i.PartTarget))
	b = binary.AppendUvarint(b, uint64(i.AudioPartTarget))
	b = binary.AppendUvarint(b, i.Segment)
	b = appendFlag(b, i.Discontinuity)
	b = appendText(b, reasonWithFillers(i))
	b = binary.AppendVarint(b, i.Date.UnixNano())
	b = binary.AppendUvarint(b, uint64(i.Start))
	b = binary.AppendUvarint(b, uint64(len(i.Tracks)))
	for n := range i.Tracks {
		b = appendTrack(b, &i.Tracks[n])
	}
	return appendRenditionList(b, i)
}

// fillersMark separates an init's Reason from its count of fillers, the segments that stand in for
// media during a break. The count is stored inside the reason, because older releases reject an
// init with extra fields but forward the reason unchanged.
const fillersMark = " +"

// reasonWithFillers returns the init's reason with the filler count appended, in at most 64 bytes.
func reasonWithFillers(i *media.Init) string {
	var count string
	if i.CountsFillers {
		count = fillersMark + strconv.FormatUint(i.Fillers, 10)
	}
	return i.Reason[:min(len(i.Reason), 64-len(count))] + count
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
	i := r.init(id)
	return i, r.end("init")
}

func (r *reader) init(id media.LiveID) *media.Init {
	i := &media.Init{
		Live: id, Epoch: r.epoch(), Index: uint32(r.number(math.MaxUint32)),
		PartTarget: r.duration(maxPartTarget), AudioPartTarget: r.duration(maxPartTarget), Segment: r.number(math.MaxInt64),
		Discontinuity: r.flag(), Reason: r.text(64), Date: time.Unix(0, r.signed()).UTC(), Start: r.duration(maxTime),
		Data: map[media.RenditionID][]byte{},
	}
	if reason, count, ok := strings.Cut(i.Reason, fillersMark); ok {
		if n, ok := m3u8.ParseNumber(count, math.MaxInt64); ok {
			i.Reason, i.Fillers, i.CountsFillers = reason, n, true
		}
	}
	for range r.count(maxTracks) {
		i.Tracks = append(i.Tracks, r.track())
	}
	r.renditionList(i)
	if len(i.Tracks) == 0 || i.PartTarget == 0 || len(i.Data[media.Main]) == 0 || i.Data[media.AudioOnly] != nil && i.Track(media.Audio) == nil {
		r.fail()
	}
	return i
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
	if r.failed || !known || t.ID == 0 || t.Timescale == 0 || !(t.FrameRate >= 0 && t.FrameRate <= 1000) {
		r.fail()
		return media.Track{Codec: unknownCodec{}}
	}
	c, err := format.Parse(config)
	if err != nil || c.Kind() != kind {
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
	for n, f := range []bool{c.Independent, c.EndsPart, c.EndsSegment, c.Elsewhere > 0} {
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
	if c.Elsewhere > 0 {
		b = binary.AppendUvarint(b, uint64(c.Elsewhere))
	}
	return b
}

// readChunk decodes a chunk frame. The chunk's data aliases b, which is only slightly larger.
func readChunk(id media.LiveID, e media.Epoch, b []byte) (*media.Chunk, error) {
	r := &reader{b: b}
	c := r.chunk(id, e)
	if c.Elsewhere == 0 {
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
		Live: id, Epoch: e, Independent: flags&flagIndependent != 0, EndsPart: flags&flagEndsPart != 0, EndsSegment: flags&flagEndsSegment != 0,
		Seq: r.number(math.MaxInt64), Track: uint32(r.number(math.MaxUint32)),
		DTS: int64(r.number(math.MaxInt64 / 4)), Duration: int64(r.number(math.MaxUint32)), Timescale: uint32(r.number(math.MaxUint32)),
		Segment: r.number(math.MaxInt64), Part: uint32(r.number(math.MaxInt32)),
	}
	if flags&flagNoData != 0 {
		if c.Elsewhere = int(r.number(maxMediaFrame)); c.Elsewhere == 0 {
			r.fail()
		}
	}
	if flags >= flagNoData<<1 || c.Timescale == 0 || c.DTS/int64(max(c.Timescale, 1)) > int64(maxTime/time.Second) || c.Length() > maxSegmentDuration {
		r.fail()
	}
	return c
}

// appendSnapshot appends a snapshot. Each init is written once, ahead of the renditions, which
// refer to it by index.
func appendSnapshot(b []byte, n *live.Snapshot) []byte {
	var inits []*media.Init
	index := func(i *media.Init) uint64 {
		at := slices.Index(inits, i)
		if at < 0 {
			at = len(inits)
			inits = append(inits, i)
		}
		return uint64(at)
	}
	var rest []byte
	rest = appendFlag(rest, n.Init != nil)
	if n.Init != nil {
		rest = binary.AppendUvarint(rest, index(n.Init))
	}
	rest = binary.AppendUvarint(rest, uint64(len(n.Renditions)))
	for i := range n.Renditions {
		rest = appendRendition(rest, &n.Renditions[i], index)
	}
	b = appendEpoch(b, n.Epoch)
	b = binary.AppendUvarint(b, n.Chunks)
	b = binary.AppendUvarint(b, n.Position.Segment)
	b = appendFlag(b, n.Position.Discontinuity)
	b = binary.AppendUvarint(b, n.Position.DiscontinuitySequence)
	b = binary.AppendUvarint(b, uint64(n.Position.PartTarget))
	b = binary.AppendUvarint(b, uint64(n.Position.AudioPartTarget))
	b = binary.AppendUvarint(b, n.Hold)
	b = appendFlag(appendFlag(b, n.Interrupted), n.Ended)
	b = binary.AppendUvarint(b, uint64(len(inits)))
	for _, i := range inits {
		b = appendInit(b, i)
	}
	return append(b, rest...)
}

// appendRendition appends one rendition of a snapshot. The callback returns an init's position in
// the snapshot's list of inits.
func appendRendition(b []byte, o *live.RenditionSnapshot, index func(*media.Init) uint64) []byte {
	b = appendText(b, string(o.ID))
	b = binary.AppendUvarint(b, uint64(o.PartTarget))
	b = appendFlag(appendFlag(b, o.Fed), o.Fresh)
	b = binary.AppendUvarint(b, o.Discontinuity)
	b = binary.AppendUvarint(b, uint64(max(o.End, 0)))
	b = binary.AppendUvarint(b, o.First)
	b = binary.AppendUvarint(b, uint64(max(o.Peak, 0)))
	b = binary.AppendUvarint(b, uint64(max(o.Bytes, 0)))
	b = binary.AppendUvarint(b, uint64(max(o.Listening, 0)))
	b = binary.AppendUvarint(b, uint64(len(o.Segments)))
	for _, g := range o.Segments {
		b = binary.AppendUvarint(b, g.Number)
		b = binary.AppendUvarint(b, index(g.Init))
		b = appendFlag(b, g.Discontinuity)
		b = binary.AppendUvarint(b, g.DiscontinuitySequence)
		b = binary.AppendVarint(b, g.Date.UnixNano())
		b = binary.AppendUvarint(b, uint64(max(g.Start, 0)))
		b = binary.AppendUvarint(b, uint64(g.Duration))
		b = appendFlag(appendFlag(b, g.Complete), g.Independent)
		b = binary.AppendUvarint(b, uint64(len(g.Parts)))
		for _, p := range g.Parts {
			b = binary.AppendUvarint(b, uint64(p.Duration))
			b = binary.AppendUvarint(b, uint64(p.Size))
			b = appendFlag(b, p.Independent)
		}
		// Include the hash, because the follower may be asked for the hash before it has the
		// segment's bytes.
		var known []byte
		if sum, ok := g.SHA256(); ok {
			known = sum[:]
		}
		b = appendBytes(b, known)
	}
	b = binary.AppendUvarint(b, uint64(len(o.Pending)))
	for _, c := range o.Pending {
		b = appendChunk(b, c)
		if c.Elsewhere == 0 {
			b = appendBytes(b, c.Data)
		}
	}
	return b
}

func readSnapshot(id media.LiveID, b []byte) (*live.Snapshot, error) {
	r := &reader{b: b}
	n := &live.Snapshot{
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
		n.Init = r.initRef(inits)
	}
	for range r.count(maxRenditions) {
		o := r.renditionSnapshot(n, inits)
		if slices.ContainsFunc(n.Renditions, func(seen live.RenditionSnapshot) bool { return seen.ID == o.ID }) {
			r.fail()
		}
		n.Renditions = append(n.Renditions, o)
	}
	if len(n.Renditions) == 0 || n.Renditions[0].ID != media.Main {
		r.fail()
	}
	return n, r.end("snapshot")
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
func (r *reader) renditionSnapshot(n *live.Snapshot, inits []*media.Init) live.RenditionSnapshot {
	o := live.RenditionSnapshot{
		ID: r.rendition(), PartTarget: r.duration(maxPartTarget), Fed: r.flag(), Fresh: r.flag(), Discontinuity: r.number(math.MaxInt64),
		End: r.duration(maxTime), First: r.number(math.MaxInt64), Peak: int(r.number(math.MaxInt32)), Bytes: int64(r.number(math.MaxInt64)),
		Listening: r.duration(maxTime),
	}
	if o.Fed && n.Init == nil {
		r.fail()
	}
	for range r.count(maxSegments) {
		g := r.segment(inits)
		if r.failed {
			return o
		}
		if k := len(o.Segments); k > 0 && (g.Number != o.Segments[k-1].Number+1 || !o.Segments[k-1].Complete) {
			r.fail()
			return o
		}
		o.Segments = append(o.Segments, g)
	}
	k := len(o.Segments)
	open := k > 0 && !o.Segments[k-1].Complete
	pending := r.count(maxPendingChunks)
	// Pending chunks need an unfinished segment. An unfinished segment must use the stream's
	// current init, and that init must include the rendition (Fed).
	if pending > 0 && !open || open && (!o.Fed || o.Segments[k-1].Init != n.Init) {
		r.fail()
	}
	for range pending {
		c := r.chunk(n.Live, n.Epoch)
		if c.Elsewhere == 0 {
			c.Data = r.bytes(maxMediaFrame)
		}
		if c.Size() == 0 || r.failed {
			r.fail()
			return o
		}
		o.Pending = append(o.Pending, c)
	}
	return o
}

// segment decodes a segment's index entry. Its parts have sizes but no bytes.
func (r *reader) segment(inits []*media.Init) *media.Segment {
	g := &media.Segment{
		Number: r.number(math.MaxInt64 - 1), Init: r.initRef(inits), Discontinuity: r.flag(), DiscontinuitySequence: r.number(math.MaxInt64),
		Date: time.Unix(0, r.signed()).UTC(), Start: r.duration(maxTime), Duration: r.duration(maxSegmentDuration), Complete: r.flag(), Independent: r.flag(),
	}
	for k := range r.count(maxPartsPerSegment) {
		p := &media.Part{
			Segment: g.Number, Number: uint32(k), Duration: r.duration(maxSegmentDuration), Size: int(r.number(maxMediaFrame)), Independent: r.flag(),
		}
		if p.Size == 0 {
			r.fail()
		}
		g.Parts = append(g.Parts, p)
		g.Size += p.Size
	}
	if g.Size > math.MaxInt32 {
		r.fail()
	}
	if g.Complete {
		g.Finish()
	}
	switch sum := r.bytes(sha256.Size); {
	case len(sum) == sha256.Size && g.Complete:
		g.SetSHA256([sha256.Size]byte(sum))
	case len(sum) > 0:
		r.fail()
	}
	return g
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

package peer

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// This file encodes and decodes the bodies of init and chunk frames. A reader does not return
// errors: fail marks it as failed, and end reports that.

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
		Live:            id,
		Epoch:           r.epoch(),
		Index:           uint32(r.number(math.MaxUint32)),
		PartTarget:      r.duration(maxPartTarget),
		AudioPartTarget: r.duration(maxPartTarget),
		Segment:         r.number(math.MaxInt64),
		Discontinuity:   r.flag(),
		Reason:          r.text(64),
		Date:            time.Unix(0, r.signed()).UTC(),
		Start:           r.duration(maxTime),
		Data:            map[media.RenditionID][]byte{},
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
	hasValidFrameRate := t.FrameRate >= 0 && t.FrameRate <= 1000 // false for NaN
	if r.failed || !known || t.ID == 0 || t.Timescale == 0 || !hasValidFrameRate {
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
	flagNoData // the chunk's size (RemoteSize) is sent instead of its bytes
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

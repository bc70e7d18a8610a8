package remote

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

var errFragment = errors.New("an MP4 fragment is malformed")

// Flags that say whether an optional field of a box is present, named after the box and the field.
const (
	tfhdBaseDataOffset         = 0x1
	tfhdSampleDescriptionIndex = 0x2
	tfhdDefaultDuration        = 0x8
	tfhdDefaultSize            = 0x10

	tfdtHighBits = 1 << 24 // version 1 of the box, whose decode time has 64 bits

	trunDataOffset        = 0x1
	trunFirstSampleFlags  = 0x4
	trunDuration          = 0x100
	trunSize              = 0x200
	trunSampleFlags       = 0x400
	trunCompositionOffset = 0x800
)

type mp4Track struct {
	codec                        media.Codec
	timescale                    uint32
	defaultDuration, defaultSize uint32
	nextDTS                      int64
}

// parseInit returns the first video and audio track of an init segment, by ID.
func parseInit(data []byte) (map[uint32]*mp4Track, error) {
	// An encrypted track has a protection scheme box (sinf) that names its original format (frma).
	if bytes.Contains(data, []byte("sinf")) && bytes.Contains(data, []byte("frma")) {
		return nil, errEncrypted
	}
	var init fmp4.Init
	if err := init.Unmarshal(bytes.NewReader(data)); err != nil {
		return nil, fmt.Errorf("parse init segment: %w", err)
	}
	tracks := map[uint32]*mp4Track{}
	hasTrack := map[bool]bool{} // by IsVideo: whether a video or an audio track has been chosen
	for _, t := range init.Tracks {
		if t.Codec == nil || t.TimeScale == 0 || hasTrack[t.Codec.IsVideo()] {
			continue
		}
		c, err := codec.FromSampleEntry(t.Codec)
		if err != nil {
			return nil, err
		}
		tracks[uint32(t.ID)] = &mp4Track{codec: c, timescale: t.TimeScale}
		hasTrack[t.Codec.IsVideo()] = true
	}
	if len(tracks) == 0 {
		return nil, errors.New("the init segment has no audio or video")
	}
	// Each trex box holds a track's ID, followed by the defaults for its samples.
	for _, box := range boxes(firstBox(firstBox(data, "moov"), "mvex"), "trex") {
		trex := newFields(box)
		if t := tracks[trex.next()]; t != nil {
			trex.next() // default_sample_description_index
			t.defaultDuration, t.defaultSize = trex.next(), trex.next()
		}
	}
	return tracks, nil
}

// parseFragments emits copies of a segment's samples (ISO/IEC 14496-12, section 8.8). The parser in
// mediacommon ignores the init segment's defaults, and does not bound a segment's samples.
//
// Each moof box has one traf box per track. In a traf, tfhd holds the track ID and sample defaults,
// tfdt the first decode time, and each trun a list of samples.
func parseFragments(data []byte, tracks map[uint32]*mp4Track, emit func(ingest.Packet) error) error {
	r := sampleReader{data: data, tracks: tracks, emit: emit, bytesLeft: int64(len(data))}
	for moofStart, moof := range boxes(data, "moof") {
		for _, traf := range boxes(moof, "traf") {
			if err := r.readTraf(traf, moofStart); err != nil {
				return err
			}
		}
	}
	return nil
}

// sampleReader emits the samples of one segment.
type sampleReader struct {
	data   []byte // the whole segment
	tracks map[uint32]*mp4Track
	emit   func(ingest.Packet) error

	position int64 // of the next sample in data
	frames   int
	// bytesLeft limits the total size of the samples to that of the segment. Otherwise, samples that
	// all point to the same bytes could make the copies far larger than the input.
	bytesLeft int64
}

// readTraf emits one track's samples from the moof box at position moofStart.
func (r *sampleReader) readTraf(traf []byte, moofStart int64) error {
	tfhd := newFields(firstBox(traf, "tfhd"))
	t := r.tracks[tfhd.next()]
	if t == nil {
		return nil // a track that parseInit did not choose
	}
	if tfhd.flags&tfhdBaseDataOffset != 0 { // forbidden by RFC 8216, section 3.3
		return errFragment
	}
	tfhd.optional(tfhdSampleDescriptionIndex, 0)
	defaultDuration := tfhd.optional(tfhdDefaultDuration, t.defaultDuration)
	defaultSize := tfhd.optional(tfhdDefaultSize, t.defaultSize)
	if tfdt := newFields(firstBox(traf, "tfdt")); !tfdt.truncated {
		high := tfdt.optional(tfdtHighBits, 0)
		low := tfdt.next()
		t.nextDTS = int64(high)<<32 | int64(low)
	}
	r.position = moofStart
	for _, box := range boxes(traf, "trun") {
		trun := newFields(box)
		count := trun.next()
		// Without a data_offset, the samples follow those of the previous trun.
		dataOffset := trun.optional(trunDataOffset, uint32(r.position-moofStart))
		r.position = moofStart + int64(int32(dataOffset))
		trun.optional(trunFirstSampleFlags, 0)
		for range count {
			if err := r.readSample(t, &trun, defaultDuration, defaultSize); err != nil {
				return err
			}
		}
	}
	return nil
}

// readSample reads the next entry of a trun box and emits its sample.
func (r *sampleReader) readSample(t *mp4Track, trun *fields, defaultDuration, defaultSize uint32) error {
	duration := trun.optional(trunDuration, defaultDuration)
	size := int64(trun.optional(trunSize, defaultSize))
	trun.optional(trunSampleFlags, 0)
	compositionOffset := int32(trun.optional(trunCompositionOffset, 0))

	r.bytesLeft -= size
	isOutside := r.position < 0 || r.position+size > int64(len(r.data))
	if trun.truncated || isOutside || r.bytesLeft < 0 {
		return errFragment
	}
	r.frames++
	if r.frames > maxSegmentFrames {
		return errTooManyFrames
	}
	p := ingest.Packet{
		Kind:      t.codec.Kind(),
		Timescale: t.timescale,
		DTS:       t.nextDTS,
		PTS:       t.nextDTS + int64(compositionOffset),
		Data:      bytes.Clone(r.data[r.position : r.position+size]),
	}
	if err := r.emit(p); err != nil {
		return err
	}
	r.position += size
	t.nextDTS += int64(duration)
	return nil
}

// boxes returns the offset and content of each box with the given name.
func boxes(data []byte, name string) iter.Seq2[int64, []byte] {
	return func(yield func(int64, []byte) bool) {
		for rest := data; len(rest) >= 8; {
			size, header := uint64(binary.BigEndian.Uint32(rest)), uint64(8)
			if size == 1 && len(rest) >= 16 { // a 64-bit size follows the name
				size, header = binary.BigEndian.Uint64(rest[8:]), 16
			}
			if size < header || size > uint64(len(rest)) {
				return
			}
			if string(rest[4:8]) == name && !yield(int64(len(data)-len(rest)), rest[header:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

func firstBox(data []byte, name string) []byte {
	for _, content := range boxes(data, name) {
		return content
	}
	return nil
}

// fields reads the 32-bit fields of a box that starts with a version and flags.
type fields struct {
	rest      []byte
	flags     uint32 // with the version in the top byte
	truncated bool
}

func newFields(box []byte) fields {
	f := fields{rest: box}
	f.flags = f.next()
	return f
}

func (f *fields) next() (v uint32) {
	f.truncated = len(f.rest) < 4
	if !f.truncated {
		v, f.rest = binary.BigEndian.Uint32(f.rest), f.rest[4:]
	}
	return v
}

// optional reads a field that is present only if flag is set, and otherwise returns fallback.
// Callers skip a field by ignoring the result.
func (f *fields) optional(flag, fallback uint32) uint32 {
	if f.flags&flag == 0 {
		return fallback
	}
	return f.next()
}

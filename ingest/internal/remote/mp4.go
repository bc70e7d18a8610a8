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
	// found has the key true once there is a video track, and false once there is an audio track.
	tracks, found := map[uint32]*mp4Track{}, map[bool]bool{}
	for _, t := range init.Tracks {
		if t.Codec == nil || t.TimeScale == 0 || found[t.Codec.IsVideo()] {
			continue
		}
		c, err := codec.FromSampleEntry(t.Codec)
		if err != nil {
			return nil, err
		}
		tracks[uint32(t.ID)], found[t.Codec.IsVideo()] = &mp4Track{codec: c, timescale: t.TimeScale}, true
	}
	if len(tracks) == 0 {
		return nil, errors.New("the init segment has no audio or video")
	}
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
// tfdt the first decode time, and each trun a list of samples. The hexadecimal numbers below are
// the flags that say whether an optional field is present.
func parseFragments(data []byte, tracks map[uint32]*mp4Track, emit func(ingest.Packet) error) error {
	// unused limits the total size of the samples to that of the segment. Otherwise, samples that
	// all point to the same bytes could make the copies far larger than the input.
	unused, frames := int64(len(data)), 0
	for start, moof := range boxes(data, "moof") {
		for _, traf := range boxes(moof, "traf") {
			tfhd := newFields(firstBox(traf, "tfhd"))
			t := tracks[tfhd.next()]
			if t == nil {
				continue
			}
			if tfhd.flags&0x1 != 0 { // RFC 8216, section 3.3, forbids a base_data_offset
				return errFragment
			}
			tfhd.optional(0x2, 0) // sample_description_index
			defaultDuration, defaultSize := tfhd.optional(0x8, t.defaultDuration), tfhd.optional(0x10, t.defaultSize)
			if tfdt := newFields(firstBox(traf, "tfdt")); !tfdt.truncated {
				t.nextDTS = int64(tfdt.optional(1<<24, 0))<<32 | int64(tfdt.next()) // 64 bits in version 1
			}
			at := start
			for _, box := range boxes(traf, "trun") {
				trun := newFields(box)
				count := trun.next()
				// at is the position of the next sample. Without a data_offset, it stays after the
				// previous run.
				at = start + int64(int32(trun.optional(0x1, uint32(at-start))))
				trun.optional(0x4, 0) // first_sample_flags
				for range count {
					duration, size := trun.optional(0x100, defaultDuration), int64(trun.optional(0x200, defaultSize))
					trun.optional(0x400, 0) // sample_flags
					// The last field is sample_composition_time_offset.
					pts := t.nextDTS + int64(int32(trun.optional(0x800, 0)))
					unused -= size
					if trun.truncated || at < 0 || at+size > int64(len(data)) || unused < 0 {
						return errFragment
					}
					frames++
					if frames > maxSegmentFrames {
						return errTooManyFrames
					}
					p := ingest.Packet{
						Kind:      t.codec.Kind(),
						Timescale: t.timescale,
						DTS:       t.nextDTS,
						PTS:       pts,
						Data:      bytes.Clone(data[at : at+size]),
					}
					if err := emit(p); err != nil {
						return err
					}
					at, t.nextDTS = at+size, t.nextDTS+int64(duration)
				}
			}
		}
	}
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

// optional reads a field that is present only if flag is set.
func (f *fields) optional(flag, fallback uint32) uint32 {
	if f.flags&flag == 0 {
		return fallback
	}
	return f.next()
}

package hlscheck

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
)

// initSegment is a parsed init segment.
type initSegment struct {
	brands []string
	tracks map[uint32]track
}

type track struct {
	video         bool
	avc           bool
	frameTicks    func(frame []byte) uint32 // an audio frame's decoded length; nil if unknown
	timescale     uint32
	codec         string // RFC 6381 string or its prefix; empty if unknown
	width, height int
	trex          *mp4.TrexBox
}

func (i *initSegment) video() *track {
	for _, t := range i.tracks {
		if t.video {
			return &t
		}
	}
	return nil
}

func parseInit(data []byte) (*initSegment, error) {
	f, err := mp4.DecodeFile(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if f.Ftyp == nil || f.Moov == nil || f.Moov.Mvex == nil || len(f.Children) != 2 {
		return nil, errors.New("expected the ftyp and moov of a fragmented MP4")
	}
	i := &initSegment{brands: append([]string{f.Ftyp.MajorBrand()}, f.Ftyp.CompatibleBrands()...), tracks: map[uint32]track{}}
	for _, trak := range f.Moov.Traks {
		t, err := parseTrack(trak, f.Moov.Mvex)
		if err != nil {
			return nil, err
		}
		i.tracks[trak.Tkhd.TrackID] = t
	}
	if len(i.tracks) == 0 {
		return nil, errors.New("no track")
	}
	return i, nil
}

func parseTrack(trak *mp4.TrakBox, mvex *mp4.MvexBox) (track, error) {
	id := trak.Tkhd.TrackID
	t := track{timescale: trak.Mdia.Mdhd.Timescale}
	t.trex, _ = mvex.GetTrex(id)
	if t.trex == nil || t.timescale == 0 {
		return t, fmt.Errorf("track %d has no trex or no timescale", id)
	}
	stsd := trak.Mdia.Minf.Stbl.Stsd
	switch trak.Mdia.Hdlr.HandlerType {
	case "vide":
		t.video = true
		if x := stsd.AvcX; x != nil && x.AvcC != nil {
			c := x.AvcC
			t.avc = true
			t.codec = fmt.Sprintf("avc1.%02x%02x%02x", c.AVCProfileIndication, c.ProfileCompatibility, c.AVCLevelIndication)
			// RESOLUTION is the display size, which differs from the coded size if pixels are
			// not square. The header has it in 16.16 fixed point.
			t.width, t.height = int(trak.Tkhd.Width>>16), int(trak.Tkhd.Height>>16)
		}
	case "soun":
		t.frameTicks = audioFrameTicks(stsd)
		if stsd.Mp4a != nil {
			t.codec = "mp4a.40." // the object type is not checked
		}
	default:
		return t, fmt.Errorf("track %d is of kind %q", id, trak.Mdia.Hdlr.HandlerType)
	}
	return t, nil
}

// chunk is one moof+mdat.
type chunk struct {
	track       uint32
	video       bool
	dts         uint64
	duration    uint64
	timescale   uint32
	key         bool // a sample is an IDR picture, or marked as sync
	independent bool // key is true, or a sample is a recovery point
	checksum    [sha256.Size]byte
	// audioGaps is how many audio frames have a duration other than their decoded length.
	audioGaps int
}

func (c *chunk) length() time.Duration { return ticks(c.duration, c.timescale) }

// ticks converts n ticks to a duration. It converts whole seconds separately, to avoid an overflow.
func ticks(n uint64, timescale uint32) time.Duration {
	ts := uint64(timescale)
	return time.Duration(n/ts)*time.Second + time.Duration(n%ts*uint64(time.Second)/ts)
}

// parseChunks parses a sequence of complete chunks, each with one track.
func parseChunks(init *initSegment, data []byte) ([]chunk, error) {
	var chunks []chunk
	r := bytes.NewReader(data)
	for r.Len() > 0 {
		from := len(data) - r.Len()
		moof, err := mp4.DecodeBox(uint64(from), r)
		if err != nil {
			return nil, err
		}
		mdat, err := mp4.DecodeBox(uint64(len(data)-r.Len()), r)
		if err != nil {
			return nil, fmt.Errorf("after the %s at %d: %w", moof.Type(), from, err)
		}
		if moof.Type() != "moof" || mdat.Type() != "mdat" {
			return nil, fmt.Errorf("%s and %s at %d, not moof and mdat", moof.Type(), mdat.Type(), from)
		}
		var f mp4.Fragment
		f.AddChild(moof)
		f.AddChild(mdat)
		c, err := parseChunk(init, &f)
		if err != nil {
			return nil, fmt.Errorf("chunk at %d: %w", from, err)
		}
		c.checksum = sha256.Sum256(data[from : len(data)-r.Len()])
		chunks = append(chunks, c)
	}
	if len(chunks) == 0 {
		return nil, errors.New("no chunk")
	}
	return chunks, nil
}

func parseChunk(init *initSegment, f *mp4.Fragment) (c chunk, err error) {
	if len(f.Moof.Trafs) != 1 {
		return c, fmt.Errorf("%d tracks", len(f.Moof.Trafs))
	}
	traf := f.Moof.Traf
	t, ok := init.tracks[traf.Tfhd.TrackID]
	if !ok || traf.Tfdt == nil {
		return c, fmt.Errorf("track %d is not in the init, or has no tfdt", traf.Tfhd.TrackID)
	}
	samples, err := f.GetFullSamples(t.trex)
	if err != nil {
		return c, err
	}
	if len(samples) == 0 {
		return c, errors.New("no sample")
	}
	c = chunk{track: traf.Tfhd.TrackID, video: t.video, dts: traf.Tfdt.BaseMediaDecodeTime(), timescale: t.timescale}
	for i := range samples {
		s := &samples[i]
		if s.Dur == 0 || s.Size == 0 {
			return c, fmt.Errorf("sample %d has %d ticks and %d bytes", i, s.Dur, s.Size)
		}
		c.duration += uint64(s.Dur)
		if !t.video {
			c.key, c.independent = true, true
			if t.frameTicks != nil && t.frameTicks(s.Data) != s.Dur {
				c.audioGaps++
			}
			continue
		}
		key, recovery, err := classifyVideoSample(s, t.avc)
		if err != nil {
			return c, fmt.Errorf("sample %d: %w", i, err)
		}
		c.key = c.key || key
		c.independent = c.independent || key || recovery
	}
	return c, nil
}

// classifyVideoSample reports whether a sample is a keyframe, and whether it is a recovery point. In
// H.264, a recovery point is independent, but only an IDR picture is a keyframe. For other codecs,
// the sample's sync flag is trusted.
func classifyVideoSample(s *mp4.FullSample, isH264 bool) (key, recovery bool, err error) {
	isSync := !mp4.DecodeSampleFlags(s.Flags).SampleIsNonSync
	if !isH264 {
		return isSync, false, nil
	}
	idr, recovery, err := scanAccessUnit(s.Data)
	if err != nil {
		return false, false, err
	}
	lacksSyncFlag := idr && !isSync
	hasWrongSyncFlag := isSync && !idr && !recovery
	if lacksSyncFlag || hasWrongSyncFlag {
		return false, false, fmt.Errorf("IDR picture %v, recovery point %v, sync sample %v", idr, recovery, isSync)
	}
	return idr, recovery, nil
}

// scanAccessUnit looks for an IDR picture and for a recovery point SEI in H.264 NAL units with
// lengths of four bytes (ISO/IEC 14496-10, sections 7.3.1 and D.1.8).
func scanAccessUnit(b []byte) (idr, recovery bool, err error) {
	for len(b) > 0 {
		if len(b) < 5 {
			return false, false, errors.New("truncated NAL unit")
		}
		n := uint64(b[0])<<24 | uint64(b[1])<<16 | uint64(b[2])<<8 | uint64(b[3])
		if n == 0 || n > uint64(len(b)-4) {
			return false, false, fmt.Errorf("a NAL unit of %d bytes in %d", n, len(b)-4)
		}
		switch nal := b[4 : 4+n]; nal[0] & 0x1f {
		case 5: // IDR slice
			idr = true
		case 6: // SEI
			recovery = recovery || hasRecoveryPoint(nal[1:])
		}
		b = b[4+n:]
	}
	return idr, recovery, nil
}

// hasRecoveryPoint reports whether an SEI payload has a recovery point message (type 6). Each
// message starts with its type and its size, in which every 0xff byte adds 255. 0x80 ends the
// payload.
func hasRecoveryPoint(sei []byte) bool {
	for len(sei) > 1 && sei[0] != 0x80 {
		var field [2]int // type and size
		for i := range field {
			for len(sei) > 0 && sei[0] == 0xff {
				field[i] += 255
				sei = sei[1:]
			}
			if len(sei) == 0 {
				return false
			}
			field[i] += int(sei[0])
			sei = sei[1:]
		}
		if field[0] == 6 {
			return true
		}
		sei = sei[min(field[1], len(sei)):]
	}
	return false
}

// isOrdered reports whether chunks are sorted by start time, audio first on a tie.
func isOrdered(chunks []chunk) bool {
	return slices.IsSortedFunc(chunks, func(a, b chunk) int {
		// Starts are compared as fractions: rounding must not make or break a tie.
		x, y := a.dts*uint64(b.timescale), b.dts*uint64(a.timescale)
		switch {
		case x < y || x == y && !a.video && b.video:
			return -1
		case x > y || x == y && a.video && !b.video:
			return 1
		}
		return 0
	})
}

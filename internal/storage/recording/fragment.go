package recording

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Flags of the tfhd and trun boxes and of samples (ISO/IEC 14496-12, sections 8.8.7, 8.8.8 and
// 8.8.3.1).
const (
	tfhdBaseOffset  = 0x000001
	tfhdDescription = 0x000002
	tfhdDuration    = 0x000008
	tfhdSize        = 0x000010
	tfhdFlags       = 0x000020
	tfhdBaseIsMoof  = 0x020000

	trunDataOffset = 0x000001 // the box has the position of the samples' data
	trunFirstFlags = 0x000004
	trunDuration   = 0x000100
	trunSize       = 0x000200
	trunFlags      = 0x000400
	trunOffset     = 0x000800 // each sample has a composition offset

	nonSync           = 0x010000
	independentSample = 0x02000000 // sample_depends_on 2
)

// Size limits in bytes. The smallest chunk is a moof with its required boxes and an empty mdat.
// maxMoof is far larger than the moof of one video frame or of 100 ms of audio.
const (
	minMoof  = boxHeaderSize + 16 + boxHeaderSize + 16 + 20 + 20 // moof, mfhd, traf, tfhd, tfdt, trun
	minChunk = minMoof + boxHeaderSize
	maxMoof  = 64 << 10
)

// fragment is a chunk's parsed moof. It has one track and one trun, as segmenter/cmaf writes it.
type fragment struct {
	track        uint32
	dts          int64
	dtsOffset    int   // byte offset of dts within the moof
	duration     int64 // total duration of the samples, in the track's timescale
	payloadBytes int64 // total size of the samples in bytes
	samples      int
	independent  bool // the first sample is a sync sample

	// Defaults for sample fields that trun omits.
	defaultDuration, defaultSize, defaultFlags, firstFlags uint32
	trunFields                                             uint32 // flags of trun
	// sampleTable holds trun's per-sample fields. It aliases the input.
	sampleTable []byte
}

// fragmentSample is one sample of a fragment.
type fragmentSample struct {
	duration, size, flags uint32
	offset                int32 // presentation time minus decode time
}

var errLayout = fmt.Errorf("unexpected chunk layout: %w", ErrDamaged)

// parseFragment parses a moof. The result aliases b. Errors wrap ErrDamaged.
func parseFragment(b []byte) (f fragment, err error) {
	if err := f.parse(b); err != nil {
		return fragment{}, fmt.Errorf("read moof: %w", err)
	}
	return f, nil
}

// parse fills in f from the moof box b.
func (f *fragment) parse(b []byte) error {
	// Accept only moof{mfhd traf{tfhd tfdt trun}}, the layout that a download can rewrite.
	// Each box starts with a 4-byte size and a 4-byte name. The moof is at offset 0, the mfhd at 8,
	// the traf at 24, and the traf's first child at 32.
	if len(b) < minMoof || string(b[4:8]) != "moof" || string(b[12:16]) != "mfhd" || string(b[28:32]) != "traf" {
		return errLayout
	}
	u32 := binary.BigEndian.Uint32
	// The moof must fill b, its mfhd must have 16 bytes, and the traf at offset 24 must fill the
	// rest.
	if u32(b) != uint32(len(b)) || u32(b[8:]) != 16 || uint64(u32(b[24:])) != uint64(len(b)-24) {
		return errLayout
	}
	tfhd := cutBox(b[32:], "tfhd")
	tfdt := cutBox(b[32+len(tfhd):], "tfdt")
	trun := cutBox(b[32+len(tfhd)+len(tfdt):], "trun")
	// The tfdt must have version 1, with a 64-bit time, and no box may follow the trun.
	if len(tfdt) != 20 || tfdt[8] != 1 || 32+len(tfhd)+len(tfdt)+len(trun) != len(b) {
		return errLayout
	}
	if err := f.parseTfhd(tfhd); err != nil {
		return err
	}
	dts := binary.BigEndian.Uint64(tfdt[12:])
	// The limit leaves room to compute with the time without an overflow.
	if dts > math.MaxInt64/4 {
		return errLayout
	}
	f.dts, f.dtsOffset = int64(dts), 32+len(tfhd)+12
	return f.parseTrun(trun, len(b))
}

// cutBox returns the box at the start of b, or nil if it is malformed or has another name.
func cutBox(b []byte, name string) []byte {
	if len(b) < boxHeaderSize || string(b[4:boxHeaderSize]) != name {
		return nil
	}
	size := binary.BigEndian.Uint32(b)
	if size < boxHeaderSize || uint64(size) > uint64(len(b)) {
		return nil
	}
	return b[:size]
}

// parseTfhd parses the tfhd box.
func (f *fragment) parseTfhd(b []byte) error {
	// After the box header come the version and 24 bits of flags at offset 8, and the track ID at 12.
	// The optional defaults follow from offset 16.
	if len(b) < 16 {
		return errLayout
	}
	u32 := binary.BigEndian.Uint32
	flags := u32(b[8:]) & 0xffffff
	f.track = u32(b[12:])
	if flags&(tfhdBaseOffset|tfhdDescription) != 0 {
		return errLayout
	}
	b = b[16:]
	for _, field := range [...]struct {
		flag uint32
		dst  *uint32
	}{{tfhdDuration, &f.defaultDuration}, {tfhdSize, &f.defaultSize}, {tfhdFlags, &f.defaultFlags}} {
		if flags&field.flag == 0 {
			continue
		}
		if len(b) < 4 {
			return errLayout
		}
		*field.dst, b = u32(b), b[4:]
	}
	if len(b) > 0 {
		return errLayout
	}
	return nil
}

// parseTrun parses the trun box and totals the samples, whose data must directly follow the mdat
// header.
func (f *fragment) parseTrun(b []byte, moofSize int) error {
	// After the box header come the version and 24 bits of flags at offset 8, the sample count at 12,
	// and the data offset at 16. The samples follow from offset 20.
	if len(b) < 20 {
		return errLayout
	}
	u32 := binary.BigEndian.Uint32
	f.trunFields = u32(b[8:]) & 0xffffff
	count := u32(b[12:])
	// maxMoof is a size in bytes, but also serves as a generous limit on the number of samples.
	dataFollowsMdatHeader := f.trunFields&trunDataOffset != 0 && u32(b[16:]) == uint32(moofSize+boxHeaderSize)
	if !dataFollowsMdatHeader || count == 0 || count > maxMoof {
		return errLayout
	}
	f.samples, f.sampleTable = int(count), b[20:]
	f.firstFlags = f.defaultFlags
	if f.trunFields&trunFirstFlags != 0 {
		if len(f.sampleTable) < 4 {
			return errLayout
		}
		f.firstFlags, f.sampleTable = u32(f.sampleTable), f.sampleTable[4:]
	}
	if len(f.sampleTable) != f.samples*f.stride() {
		return errLayout
	}
	for i := range f.samples {
		s := f.sample(i)
		f.duration += int64(s.duration)
		f.payloadBytes += int64(s.size)
	}
	f.independent = f.sample(0).flags&nonSync == 0
	return nil
}

// stride returns the number of bytes per sample in trun.
func (f *fragment) stride() int {
	n := 0
	for _, field := range [...]uint32{trunDuration, trunSize, trunFlags, trunOffset} {
		if f.trunFields&field != 0 {
			n += 4
		}
	}
	return n
}

// sample returns sample i, with defaults applied.
func (f *fragment) sample(i int) fragmentSample {
	s := fragmentSample{duration: f.defaultDuration, size: f.defaultSize, flags: f.defaultFlags}
	if i == 0 {
		s.flags = f.firstFlags
	}
	b := f.sampleTable[i*f.stride():]
	next := func(flag uint32, to *uint32) {
		if f.trunFields&flag != 0 {
			*to, b = binary.BigEndian.Uint32(b), b[4:]
		}
	}
	var offset uint32
	next(trunDuration, &s.duration)
	next(trunSize, &s.size)
	next(trunFlags, &s.flags)
	next(trunOffset, &offset)
	s.offset = int32(offset)
	return s
}

// rescale converts ticks from one timescale to another, rounding toward zero.
func rescale(n int64, from, to uint32) int64 {
	if from == to || from == 0 {
		return n
	}
	f, t := int64(from), int64(to)
	// This is n*t/f, split so that the product does not overflow.
	return n/f*t + n%f*t/f
}

package recording

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"shoal/internal/media"
)

// This file builds a progressive MP4's header (see progressive.go) as a list of parts. The "long
// tables", which can have an entry for every sample, are too large to keep in memory. Their parts
// only name a block, which is encoded when it is read; see sampleTables.

// headerPart is a range of a progressive MP4's header. It is either bytes in memory, a block of a
// track's long table, or zeros if neither data nor track is set.
type headerPart struct {
	size int64
	data []byte

	// The remaining fields identify the block of a long table.
	mp4   *MP4 // has the track
	track *outTrack
	table longTable
	block int
}

// headerParts is a sequence of boxes, or the contents of one.
type headerParts []headerPart

// literal returns parts that consist of b.
func literal(b []byte) headerParts { return headerParts{{size: int64(len(b)), data: b}} }

// nest returns a box with the given contents.
func nest(name string, contents ...headerParts) headerParts {
	body := slices.Concat(contents...)
	return append(literal(appendBoxHeader(nil, boxHeaderSize+body.size(), name)), body...)
}

func (parts headerParts) size() (n int64) {
	for i := range parts {
		n += parts[i].size
	}
	return n
}

// offsets returns the position of each part.
func (parts headerParts) offsets() []int64 {
	offsets := make([]int64, len(parts))
	for i := 1; i < len(parts); i++ {
		offsets[i] = offsets[i-1] + parts[i-1].size
	}
	return offsets
}

// progressiveHeader returns everything before the first sample. The sample tables must be complete.
func (m *MP4) progressiveHeader() (headerParts, error) {
	moov, err := m.progressiveMoov()
	if err != nil {
		return nil, err
	}
	mediaSize := m.size - m.progressive.headerSize
	mdat := appendBoxHeader(nil, boxHeaderSize+mediaSize, "mdat")
	if boxHeaderSize+mediaSize > math.MaxUint32 {
		// A size of 1 means that a 64-bit size follows the name.
		mdat = binary.BigEndian.AppendUint64(appendBoxHeader(nil, 1, "mdat"), uint64(boxHeaderSize+8+mediaSize))
	}
	unused := m.progressive.headerSize - int64(len(m.head)) - moov.size() - int64(len(mdat))
	if unused < boxHeaderSize || moov.size() > math.MaxUint32 {
		return nil, fmt.Errorf("the sample tables do not fit in the header: %w", ErrDamaged)
	}
	return slices.Concat(literal(m.head), moov, padding(unused), literal(mdat)), nil
}

// padding returns free boxes of the given total size, which must be at least boxHeaderSize.
func padding(size int64) (parts headerParts) {
	// GStreamer refuses a box above 32 MiB, except mdat. Split off a box only while more than two
	// steps remain, so that the last box is never too small for its header.
	const step = 8 << 20
	for size > 0 {
		boxSize := size
		if size > 2*step {
			boxSize = step
		}
		parts = append(parts, nest("free", headerParts{{size: boxSize - boxHeaderSize}})...)
		size -= boxSize
	}
	return parts
}

// progressiveMoov returns the moov box. It leaves out tracks without samples.
func (m *MP4) progressiveMoov() (headerParts, error) {
	all := m.progressiveTracks()
	nextID := uint32(len(all) + 1)
	tracks := slices.DeleteFunc(all, func(t *progressiveTrack) bool { return t.clock.samples == 0 })
	start := time.Duration(math.MaxInt64) // when the first sample of any track is presented
	for _, t := range tracks {
		start = min(start, t.start())
	}
	var traks headerParts
	var duration int64
	for _, t := range tracks {
		edit := t.editFrom(start)
		duration = max(duration, edit.delay+edit.duration)
		recorded, err := t.labeledTrak()
		if err != nil {
			return nil, err
		}
		trak, err := t.convert(box{name: "trak", data: recorded}, edit)
		if err != nil {
			return nil, err
		}
		traks = append(traks, trak...)
	}
	mvhd, err := withDuration(box{name: "mvhd", data: m.movie.mvhd}, duration)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(mvhd[len(mvhd)-4:], nextID) // next_track_ID
	return nest("moov", literal(mvhd), traks, literal(m.progressive.userData)), nil
}

// progressiveTracks returns the movie's own tracks, and then those of its languages. A language is an
// interpreter's audio, which is planned as an MP4 of its own with one track.
func (m *MP4) progressiveTracks() (tracks []*progressiveTrack) {
	add := func(source *MP4, track *outTrack, l *languageTrack) {
		tracks = append(tracks, &progressiveTrack{
			outTrack:    track,
			trackTables: &source.progressive.tables.tracks[track.index()],
			mp4:         m,
			source:      source,
			language:    l,
			fileID:      uint32(len(tracks) + 1),
		})
	}
	for _, track := range m.movie.tracks {
		add(m, track, nil)
	}
	for i := range m.progressive.languages {
		l := &m.progressive.languages[i]
		add(l.mp4, l.mp4.movie.tracks[0], l)
	}
	return tracks
}

// withDuration returns a copy of an mvhd, tkhd or mdhd box with the given duration and no dates. It
// uses version 1, which has 64-bit times, only if the duration needs it.
func withDuration(b box, duration int64) ([]byte, error) {
	// The version and flags are followed by two dates, other fields, and the duration.
	otherSize, timeSize := 4, 4
	if b.name == "tkhd" {
		otherSize = 8
	}
	body := b.body()
	if len(body) > 0 && body[0] == 1 {
		timeSize = 8
	}
	if len(body) < 4+3*timeSize+otherSize {
		return nil, fmt.Errorf("truncated %s: %w", b.name, ErrDamaged)
	}
	flags, other, rest := body[1:4], body[4+2*timeSize:][:otherSize], body[4+3*timeSize+otherSize:]
	version := versionFor(duration)
	noDate := appendTime(nil, version, 0)
	return buildBox(b.name, []byte{version}, flags, noDate, noDate, other, appendTime(nil, version, duration), rest), nil
}

// versionFor returns the version that a box needs for a time.
func versionFor(ticks int64) byte {
	if ticks > math.MaxInt32 {
		return 1
	}
	return 0
}

// appendTime appends a time field of a box with the given version.
func appendTime(b []byte, version byte, ticks int64) []byte {
	if version == 1 {
		return binary.BigEndian.AppendUint64(b, uint64(ticks))
	}
	return binary.BigEndian.AppendUint32(b, uint32(ticks))
}

// trackEdit places a track on the movie's timeline. Sample tables start at decode time 0, so
// without it, B-frames or a track that starts late would move the audio against the video.
type trackEdit struct {
	delay, duration int64 // in the movie's timescale
	mediaStart      int64 // the first presentation time, in the track's timescale
}

// box returns the edts box (ISO/IEC 14496-12, section 8.6.6).
func (e trackEdit) box() []byte {
	const noMedia, normalRate = -1, 1 << 16
	version := versionFor(max(e.delay, e.duration, e.mediaStart))
	var entries []byte
	var count uint32
	add := func(duration, mediaTime int64) {
		entries = appendTime(entries, version, duration)
		entries = appendTime(entries, version, mediaTime)
		entries = appendUint32s(entries, normalRate)
		count++
	}
	if e.delay > 0 {
		add(e.delay, noMedia)
	}
	add(e.duration, e.mediaStart)
	return buildBox("edts", buildBox("elst", appendUint32s(nil, uint32(version)<<24, count), entries))
}

// progressiveTrack builds one trak box of a progressive MP4.
type progressiveTrack struct {
	*outTrack
	*trackTables
	mp4      *MP4           // the file
	source   *MP4           // has the samples: mp4 itself, or a language's own MP4
	language *languageTrack // nil unless the track is a further language
	fileID   uint32         // the track's ID in the file
}

// labeledTrak returns the track's trak box, as a fragmented form of the file would have it.
func (t *progressiveTrack) labeledTrak() ([]byte, error) {
	trak, err := t.trak()
	if err != nil {
		return nil, err
	}
	if t.language == nil {
		return trak, nil
	}
	return t.language.label(trak, t.fileID)
}

// mediaOffset returns the position in the file from which the track's chunk offsets count.
func (t *progressiveTrack) mediaOffset() int64 {
	if t.language == nil {
		return t.mp4.mediaOffset()
	}
	return t.mp4.mediaOffset() + t.language.offset
}

// firstPTS returns the track's first presentation time, but no earlier than its first decode time.
// An edit list counts from that decode time, and cannot express an earlier start.
func (t *progressiveTrack) firstPTS() int64 { return max(t.clock.firstPTS, t.clock.firstDTS) }

// start is like firstPTS, but returns a duration.
func (t *progressiveTrack) start() time.Duration {
	return media.TicksToDuration(t.firstPTS(), t.timescale)
}

// editFrom returns the track's edit in a movie that begins at the given presentation time.
func (t *progressiveTrack) editFrom(start time.Duration) trackEdit {
	timescale := t.mp4.movie.timescale
	length := media.TicksToDuration(t.clock.endPTS-t.firstPTS(), t.timescale)
	return trackEdit{
		delay:      ticksCeil(t.start()-start, timescale),
		duration:   ticksCeil(length, timescale),
		mediaStart: t.firstPTS() - t.clock.firstDTS,
	}
}

// convert returns what replaces a box of the fragmented MP4's track.
func (t *progressiveTrack) convert(b box, edit trackEdit) (headerParts, error) {
	switch b.name {
	case "trak", "mdia", "minf":
		children, err := parseBoxes(b.body())
		if err != nil {
			return nil, err
		}
		var contents headerParts
		for _, child := range children {
			converted, err := t.convert(child, edit)
			if err != nil {
				return nil, err
			}
			contents = append(contents, converted...)
		}
		return nest(b.name, contents), nil
	case "tkhd":
		tkhd, err := withDuration(b, edit.delay+edit.duration)
		return literal(append(tkhd, edit.box()...)), err // the edts box follows tkhd
	case "mdhd":
		mdhd, err := withDuration(b, t.clock.lastDTS+t.clock.lastDuration-t.clock.firstDTS)
		return literal(mdhd), err
	case "stbl":
		stsd, err := findBox(b.body(), "stsd")
		return nest("stbl", literal(stsd.data), t.timeTables(), t.placeTables()), err
	}
	return literal(b.data), nil
}

// timeTables returns the stts box, and the ctts and stss boxes if the track needs them.
func (t *progressiveTrack) timeTables() headerParts {
	// A sample's duration enters the long table only with the next sample, so the last one is missing.
	lastDuration := literal(appendRepeated(nil, uint32(t.clock.lastDuration)))
	tables := tableBox("stts", 0, repeatedEntrySize, append(t.longTable(durationTable), lastDuration...))
	if t.clock.hasOffsets {
		var version byte
		if t.clock.hasNegativeOffsets {
			version = 1
		}
		tables = append(tables, tableBox("ctts", version, repeatedEntrySize, t.longTable(offsetTable))...)
	}
	if t.handler == videoHandler {
		tables = append(tables, tableBox("stss", 0, 4, literal(t.syncSamples))...)
	}
	return tables
}

// placeTables returns the boxes that locate the samples: stsc, stsz, and stco or co64.
func (t *progressiveTrack) placeTables() headerParts {
	stsc := tableBox("stsc", 0, chunkLayoutSize, literal(t.chunkLayouts))
	// The version and flags are followed by a common sample size, which is 0 if there is none.
	stsz := nest("stsz", literal(appendUint32s(nil, 0, 0, uint32(t.clock.samples))), t.longTable(sizeTable))
	name, entrySize := "stco", 4
	if t.mp4.size > math.MaxUint32 {
		name, entrySize = "co64", 8
	}
	offsets := make([]byte, 0, entrySize*len(t.chunkOffsets))
	for _, offset := range t.chunkOffsets {
		var field [8]byte
		binary.BigEndian.PutUint64(field[:], uint64(t.mediaOffset()+offset))
		offsets = append(offsets, field[len(field)-entrySize:]...)
	}
	return slices.Concat(stsc, stsz, tableBox(name, 0, entrySize, literal(offsets)))
}

// longTable returns the entries of one of the track's long tables.
func (t *progressiveTrack) longTable(table longTable) (entries headerParts) {
	for i := range t.blocks {
		size := int64(t.blocks[i].sizes[table])
		entries = append(entries, headerPart{size: size, mp4: t.source, track: t.outTrack, table: table, block: i})
	}
	return entries
}

// tableBox returns a box that has a version, flags, the number of entries, and the entries.
func tableBox(name string, version byte, entrySize int, entries headerParts) headerParts {
	count := entries.size() / int64(entrySize)
	return nest(name, literal(appendUint32s(nil, uint32(version)<<24, uint32(count))), entries)
}

package recording

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"shoal/internal/media/codec"
)

// Handler types of tracks (ISO/IEC 14496-12, sections 12.1.1 and 12.2.1).
const videoHandler, audioHandler = "vide", "soun"

// trackInit is a track's description in an init segment.
type trackInit struct {
	id        uint32
	handler   string // "vide" or "soun"
	timescale uint32
	trak      []byte   // the whole box
	entries   [][]byte // sample entries from stsd
	trex      []byte   // the whole box
}

// movieInit is a parsed init segment.
type movieInit struct {
	ftyp, mvhd []byte // whole boxes
	timescale  uint32 // from the mvhd box
	tracks     []trackInit
}

// parseInit parses an init segment. The result aliases b. Errors wrap ErrDamaged.
func parseInit(b []byte) (*movieInit, error) {
	m := &movieInit{}
	if err := m.read(b); err != nil {
		return nil, fmt.Errorf("read init segment: %w", err)
	}
	return m, nil
}

// read fills in m from the init segment b.
func (m *movieInit) read(b []byte) error {
	top, err := parseBoxes(b)
	if err != nil {
		return err
	}
	ftyp, err := childBox(top, "ftyp")
	if err != nil {
		return err
	}
	m.ftyp = ftyp.data
	moov, err := childBox(top, "moov")
	if err != nil {
		return err
	}
	parts, err := parseBoxes(moov.body())
	if err != nil {
		return err
	}
	mvhd, err := childBox(parts, "mvhd")
	if err != nil {
		return err
	}
	m.mvhd = mvhd.data
	if m.timescale, err = parseTimescale(mvhd); err != nil {
		return err
	}
	mvex, err := childBox(parts, "mvex")
	if err != nil {
		return err
	}
	for _, piece := range parts {
		if piece.name != "trak" {
			continue
		}
		t, err := parseTrak(piece)
		if err != nil {
			return err
		}
		if t.trex, err = trexOf(mvex, t.id); err != nil {
			return err
		}
		m.tracks = append(m.tracks, t)
	}
	if len(m.tracks) == 0 {
		return fmt.Errorf("no track: %w", ErrDamaged)
	}
	return nil
}

// parseTimescale returns the timescale of an mvhd or mdhd box. Both boxes start with the same
// fields (ISO/IEC 14496-12, sections 8.2.2 and 8.4.2).
func parseTimescale(b box) (uint32, error) {
	// The byte after the box header is the version. Version 1 has two 64-bit times before the field.
	at := 20
	if len(b.data) > boxHeaderSize && b.data[boxHeaderSize] == 1 {
		at = 28
	}
	if len(b.data) < at+4 || binary.BigEndian.Uint32(b.data[at:]) == 0 {
		return 0, fmt.Errorf("no timescale in %q: %w", b.name, ErrDamaged)
	}
	return binary.BigEndian.Uint32(b.data[at:]), nil
}

// trackIDOffset returns the offset of the track ID in a tkhd box.
func trackIDOffset(tkhd box) (at int, err error) {
	// As in parseTimescale, the offset depends on the box's version.
	at = 20
	if len(tkhd.data) > boxHeaderSize && tkhd.data[boxHeaderSize] == 1 {
		at = 28
	}
	if len(tkhd.data) < at+4 {
		return 0, fmt.Errorf("truncated tkhd: %w", ErrDamaged)
	}
	return at, nil
}

// parseTrak parses a trak box. It leaves the trex field for the caller to set.
func parseTrak(b box) (t trackInit, err error) {
	t.trak = b.data
	tkhd, err := findBox(b.body(), "tkhd")
	if err != nil {
		return t, err
	}
	at, err := trackIDOffset(tkhd)
	if err != nil {
		return t, err
	}
	t.id = binary.BigEndian.Uint32(tkhd.data[at:])
	mdhd, err := findBox(b.body(), "mdia", "mdhd")
	if err != nil {
		return t, err
	}
	if t.timescale, err = parseTimescale(mdhd); err != nil {
		return t, err
	}
	hdlr, err := findBox(b.body(), "mdia", "hdlr")
	if err != nil {
		return t, err
	}
	// The handler type is the four bytes at offset 16.
	if len(hdlr.data) < 20 {
		return t, fmt.Errorf("truncated hdlr: %w", ErrDamaged)
	}
	t.handler = string(hdlr.data[16:20])
	stsd, err := findBox(b.body(), "mdia", "minf", "stbl", "stsd")
	if err != nil {
		return t, err
	}
	// The number of entries is at offset 12, and the entries follow from offset 16.
	if len(stsd.data) < 16 {
		return t, fmt.Errorf("truncated stsd: %w", ErrDamaged)
	}
	entries, err := parseBoxes(stsd.data[16:])
	if err != nil {
		return t, err
	}
	if len(entries) == 0 || uint64(len(entries)) != uint64(binary.BigEndian.Uint32(stsd.data[12:])) {
		return t, fmt.Errorf("stsd has %d entries: %w", len(entries), ErrDamaged)
	}
	for _, e := range entries {
		t.entries = append(t.entries, e.data)
	}
	return t, nil
}

// trexOf returns a track's trex box.
func trexOf(mvex box, id uint32) ([]byte, error) {
	all, err := parseBoxes(mvex.body())
	if err != nil {
		return nil, err
	}
	for _, b := range all {
		// A trex box has 32 bytes, with its track ID at offset 12.
		if b.name == "trex" && len(b.data) == 32 && binary.BigEndian.Uint32(b.data[12:]) == id {
			return b.data, nil
		}
	}
	return nil, fmt.Errorf("missing trex for track %d: %w", id, ErrDamaged)
}

// outTrack is a track of a download.
type outTrack struct {
	id        uint32
	handler   string
	timescale uint32
	template  trackInit // from the first run that has the track
	entries   [][]byte  // the distinct sample entries of all runs
}

// index returns the track's position in movie.tracks.
func (t *outTrack) index() int { return int(t.id) - 1 }

// mutedTrack receives the samples that a download leaves out. Their bytes stay in the file, because
// its size is computed from the index, but no box refers to them.
var mutedTrack = &outTrack{}

// movie builds the header of a download.
type movie struct {
	ftyp, mvhd []byte
	timescale  uint32
	tracks     []*outTrack
}

func (m *movie) hasVideo() bool {
	return slices.ContainsFunc(m.tracks, func(t *outTrack) bool { return t.handler == videoHandler })
}

// addInit merges the next run's init segment into the movie, and maps each of the run's tracks to a
// track and sample entry of the movie. The movie has one track per handler type. If mute is set,
// the run's audio is mapped to mutedTrack.
func (m *movie) addInit(parsed *movieInit, mute bool) ([]trackMapping, error) {
	if m.ftyp == nil {
		m.ftyp, m.mvhd, m.timescale = bytes.Clone(parsed.ftyp), bytes.Clone(parsed.mvhd), parsed.timescale
	}
	var mappings []trackMapping
	for _, t := range parsed.tracks {
		if mute && t.handler == audioHandler {
			mappings = append(mappings, trackMapping{id: t.id, track: mutedTrack})
			continue
		}
		trackIndex := slices.IndexFunc(m.tracks, func(output *outTrack) bool { return output.handler == t.handler })
		if trackIndex < 0 {
			t.trak, t.trex = bytes.Clone(t.trak), bytes.Clone(t.trex)
			trackIndex = len(m.tracks)
			m.tracks = append(m.tracks, &outTrack{id: uint32(trackIndex + 1), handler: t.handler, timescale: t.timescale, template: t})
		}
		output := m.tracks[trackIndex]
		// A run may have only one track of each kind, with distinct IDs and one sample entry each.
		duplicate := slices.ContainsFunc(mappings, func(mapping trackMapping) bool { return mapping.track == output || mapping.id == t.id })
		if duplicate || len(t.entries) != 1 {
			return nil, fmt.Errorf("read init segment: more than one track or sample entry of a kind: %w", ErrDamaged)
		}
		entryIndex := slices.IndexFunc(output.entries, func(b []byte) bool { return bytes.Equal(b, t.entries[0]) })
		if entryIndex < 0 {
			entryIndex = len(output.entries)
			output.entries = append(output.entries, bytes.Clone(t.entries[0]))
		}
		paramSets, err := parameterSets(t.entries[0])
		if err != nil {
			return nil, err
		}
		mappings = append(mappings, trackMapping{
			id:          t.id,
			track:       output,
			description: uint32(entryIndex + 1),
			timescale:   t.timescale,
			paramSets:   paramSets,
		})
	}
	return mappings, nil
}

// trackMapping maps a run's track to a track of the download.
type trackMapping struct {
	id          uint32 // the recorded track ID
	track       *outTrack
	description uint32 // sample_description_index
	timescale   uint32 // the recorded timescale
	paramSets   []byte // parameter sets in sample format; nil unless H.264 or H.265
	offset      int64  // added to decode times, in the download's timescale; see joinAudio
}

// parameterSets returns the parameter sets of an H.264 or H.265 sample entry (ISO/IEC 14496-15,
// section 5.3.3.1), each prefixed with its length as in a sample.
func parameterSets(entry []byte) ([]byte, error) {
	// The offset of the child boxes in a visual sample entry (ISO/IEC 14496-12, section 12.1.3).
	const children = boxHeaderSize + 78
	if string(entry[4:boxHeaderSize]) == "hvc1" && len(entry) >= children {
		return h265ParameterSets(entry[children:])
	}
	if name := string(entry[4:boxHeaderSize]); name != "avc1" && name != "avc3" || len(entry) < children {
		return nil, nil
	}
	avcC, err := findBox(entry[children:], "avcC")
	if err != nil {
		return nil, err
	}
	b := avcC.body()
	errTruncated := fmt.Errorf("truncated avcC: %w", ErrDamaged)
	if len(b) < 6 {
		return nil, errTruncated
	}
	// The low two bits of byte 4 give the size of the length before each NAL unit in a sample, minus
	// 1.
	lengthSize := int(b[4]&3) + 1
	var paramSets []byte

	b = b[5:]
	for _, mask := range [...]byte{31, 255} { // masks for the SPS count and the PPS count
		if len(b) == 0 {
			return nil, errTruncated
		}
		count := int(b[0] & mask)
		b = b[1:]
		for range count {
			if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
				return nil, errTruncated
			}
			length := int(binary.BigEndian.Uint16(b))
			if lengthSize == 1 && length > math.MaxUint8 {
				return nil, errTruncated
			}
			// Write the length in lengthSize bytes, which are the low bytes of its 32-bit form.
			paramSets = append(paramSets, binary.BigEndian.AppendUint32(nil, uint32(length))[4-lengthSize:]...)
			paramSets = append(paramSets, b[2:2+length]...)
			b = b[2+length:]
		}
	}
	return paramSets, nil
}

// h265ParameterSets is like parameterSets for the child boxes of an hvc1 sample entry.
func h265ParameterSets(children []byte) (paramSets []byte, err error) {
	hvcC, err := findBox(children, "hvcC")
	if err != nil {
		return nil, err
	}
	c, err := codec.ParseH265(hvcC.body())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	for _, nal := range c.ParameterSets() {
		paramSets = append(binary.BigEndian.AppendUint32(paramSets, uint32(len(nal))), nal...)
	}
	return paramSets, nil
}

// header returns the ftyp and moov boxes for a movie of the given duration.
func (m *movie) header(length time.Duration) ([]byte, error) {
	mehd := append(make([]byte, 0, 12), 1, 0, 0, 0) // version 1, with a 64-bit duration, and no flags
	mehd = binary.BigEndian.AppendUint64(mehd, uint64(ticksCeil(length, m.timescale)))
	body := [][]byte{m.mvhd}
	mvex := [][]byte{buildBox("mehd", mehd)}
	for _, t := range m.tracks {
		trak, err := t.trak()
		if err != nil {
			return nil, err
		}
		body = append(body, trak)
		trex := bytes.Clone(t.template.trex)
		binary.BigEndian.PutUint32(trex[12:], t.id) // track_ID
		binary.BigEndian.PutUint32(trex[16:], 1)    // default_sample_description_index
		mvex = append(mvex, trex)
	}
	body = append(body, buildBox("mvex", mvex...))
	return append(bytes.Clone(m.ftyp), buildBox("moov", body...)...), nil
}

// trak builds the track's trak box. It copies the box from the track's first run, and replaces the
// track ID and the sample entries.
func (t *outTrack) trak() ([]byte, error) {
	stsd := append(make([]byte, 0, 8), 0, 0, 0, 0) // version and flags
	stsd = binary.BigEndian.AppendUint32(stsd, uint32(len(t.entries)))
	return rewriteBox(t.template.trak, func(path string, b box) ([]byte, error) {
		switch path {
		case "/tkhd":
			at, err := trackIDOffset(b)
			if err != nil {
				return nil, err
			}
			clone := bytes.Clone(b.data)
			binary.BigEndian.PutUint32(clone[at:], t.id)
			return clone, nil
		case "/mdia/minf/stbl/stsd":
			return buildBox("stsd", append([][]byte{stsd}, t.entries...)...), nil
		case "/mdia", "/mdia/minf", "/mdia/minf/stbl":
			return nil, nil // descend towards stsd
		}
		return b.data, nil
	})
}

// rewriteBox rebuilds a container box. It calls the function for each child box. The function
// returns the child's replacement, or nil to make rewriteBox recurse into the child.
func rewriteBox(b []byte, replace func(path string, b box) ([]byte, error)) ([]byte, error) {
	var walk func(path string, b []byte) ([]byte, error)
	walk = func(path string, b []byte) ([]byte, error) {
		all, err := parseBoxes(b[boxHeaderSize:])
		if err != nil {
			return nil, err
		}
		var body [][]byte
		for _, c := range all {
			childPath := path + "/" + c.name
			replacement, err := replace(childPath, c)
			if replacement == nil && err == nil {
				replacement, err = walk(childPath, c.data)
			}
			if err != nil {
				return nil, err
			}
			body = append(body, replacement)
		}
		return buildBox(string(b[4:boxHeaderSize]), body...), nil
	}
	return walk("", b)
}

// ticksCeil converts a duration to ticks. It rounds up, so that a run never overlaps the previous
// run.
func ticksCeil(d time.Duration, timescale uint32) int64 {
	const second = int64(time.Second)
	n, ts := int64(d), int64(timescale)
	seconds, rest := n/second, n%second
	if rest < 0 {
		seconds, rest = seconds-1, rest+second
	}
	if seconds > math.MaxInt64/4/ts || seconds < -math.MaxInt64/4/ts {
		return 0 // out of range for any real recording
	}
	return seconds*ts + (rest*ts+second-1)/second
}

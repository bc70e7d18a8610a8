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

// outTrack is a track of a download.
type outTrack struct {
	id        uint32
	handler   string
	timescale uint32
	template  trackInit // from the first run that has the track
	entries   [][]byte  // the distinct sample entries (codec configurations in stsd) of all runs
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

// addInit merges the init segment of the next run (a recorded file) into the movie, and maps each of
// the run's tracks to a track and sample entry of the movie. The movie has one track per handler
// type. If mute is set, the run's audio is mapped to mutedTrack.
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
		output := m.ensureTrack(t)
		// A run may have only one track of each kind, with distinct IDs and one sample entry each.
		duplicate := slices.ContainsFunc(mappings, func(mapping trackMapping) bool { return mapping.track == output || mapping.id == t.id })
		if duplicate || len(t.entries) != 1 {
			return nil, fmt.Errorf("read init segment: more than one track or sample entry of a kind: %w", ErrDamaged)
		}
		entryIndex := output.ensureEntry(t.entries[0])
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

// ensureTrack returns the movie's track with t's handler type, and adds it if it is missing.
func (m *movie) ensureTrack(t trackInit) *outTrack {
	if i := slices.IndexFunc(m.tracks, func(output *outTrack) bool { return output.handler == t.handler }); i >= 0 {
		return m.tracks[i]
	}
	t.trak, t.trex = bytes.Clone(t.trak), bytes.Clone(t.trex)
	output := &outTrack{id: uint32(len(m.tracks) + 1), handler: t.handler, timescale: t.timescale, template: t}
	m.tracks = append(m.tracks, output)
	return output
}

// ensureEntry returns the index of a sample entry in t.entries, and adds it if it is missing.
func (t *outTrack) ensureEntry(entry []byte) int {
	if i := slices.IndexFunc(t.entries, func(b []byte) bool { return bytes.Equal(b, entry) }); i >= 0 {
		return i
	}
	t.entries = append(t.entries, bytes.Clone(entry))
	return len(t.entries) - 1
}

// trackMapping maps a run's track to a track of the download.
type trackMapping struct {
	id          uint32 // the recorded track ID
	track       *outTrack
	description uint32 // sample_description_index: the run's entry in track.entries, from 1
	timescale   uint32 // the recorded timescale
	paramSets   []byte // parameter sets in sample format; nil unless H.264 or H.265
	offset      int64  // added to decode times, in the download's timescale; see joinAudio
}

// parameterSets returns the parameter sets of an H.264 or H.265 sample entry (ISO/IEC 14496-15,
// section 5.3.3.1), each prefixed with its length as in a sample.
func parameterSets(entry []byte) ([]byte, error) {
	// The offset of the child boxes in a visual sample entry (ISO/IEC 14496-12, section 12.1.3).
	const children = boxHeaderSize + 78
	if len(entry) < children {
		return nil, nil
	}
	switch string(entry[4:boxHeaderSize]) {
	case "hvc1":
		return h265ParameterSets(entry[children:])
	case "avc1", "avc3":
		return h264ParameterSets(entry[children:])
	}
	return nil, nil
}

// h264ParameterSets is like parameterSets for the child boxes of an avc1 or avc3 sample entry.
func h264ParameterSets(children []byte) ([]byte, error) {
	avcC, err := findBox(children, "avcC")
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
	// Convert the whole seconds and the rest separately, so that the product does not overflow.
	if seconds > math.MaxInt64/4/ts || seconds < -math.MaxInt64/4/ts {
		return 0 // out of range for any real recording
	}
	return seconds*ts + (rest*ts+second-1)/second
}

package mpegts

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	patPID             = 0
	patTable, pmtTable = 0, 2
	// A section has sectionHeaderSize bytes before its entries, and a CRC after them.
	sectionHeaderSize, crcSize = 8, 4
	// maxRepeats is how often the list of programs may repeat before the demuxer stops waiting for
	// a missing program map table. Some muxers list programs that they do not send.
	maxRepeats = 10
	// Programs beyond maxPrograms, and a program's tracks beyond maxTracks, are ignored.
	maxPrograms, maxTracks = 64, 32
)

// trackType is a track's codec, as declared in the program map table.
type trackType uint8

const (
	unknownTrack trackType = iota
	h264Track
	h265Track
	mpeg2Track
	mpeg4Track
	framedTrack // audio whose frames have headers
	opusTrack
)

// streamTypes follows ITU-T H.222.0, table 2-34, and ATSC A/52.
var streamTypes = map[byte]trackType{
	0x01: mpeg2Track, 0x02: mpeg2Track, 0x10: mpeg4Track, 0x1b: h264Track, 0x24: h265Track,
	0x03: framedTrack, 0x04: framedTrack, 0x0f: framedTrack, 0x11: framedTrack, 0x81: framedTrack, 0x87: framedTrack,
}

// track is an elementary stream in a program map table.
type track struct {
	pid      uint16
	kind     trackType
	channels int // channel count of Opus
}

// program is an entry of the program association table, with the tracks from its program map table.
type program struct {
	number, pid uint16 // pid is the PID of the program map table
	hasMapTable bool   // its program map table has arrived
	tracks      []track
}

// find returns the first track of one of the types, or the zero track.
func (p *program) find(kinds ...trackType) track {
	if i := slices.IndexFunc(p.tracks, func(t track) bool { return slices.Contains(kinds, t.kind) }); i >= 0 {
		return p.tracks[i]
	}
	return track{}
}

// programTables follows the program association table and the program map tables (section 2.4.4).
// It ignores version numbers, because a restarted source reuses them.
type programTables struct {
	programs    []program
	repeatCount int               // how often the unchanged list of programs has arrived
	partial     map[uint16][]byte // the incomplete section of each PID that carries a table
}

func newProgramTables() *programTables {
	return &programTables{partial: map[uint16][]byte{patPID: nil}}
}

// isTablePID reports whether a PID carries one of the tables.
func (t *programTables) isTablePID(pid uint16) bool {
	_, ok := t.partial[pid]
	return ok
}

// write adds a transport packet's payload to the PID's current section. After a packet loss, the
// CRC check discards the section.
func (t *programTables) write(pid uint16, start bool, payload []byte) {
	if !start {
		t.continueSection(pid, payload)
		return
	}
	// A packet that starts a section begins with the pointer field. That byte counts the bytes
	// that still belong to the previous section.
	if len(payload) == 0 || int(payload[0]) >= len(payload) {
		return
	}
	next := 1 + int(payload[0])
	t.continueSection(pid, payload[1:next])
	t.partial[pid] = nil
	t.appendSection(pid, payload[next:])
}

// continueSection is like appendSection, but ignores the payload if no section has been started.
func (t *programTables) continueSection(pid uint16, payload []byte) {
	if len(t.partial[pid]) > 0 {
		t.appendSection(pid, payload)
	}
}

// appendSection appends to the PID's partial section, and parses each section that is now complete.
func (t *programTables) appendSection(pid uint16, payload []byte) {
	data := append(t.partial[pid], payload...)
	// A section starts with 3 bytes: its table ID and the length of the rest.
	for len(data) >= 3 && len(data) >= 3+sectionLength(data[1:]) {
		size := 3 + sectionLength(data[1:])
		t.parseSection(pid, data[:size])
		data = data[size:]
	}
	if len(data) > 0 && data[0] == 0xff { // stuffing
		data = nil
	}
	t.partial[pid] = data
}

func (t *programTables) parseSection(pid uint16, section []byte) {
	if len(section) < sectionHeaderSize+crcSize {
		return
	}
	// Use only the intact first section of a table that is marked as current.
	isCurrent := section[5]&1 != 0 // current_next_indicator
	isFirst := section[6] == 0     // section_number
	if !isCurrent || !isFirst || crc(section) != 0 {
		return
	}
	entries := section[sectionHeaderSize : len(section)-crcSize]
	if pid == patPID && section[0] == patTable {
		t.readPrograms(entries)
	}
	// Byte 0 of a section is its table ID. In a program map table, bytes 3 and 4 are the program's
	// number.
	for i, p := range t.programs {
		if section[0] == pmtTable && p.pid == pid && p.number == binary.BigEndian.Uint16(section[3:]) {
			t.programs[i].hasMapTable, t.programs[i].tracks = true, readTracks(entries)
		}
	}
}

// readPrograms reads the program association table. Each entry has a program's number and the PID
// of its map table, in 2 bytes each. A changed list discards all map tables.
func (t *programTables) readPrograms(entries []byte) {
	var programs []program
	for ; len(entries) >= 4 && len(programs) < maxPrograms; entries = entries[4:] {
		if number := binary.BigEndian.Uint16(entries); number != 0 { // 0 is the network table
			programs = append(programs, program{number: number, pid: pidOf(entries[2:])})
		}
	}
	if slices.EqualFunc(programs, t.programs, func(a, b program) bool { return a.number == b.number && a.pid == b.pid }) {
		t.repeatCount = min(t.repeatCount+1, maxRepeats)
		return
	}
	t.programs, t.repeatCount, t.partial = programs, 0, map[uint16][]byte{patPID: nil}
	for _, p := range programs {
		t.partial[p.pid] = nil
	}
}

func readTracks(entries []byte) (tracks []track) {
	if len(entries) < 4 {
		return nil
	}
	// Skip the clock's PID (2 bytes), the length of the program's descriptors (2 bytes) and those
	// descriptors. Each entry then has a stream type (1 byte), a PID (2 bytes), and its own
	// descriptors after their length (2 bytes).
	_, entries = splitAt(entries[4:], sectionLength(entries[2:]))
	for len(entries) >= 5 && len(tracks) < maxTracks {
		t := track{pid: pidOf(entries[1:]), kind: streamTypes[entries[0]]}
		var descriptors []byte
		descriptors, entries = splitAt(entries[5:], sectionLength(entries[3:]))
		if t.kind == unknownTrack {
			t.applyDescriptors(descriptors)
		}
		if t.pid != patPID {
			tracks = append(tracks, t)
		}
	}
	return tracks
}

// applyDescriptors recognizes audio in a private stream (ETSI EN 300 468, annex D, and Opus in
// MPEG-TS).
func (t *track) applyDescriptors(descriptors []byte) {
	const registration, ac3, eac3, extension, opusExtension = 0x05, 0x6a, 0x7a, 0x7f, 0x80
	for len(descriptors) >= 2 {
		tag, length := descriptors[0], int(descriptors[1])
		var data []byte
		data, descriptors = splitAt(descriptors[2:], length)
		switch {
		case tag == ac3, tag == eac3:
			t.kind = framedTrack
		case tag == registration && bytes.HasPrefix(data, []byte("Opus")):
			t.kind = opusTrack
		case tag == extension && len(data) >= 2 && data[0] == opusExtension:
			t.channels = opusChannelCount(data[1], data[2:])
		}
	}
}

// opusChannelCount decodes the channel_config_code of an Opus descriptor. rest holds the bytes after it.
func opusChannelCount(code byte, rest []byte) int {
	switch {
	case code&0x7f == 0: // dual mono
		return 2
	case code == 0x81 && len(rest) > 0: // an explicit count follows
		return int(rest[0])
	}
	return int(code)
}

// chooseProgram returns the program to use, or nil while tables are missing. It prefers a program
// with supported video, then one with unsupported video, then one with only audio. In a tie, it
// keeps the current program or takes the first.
func (t *programTables) chooseProgram(currentNumber uint16) (chosen *program) {
	bestRank := -1
	for i := range t.programs {
		p, rank := &t.programs[i], 0
		switch {
		case !p.hasMapTable && t.repeatCount < maxRepeats:
			return nil
		case !p.hasMapTable:
			continue
		case p.find(h264Track, h265Track).pid != 0:
			rank = 3
		case p.find(mpeg2Track, mpeg4Track).pid != 0:
			rank = 2
		case len(p.tracks) > 0:
			rank = 1
		}
		if rank > bestRank || rank == bestRank && p.number == currentNumber {
			chosen, bestRank = p, rank
		}
	}
	return chosen
}

func pidOf(b []byte) uint16 { return binary.BigEndian.Uint16(b) % pidCount }

// sectionLength reads a 12-bit length field.
func sectionLength(b []byte) int { return int(binary.BigEndian.Uint16(b) & 0xfff) }

// splitAt splits data after at most n bytes.
func splitAt(data []byte, n int) (head, rest []byte) {
	n = min(n, len(data))
	return data[:n:n], data[n:]
}

// crc returns the MPEG-2 CRC-32 of data (annex A), which is 0 for an intact section. Package
// hash/crc32 implements only the bit-reversed variant.
func crc(data []byte) uint32 {
	sum := ^uint32(0)
	for _, b := range data {
		sum ^= uint32(b) << 24
		for range 8 {
			const polynomial = 0x04c11db7
			topBit := sum >> 31
			sum = sum<<1 ^ topBit*polynomial
		}
	}
	return sum
}

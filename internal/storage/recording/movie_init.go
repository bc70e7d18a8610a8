package recording

import (
	"encoding/binary"
	"fmt"
)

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
	moovChildren, err := parseBoxes(moov.body())
	if err != nil {
		return err
	}
	mvhd, err := childBox(moovChildren, "mvhd")
	if err != nil {
		return err
	}
	m.mvhd = mvhd.data
	if m.timescale, err = parseTimescale(mvhd); err != nil {
		return err
	}
	mvex, err := childBox(moovChildren, "mvex")
	if err != nil {
		return err
	}
	for _, child := range moovChildren {
		if child.name != "trak" {
			continue
		}
		t, err := parseTrak(child)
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

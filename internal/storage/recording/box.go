package recording

import (
	"encoding/binary"
	"fmt"
)

// boxHeaderSize is the length of a box's size and type fields.
const boxHeaderSize = 8

// box is an MP4 box in memory (ISO/IEC 14496-12, section 4.2).
type box struct {
	name string
	data []byte // including the header
}

func (b box) body() []byte { return b.data[boxHeaderSize:] }

// parseBoxes splits b into boxes. It rejects 64-bit sizes and the size 0 ("until the end of the
// file"), because Shoal never writes them.
func parseBoxes(b []byte) ([]box, error) {
	var all []box
	for len(b) > 0 {
		n, name, err := parseBoxHeader(b)
		if err != nil {
			return nil, err
		}
		if n > int64(len(b)) {
			return nil, fmt.Errorf("box %q declares %d bytes but only %d remain: %w", name, n, len(b), ErrDamaged)
		}
		all = append(all, box{name, b[:n]})
		b = b[n:]
	}
	return all, nil
}

// parseBoxHeader parses a box header. The size includes the header.
func parseBoxHeader(b []byte) (size int64, name string, err error) {
	if len(b) < boxHeaderSize {
		return 0, "", fmt.Errorf("truncated box header (%d bytes): %w", len(b), ErrDamaged)
	}
	size, name = int64(binary.BigEndian.Uint32(b)), string(b[4:boxHeaderSize])
	if size < boxHeaderSize {
		return 0, "", fmt.Errorf("box %q has invalid size %d: %w", name, size, ErrDamaged)
	}
	return size, name, nil
}

// childBox returns the first box with the given name.
func childBox(all []box, name string) (box, error) {
	for _, b := range all {
		if b.name == name {
			return b, nil
		}
	}
	return box{}, fmt.Errorf("missing box %q: %w", name, ErrDamaged)
}

// findBox returns the nested box at the given path of names.
func findBox(b []byte, names ...string) (box, error) {
	var found box
	for _, name := range names {
		all, err := parseBoxes(b)
		if err != nil {
			return box{}, err
		}
		if found, err = childBox(all, name); err != nil {
			return box{}, err
		}
		b = found.body()
	}
	return found, nil
}

// buildBox returns a box that contains the concatenation of body.
func buildBox(name string, body ...[]byte) []byte {
	n := boxHeaderSize
	for _, b := range body {
		n += len(b)
	}
	out := append(binary.BigEndian.AppendUint32(make([]byte, 0, n), uint32(n)), name...)
	for _, b := range body {
		out = append(out, b...)
	}
	return out
}

package amf0

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
)

// Limits of Decode. Real encoders stay far below them: connect has about ten values of depth 1, and
// onMetaData about forty of depth 2.
const (
	MaxDepth    = 8    // nesting of objects and arrays
	MaxElements = 1024 // length of a strict array
	MaxValues   = 4096 // per Decode call, excluding property names
)

// Errors returned by Decode, in addition to MarkerError.
var (
	ErrShort  = errors.New("truncated AMF0 value")
	ErrDepth  = fmt.Errorf("AMF0 values are nested deeper than %d", MaxDepth)
	ErrSize   = fmt.Errorf("AMF0 data exceeds %d elements per array or %d values per message", MaxElements, MaxValues)
	ErrObject = errors.New("AMF0 object does not end with an object-end marker")
)

// MarkerError reports an unsupported type marker.
type MarkerError byte

func (e MarkerError) Error() string {
	return fmt.Sprintf("unsupported AMF0 marker 0x%02x", byte(e))
}

// Decode decodes all values in b. Numbers become float64, booleans bool, and strings and long
// strings string, with invalid UTF-8 replaced. Null, undefined and "unsupported" become nil, and
// the rest Object, Array or Date. The result does not alias b. The error is ErrShort, ErrDepth,
// ErrSize, ErrObject or a MarkerError.
func Decode(b []byte) ([]any, error) {
	d := decoder{rest: b}
	var values []any
	for len(d.rest) > 0 {
		v, err := d.value(0)
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// decoder reads values off the front of rest.
type decoder struct {
	rest  []byte
	count int // values so far
}

func (d *decoder) take(n int) ([]byte, error) {
	if len(d.rest) < n {
		return nil, ErrShort
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b, nil
}

func (d *decoder) value(depth int) (any, error) {
	if depth > MaxDepth {
		return nil, ErrDepth
	}
	if d.count++; d.count > MaxValues {
		return nil, ErrSize
	}
	m, err := d.take(1)
	if err != nil {
		return nil, err
	}
	switch m[0] {
	case markerNumber:
		return d.number()
	case markerBoolean:
		b, err := d.take(1)
		if err != nil {
			return nil, err
		}
		return b[0] != 0, nil
	case markerString:
		return d.text(2)
	case markerLongString:
		return d.text(4)
	case markerNull, markerUndefined, markerUnsupported:
		return nil, nil
	case markerObject:
		return d.object(depth)
	case markerECMAArray:
		// Skip the count, which is only a hint. The end marker ends the array.
		if _, err := d.take(4); err != nil {
			return nil, err
		}
		return d.object(depth)
	case markerStrictArray:
		return d.array(depth)
	case markerDate:
		n, err := d.number()
		if err != nil {
			return nil, err
		}
		if _, err := d.take(2); err != nil { // skip the time zone
			return nil, err
		}
		return Date(n), nil
	}
	return nil, MarkerError(m[0])
}

func (d *decoder) number() (float64, error) {
	b, err := d.take(8)
	if err != nil {
		return 0, err
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b)), nil
}

// text reads a string with a length prefix of size (2 or 4) bytes.
func (d *decoder) text(size int) (string, error) {
	h, err := d.take(size)
	if err != nil {
		return "", err
	}
	var n uint32
	if size == 2 {
		n = uint32(binary.BigEndian.Uint16(h))
	} else {
		n = binary.BigEndian.Uint32(h)
	}
	if uint64(n) > uint64(len(d.rest)) {
		return "", ErrShort
	}
	b, err := d.take(int(n))
	if err != nil {
		return "", err
	}
	return strings.ToValidUTF8(string(b), "\uFFFD"), nil
}

func (d *decoder) object(depth int) (Object, error) {
	o := Object{}
	for {
		name, err := d.text(2)
		if err != nil {
			return nil, err
		}
		if name == "" { // an empty name and the end marker close the object
			end, err := d.take(1)
			if err != nil {
				return nil, err
			}
			if end[0] != markerObjectEnd {
				return nil, ErrObject
			}
			return o, nil
		}
		v, err := d.value(depth + 1)
		if err != nil {
			return nil, err
		}
		o = append(o, Member{name, v})
	}
}

func (d *decoder) array(depth int) (Array, error) {
	h, err := d.take(4)
	if err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(h)
	if n > MaxElements {
		return nil, ErrSize
	}
	a := Array{}
	for range n { // the count is untrusted, so do not preallocate
		v, err := d.value(depth + 1)
		if err != nil {
			return nil, err
		}
		a = append(a, v)
	}
	return a, nil
}

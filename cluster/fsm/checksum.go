package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/bits"
	"strings"
)

// stateSum is the state's checksum. It is the sum of the SHA-256 hashes of all rows, modulo 2^256,
// stored with the least significant word first. Rows can be added and removed in any order.
type stateSum [4]uint64

func (s *stateSum) add(h [sha256.Size]byte) {
	var carry uint64
	for i := range s {
		s[i], carry = bits.Add64(s[i], binary.LittleEndian.Uint64(h[8*i:]), carry)
	}
}

func (s *stateSum) sub(h [sha256.Size]byte) {
	var borrow uint64
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], binary.LittleEndian.Uint64(h[8*i:]), borrow)
	}
}

// bytes returns the stored form of the sum.
func (s stateSum) bytes() []byte {
	b := make([]byte, 0, sha256.Size)
	for _, w := range s {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

// parseSum is the inverse of stateSum.bytes.
func parseSum(b []byte) (s stateSum, err error) {
	if len(b) != sha256.Size {
		return s, fmt.Errorf("invalid checksum length %d", len(b))
	}
	// s is zero, so adding the bytes decodes them.
	s.add([sha256.Size]byte(b))
	return s, nil
}

// checkpoint summarizes the state after a log entry, and is stored in the meta table. It is
// unrelated to SQLite's WAL checkpoints.
type checkpoint struct {
	applied uint64 // index of the last applied command
	time    int64  // the cluster's clock, Unix milliseconds
	rowSum  stateSum
}

// hash identifies the state for comparisons between nodes. It omits the index, because states are
// compared at the same index.
func (c checkpoint) hash() string {
	b := binary.BigEndian.AppendUint64([]byte("shoal state 1\n"), uint64(c.time))
	h := sha256.Sum256(append(b, c.rowSum.bytes()...))
	return hex.EncodeToString(h[:])
}

// checksum returns the checksum of the checkpoint itself, which is stored in the column meta.seal.
// It detects damage to the stored checkpoint, whereas rowSum detects damage to all other rows.
func (c checkpoint) checksum() []byte {
	b := binary.BigEndian.AppendUint64([]byte("shoal seal 1\n"), c.applied)
	b = binary.BigEndian.AppendUint64(b, uint64(c.time))
	h := sha256.Sum256(append(b, c.rowSum.bytes()...))
	return h[:]
}

// appendRow appends a row's canonical encoding: the table name and the values, each with its type
// and length so that the encoding is unambiguous.
func appendRow(b []byte, table string, values []any) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(len(table)))
	b = append(b, table...)
	b = binary.AppendUvarint(b, uint64(len(values)))
	for _, v := range values {
		switch v := v.(type) {
		case nil:
			b = append(b, 'n')
		case int64:
			b = binary.BigEndian.AppendUint64(append(b, 'i'), uint64(v))
		case float64:
			// Encode a whole number as an integer. Rows are hashed both by a table scan and by SQLite's
			// pre-update hook, which must agree, and the hook reports such a REAL as an integer.
			if v == math.Trunc(v) && math.Abs(v) < 1<<63 {
				b = binary.BigEndian.AppendUint64(append(b, 'i'), uint64(int64(v)))
			} else {
				b = binary.BigEndian.AppendUint64(append(b, 'f'), math.Float64bits(v))
			}
		case string:
			// Ignore everything from the first NUL on, because the pre-update hook truncates text there.
			v, _, _ = strings.Cut(v, "\x00")
			b = binary.AppendUvarint(append(b, 't'), uint64(len(v)))
			b = append(b, v...)
		case []byte:
			b = binary.AppendUvarint(append(b, 'b'), uint64(len(v)))
			b = append(b, v...)
		default:
			return nil, fmt.Errorf("table %s contains a value of unsupported type %T", table, v)
		}
	}
	return b, nil
}

// verify reports whether checksum matches c.
func (c checkpoint) verify(checksum []byte) bool { return bytes.Equal(checksum, c.checksum()) }

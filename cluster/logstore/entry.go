package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/hashicorp/raft"
)

// A log entry is stored under its index as a big-endian key, so that keys sort by index. The value
// consists of these fields, with numbers in little-endian order:
//
//   - a CRC32C over the key and the remaining fields (4 bytes)
//   - the format (1 byte) and the entry type (1 byte)
//   - the term (8 bytes) and the time in Unix nanoseconds (8 bytes)
//   - the length of the extensions (4 bytes)
//   - the extensions, and then the data
const (
	entryFormat     = 1
	entryHeaderSize = 4 + 1 + 1 + 8 + 8 + 4
	// noTime encodes the zero time, which does not fit in Unix nanoseconds.
	noTime = math.MinInt64
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errChecksum = errors.New("checksum mismatch")

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// entryIndex is the inverse of entryKey.
func entryIndex(key []byte) (uint64, error) {
	if len(key) != 8 {
		return 0, fmt.Errorf("invalid key length %d", len(key))
	}
	return binary.BigEndian.Uint64(key), nil
}

// checksum returns the CRC32C of a key followed by its value.
func checksum(key, rest []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, rest)
}

func encodeEntry(l *raft.Log) []byte {
	appendedNanos := int64(noTime)
	if !l.AppendedAt.IsZero() {
		appendedNanos = l.AppendedAt.UnixNano()
	}
	b := make([]byte, 4, entryHeaderSize+len(l.Extensions)+len(l.Data))
	b = append(b, entryFormat, byte(l.Type))
	b = binary.LittleEndian.AppendUint64(b, l.Term)
	b = binary.LittleEndian.AppendUint64(b, uint64(appendedNanos))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(l.Extensions)))
	b = append(b, l.Extensions...)
	b = append(b, l.Data...)
	binary.LittleEndian.PutUint32(b, checksum(entryKey(l.Index), b[4:]))
	return b
}

// decodeEntry verifies and decodes an entry. The slices in l share memory with the value parameter.
func decodeEntry(key, value []byte, l *raft.Log) error {
	index, err := entryIndex(key)
	if err != nil {
		return err
	}
	// The header's offsets are: 0 checksum, 4 format, 5 type, 6 term, 14 time, 22 extensions length.
	if len(value) < entryHeaderSize {
		return fmt.Errorf("entry %d is truncated (%d bytes)", index, len(value))
	}
	if binary.LittleEndian.Uint32(value) != checksum(key, value[4:]) {
		return fmt.Errorf("entry %d: %w", index, errChecksum)
	}
	if value[4] != entryFormat {
		return fmt.Errorf("entry %d has format %d, but this binary supports %d", index, value[4], entryFormat)
	}
	rest, extensionsSize := value[entryHeaderSize:], uint64(binary.LittleEndian.Uint32(value[22:]))
	if extensionsSize > uint64(len(rest)) {
		return fmt.Errorf("entry %d: invalid extensions length %d", index, extensionsSize)
	}
	*l = raft.Log{Index: index, Type: raft.LogType(value[5]), Term: binary.LittleEndian.Uint64(value[6:]), Data: rest[extensionsSize:]}
	if extensionsSize > 0 {
		l.Extensions = rest[:extensionsSize]
	}
	if appendedNanos := int64(binary.LittleEndian.Uint64(value[14:])); appendedNanos != noTime {
		l.AppendedAt = time.Unix(0, appendedNanos)
	}
	return nil
}

// encodeStable prefixes a raft.StableStore value with its checksum.
func encodeStable(key, value []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, checksum(key, value)), value...)
}

// decodeStable verifies and returns a stable value. The result shares memory with the stored slice.
func decodeStable(key, stored []byte) ([]byte, error) {
	if len(stored) < 4 {
		return nil, fmt.Errorf("value %q is truncated (%d bytes)", key, len(stored))
	}
	if binary.LittleEndian.Uint32(stored) != checksum(key, stored[4:]) {
		return nil, fmt.Errorf("value %q: %w", key, errChecksum)
	}
	return stored[4:], nil
}

package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"

	"shoal/internal/sys/damage"
)

// The write-ahead log's format is described in sqlite.org/fileformat2.html#walformat.
const (
	walHeaderSize      = 32
	walFrameHeaderSize = 24
	walMagic           = 0x377f0682 // the lowest bit is set if checksums are big endian
	maxPageSize        = 1 << 16
)

// inspectWAL reports whether a write-ahead log is unreadable or has an invalid header, and whether
// it has a commit after an invalid frame. SQLite silently ignores everything from the first invalid
// byte on.
func inspectWAL(wal io.Reader) (damaged, hasGap bool) {
	r, be := bufio.NewReaderSize(wal, maxPageSize), binary.BigEndian
	header := make([]byte, walHeaderSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return damage.IsUnreadable(err), false
	}
	var order binary.ByteOrder = binary.LittleEndian
	if header[3]&1 == 1 {
		order = be
	}
	// The checksum is cumulative over the header and all frames. Each call of matches adds the
	// given bytes to it, and reports whether it then equals the stored checksum.
	var s0, s1 uint32
	matches := func(stored []byte, parts ...[]byte) bool {
		for _, b := range parts {
			for ; len(b) >= 8; b = b[8:] {
				s0 += order.Uint32(b) + s1
				s1 += order.Uint32(b[4:]) + s0
			}
		}
		return s0 == be.Uint32(stored) && s1 == be.Uint32(stored[4:])
	}
	// Header offsets: 0 magic, 8 page size, 16 salt, 24 checksum.
	pageSize := be.Uint32(header[8:])
	if be.Uint32(header)&^1 != walMagic || pageSize > maxPageSize || !matches(header[24:], header[:24]) {
		// SQLite syncs the header before it writes any frame. An invalid header is therefore damage
		// if data follows it, and otherwise only an interrupted write.
		_, err := r.Peek(1)
		return err == nil, false
	}
	// Frame offsets: 4 database size (nonzero only in a commit), 8 salt, 16 checksum, 24 page.
	frame := make([]byte, walFrameHeaderSize+pageSize)
	for valid := true; ; {
		if _, err := io.ReadFull(r, frame); err != nil {
			return damage.IsUnreadable(err), false
		}
		// Frames with another salt are left over from before the last checkpoint.
		isCurrent, isCommit := bytes.Equal(frame[8:16], header[16:24]), be.Uint32(frame[4:]) != 0
		if !valid && isCurrent && isCommit {
			return false, true
		}
		valid = valid && isCurrent && matches(frame[16:], frame[:8], frame[walFrameHeaderSize:])
	}
}

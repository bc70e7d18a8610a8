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

// inspectWAL looks for two faults in a write-ahead log (WAL). The damaged result is true if the WAL
// is unreadable or has an invalid header. The hasGap result is true if a commit follows an invalid
// frame. SQLite silently ignores everything from the first invalid byte on, so it would lose that
// commit.
func inspectWAL(wal io.Reader) (damaged, hasGap bool) {
	r, be := bufio.NewReaderSize(wal, maxPageSize), binary.BigEndian
	header := make([]byte, walHeaderSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return damage.IsUnreadable(err), false
	}
	sum := walChecksum{order: binary.LittleEndian}
	if header[3]&1 == 1 { // the lowest bit of the magic number
		sum.order = be
	}
	// Header offsets: 0 magic, 8 page size, 16 salt, 24 checksum.
	pageSize := be.Uint32(header[8:])
	sum.add(header[:24])
	if be.Uint32(header)&^1 != walMagic || pageSize > maxPageSize || !sum.matches(header[24:]) {
		// SQLite syncs the header before it writes any frame. An invalid header is therefore damage
		// if data follows it, and otherwise only an interrupted write.
		_, err := r.Peek(1)
		return err == nil, false
	}
	// Frame offsets: 4 database size (nonzero only in a commit), 8 salt, 16 checksum, 24 page.
	frame := make([]byte, walFrameHeaderSize+pageSize)
	pastInvalidFrame := false
	for {
		if _, err := io.ReadFull(r, frame); err != nil {
			return damage.IsUnreadable(err), false
		}
		// Frames with another salt are left over from before the last checkpoint.
		isCurrent := bytes.Equal(frame[8:16], header[16:24])
		isCommit := be.Uint32(frame[4:]) != 0
		if pastInvalidFrame {
			if isCurrent && isCommit {
				return false, true
			}
			continue
		}
		sum.add(frame[:8])
		sum.add(frame[walFrameHeaderSize:])
		pastInvalidFrame = !isCurrent || !sum.matches(frame[16:])
	}
}

// walChecksum is the WAL's checksum, which is cumulative over the header and all frames.
type walChecksum struct {
	order  binary.ByteOrder // of the input words
	s0, s1 uint32
}

func (c *walChecksum) add(b []byte) {
	for ; len(b) >= 8; b = b[8:] {
		c.s0 += c.order.Uint32(b) + c.s1
		c.s1 += c.order.Uint32(b[4:]) + c.s0
	}
}

// matches compares the checksum with a stored one, which is always big endian.
func (c *walChecksum) matches(stored []byte) bool {
	return c.s0 == binary.BigEndian.Uint32(stored) && c.s1 == binary.BigEndian.Uint32(stored[4:])
}

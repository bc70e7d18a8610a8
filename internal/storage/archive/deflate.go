package archive

import (
	"errors"
	"fmt"
	"io"
	"math"
)

const (
	maxBlockSize    = math.MaxUint16
	blockHeaderSize = 5
)

var errTooLong = errors.New("the file is longer than planned")

// deflatedSize returns the number of bytes that a blockWriter writes for size bytes.
func deflatedSize(size int64) int64 {
	blocks := max(1, (size+maxBlockSize-1)/maxBlockSize)
	return size + blocks*blockHeaderSize
}

// blockWriter writes data of a known size as Deflate's uncompressed blocks (RFC 1951, section
// 3.2.4). Unlike ZIP's own uncompressed method, they mark their end, which a streaming reader needs
// in order to find the checksum that follows.
type blockWriter struct {
	w         io.Writer
	remaining int64 // bytes of data that are still expected
	blockLeft int   // how many of them belong to the current block
	started   bool
	tooLong   bool // kept for finish, because http.ServeContent ignores a failed write
}

func (b *blockWriter) Write(p []byte) (written int, err error) {
	if int64(len(p)) > b.remaining {
		b.tooLong = true
		return 0, errTooLong
	}
	for written < len(p) {
		if b.blockLeft == 0 {
			if err := b.startBlock(); err != nil {
				return written, err
			}
		}
		rest := p[written:]
		n, err := b.w.Write(rest[:min(len(rest), b.blockLeft)])
		written += n
		b.blockLeft -= n
		b.remaining -= int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// startBlock writes the header of the next block: a byte that marks the final block, the length,
// and the complement of the length.
func (b *blockWriter) startBlock() error {
	var final uint8
	if b.remaining <= maxBlockSize {
		final = 1
	}
	size := uint16(min(b.remaining, maxBlockSize))
	b.blockLeft, b.started = int(size), true
	_, err := b.w.Write([]byte{final, byte(size), byte(size >> 8), ^byte(size), ^byte(size >> 8)})
	return err
}

// finish checks that all data was written. An empty file gets one empty block.
func (b *blockWriter) finish() error {
	switch {
	case b.tooLong:
		return errTooLong
	case b.remaining > 0:
		return fmt.Errorf("the file is %d bytes shorter than planned", b.remaining)
	case !b.started:
		return b.startBlock()
	}
	return nil
}

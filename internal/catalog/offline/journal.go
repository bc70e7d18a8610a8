package offline

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/diskio"
)

const (
	// reserveBytes is how much of the journal is allocated ahead of its last record.
	reserveBytes = 4 << 20
	// growthBytes is the step in which the journal grows.
	growthBytes = 256 << 10
)

// journal is a file of records, followed by zeros. The zeros are disk space that no other file can
// take, so records can still be added when the disk is full. Each record is a newline, a CRC-32 in
// hexadecimal, a space and a line of JSON. A journal is not safe for concurrent use.
type journal struct {
	path     string
	allocate func(f *os.File, size int64) error
	end      int64 // of the last record
	size     int64 // of the file
}

func encodeRecord(text []byte) []byte {
	return fmt.Appendf(nil, "\n%08x %s", crc32.ChecksumIEEE(text), text)
}

// decodeRecords returns the intact records of a journal's content, and counts the others.
func decodeRecords(content []byte) (records [][]byte, damaged int) {
	for line := range bytes.SplitSeq(content, []byte("\n")) {
		// A power cut can leave zeros and the end of the next record after an intact one.
		line, _, _ = bytes.Cut(line, []byte{0})
		_, text, _ := bytes.Cut(line, []byte(" "))
		switch {
		case len(line) == 0:
		case bytes.Equal(line, encodeRecord(text)[1:]): // the checksum matches; [1:] skips the newline
			records = append(records, text)
		default:
			damaged++
		}
	}
	return records, damaged
}

// load reads the journal. See decodeRecords for the results.
func (j *journal) load() (records [][]byte, damaged int, err error) {
	content, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	} else if err != nil {
		return nil, 0, err
	}
	j.size = int64(len(content))
	content = bytes.TrimRight(content, "\x00")
	j.end = int64(len(content))
	if j.end > 0 && content[0] == 0 { // clear was interrupted
		return nil, 0, j.clear()
	}
	records, damaged = decodeRecords(content)
	return records, damaged, nil
}

func (j *journal) withFile(use func(*os.File) error) error {
	f, err := os.OpenFile(j.path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(use(f), f.Close())
}

// room returns the number of bytes that are allocated and unused. It first tries to grow the file,
// so that reserveBytes plus extra bytes are free after the last record.
func (j *journal) room(extra int64) int64 {
	if want := j.end + extra + reserveBytes; j.size < want {
		_ = j.grow(want + growthBytes) // the result tells the caller
	}
	return j.size - j.end
}

// grow tries to extend the file to size bytes, and sets j.size to the size that it has reached.
func (j *journal) grow(size int64) error {
	return j.withFile(func(f *os.File) error {
		err := j.allocate(f, size)
		info, statErr := f.Stat() // a full disk may have granted a part
		if statErr != nil {
			return statErr
		}
		// The file is new, so make its directory entry durable too.
		if j.size == 0 {
			err = errors.Join(err, atomicfile.Sync(filepath.Dir(j.path)))
		}
		j.size = info.Size()
		return err
	})
}

// allocate extends a file with zeros that take up disk space.
func allocate(f *os.File, size int64) error {
	err := diskio.Allocate(f, size)
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	// The file system cannot allocate space directly, so write the zeros.
	info, err := f.Stat()
	if err == nil && info.Size() < size {
		_, err = f.WriteAt(make([]byte, size-info.Size()), info.Size())
	}
	return err
}

func writeAndSync(f *os.File, data []byte, offset int64) error {
	if _, err := f.WriteAt(data, offset); err != nil {
		return err
	}
	return f.Sync()
}

// append returns once a record is on the disk.
func (j *journal) append(text []byte) error {
	record := encodeRecord(text)
	err := j.withFile(func(f *os.File) error { return writeAndSync(f, record, j.end) })
	if err == nil {
		j.end += int64(len(record))
		j.size = max(j.size, j.end)
	}
	return err
}

// clear erases the records, and keeps the reserve. The first byte is erased first, so that a power
// cut cannot leave some of the records: load treats a journal that starts with a zero as empty.
func (j *journal) clear() error {
	if j.end == 0 {
		return nil
	}
	return j.withFile(func(f *os.File) error {
		if err := writeAndSync(f, []byte{0}, 0); err != nil {
			return err
		}
		// Shrink the file to its initial size, and overwrite the records that remain in it with
		// zeros.
		size := min(j.size, reserveBytes+growthBytes)
		used := min(j.end, size)
		j.end = 0
		if err := f.Truncate(size); err != nil {
			return err
		}
		j.size = size
		return writeAndSync(f, make([]byte, used), 0)
	})
}

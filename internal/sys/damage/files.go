package damage

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"shoal/internal/sys/atomicfile"
)

// trailerSize is the length of the checksum line that ends a small JSON or PEM file. The line holds
// the CRC-32 of the content, with a space for each 0 bit and a tab for each 1 bit, and a newline.
// Parsers ignore whitespace, so earlier releases of Shoal can still read the file. When such a
// release rewrites the file, it omits the line, so its change is not mistaken for damage.
const trailerSize = 32 + 1

// SpareSuffix is appended to a file's name to get the name of its second copy.
const SpareSuffix = ".spare"

func trailer(sum uint32) []byte {
	b := make([]byte, 0, trailerSize)
	for bit := range 32 {
		b = append(b, " \t"[sum>>bit&1])
	}
	return append(b, '\n')
}

// WithChecksum returns a function that writes the same JSON or PEM as write, and then a checksum.
func WithChecksum(write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		sum := crc32.NewIEEE()
		if err := write(io.MultiWriter(w, sum)); err != nil {
			return err
		}
		_, err := w.Write(trailer(sum.Sum32()))
		return err
	}
}

func hasChecksum(b []byte) bool {
	return len(b) > trailerSize && len(bytes.Trim(b[len(b)-trailerSize:], " \t\n")) == 0
}

// Intact reports whether a file matches its checksum or, if it has none, is valid JSON or PEM.
func Intact(b []byte) bool {
	if hasChecksum(b) {
		end := len(b) - trailerSize
		return bytes.Equal(b[end:], trailer(crc32.ChecksumIEEE(b[:end])))
	}
	// pem.Decode skips whatever it cannot parse, so encode the blocks again and compare.
	var blocks []byte
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, pem.EncodeToMemory(block)...)
	}
	return len(b) > 0 && bytes.Equal(blocks, b) || json.Valid(b)
}

// WriteFile atomically replaces a private JSON or PEM file, and adds the checksum and the second
// copy that File.Repair needs.
func WriteFile(path string, content []byte) error {
	content = append(bytes.Clone(content), trailer(crc32.ChecksumIEEE(content))...)
	if err := atomicfile.Write(path, content, 0o600); err != nil {
		return err
	}
	writeSpare(path, content)
	return nil
}

// writeSpare replaces a file's second copy. If that fails, as on a full disk, it removes the
// outdated copy, and the next start tries again.
func writeSpare(path string, content []byte) {
	if atomicfile.Write(path+SpareSuffix, content, 0o600) != nil {
		_ = os.Remove(path + SpareSuffix)
	}
}

// RemoveFile is os.Remove for a file that WriteFile wrote.
func RemoveFile(path string) error {
	// Remove the second copy first. If a crash left only that copy, File.Repair could restore
	// the file from it.
	_ = os.Remove(path + SpareSuffix)
	return os.Remove(path)
}

// IsUnreadable reports whether err means that the disk or the file system has lost a file's data.
func IsUnreadable(err error) bool {
	const linuxEUCLEAN = syscall.Errno(117) // ext4 found corrupt metadata
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, linuxEUCLEAN)
}

// File describes a file that is written with WriteFile.
// Such a file has a second copy, the "spare".
type File struct {
	Name string // relative to the data directory
	Part Part
	// Permanent decides what happens if only the second copy exists. If it is set, the file was lost
	// and is restored. Otherwise an earlier release deleted it on purpose, and the copy is removed.
	Permanent bool
	// Expendable is set if the node should start without the file when both copies are damaged.
	Expendable bool
}

// Repair verifies the file and its second copy, and restores either from the other. It returns an
// *Error if neither is intact. It writes nothing if both are.
func (f File) Repair(dataDir string) error {
	path := filepath.Join(dataDir, f.Name)
	content, err := os.ReadFile(path)
	spare, spareErr := os.ReadFile(path + SpareSuffix)
	missing, spareMissing := errors.Is(err, fs.ErrNotExist), errors.Is(spareErr, fs.ErrNotExist)
	spareIntact := spareErr == nil && Intact(spare)
	switch {
	case missing && spareMissing:
		return nil
	case missing && !f.Permanent:
		// An earlier release deleted the file on purpose, and left the second copy behind.
		_ = os.Remove(path + SpareSuffix)
		return nil
	case err != nil && !missing && !IsUnreadable(err):
		return nil // the file's reader reports errors such as wrong permissions
	case err == nil && Intact(content):
		switch {
		case !hasChecksum(content):
			// An earlier release wrote the file, so add the checksum and the second copy. If
			// that fails, the next start tries again.
			_ = WriteFile(path, content)
			return nil
		case bytes.Equal(content, spare):
			return nil
		case spareMissing || spareIntact: // WriteFile was interrupted
			writeSpare(path, content)
			return nil
		}
		f.replaceDamagedSpare(dataDir, content)
		return nil
	case spareIntact: // from here on, the file itself is missing or damaged
		return f.restoreFromSpare(dataDir, spare)
	case f.Expendable:
		return f.discardBothCopies(dataDir)
	}
	return &Error{Part: f.Part, File: path, Err: fmt.Errorf("%s is corrupt and has no intact copy", path)}
}

// In each of the repairs below, Keep preserves the damaged data in another directory before it is
// replaced. They ignore an error of Record, because a full disk must not keep the node from starting.

// replaceDamagedSpare writes the second copy anew, from the content of the intact file.
func (f File) replaceDamagedSpare(dataDir string, content []byte) {
	path := filepath.Join(dataDir, f.Name)
	kept := Keep(dataDir, path+SpareSuffix)
	writeSpare(path, content)
	_ = Record(dataDir, Repair{Part: f.Part, File: f.Name + SpareSuffix, Source: FromCopy, Kept: kept})
}

// restoreFromSpare replaces a missing or damaged file with its intact second copy, whose content is spare.
func (f File) restoreFromSpare(dataDir string, spare []byte) error {
	path := filepath.Join(dataDir, f.Name)
	kept := Keep(dataDir, path)
	// Unlike a write, a rename works on a full disk.
	if err := os.Rename(path+SpareSuffix, path); err != nil {
		return fmt.Errorf("repair %s: %w", path, err)
	}
	writeSpare(path, spare)
	_ = Record(dataDir, Repair{Part: f.Part, File: f.Name, Source: FromCopy, Kept: kept})
	return nil
}

// discardBothCopies removes a file of which neither copy is usable, so that the node starts without it.
func (f File) discardBothCopies(dataDir string) error {
	path := filepath.Join(dataDir, f.Name)
	kept := Keep(dataDir, path, path+SpareSuffix)
	if err := RemoveFile(path); err != nil {
		return fmt.Errorf("repair %s: %w", path, err)
	}
	_ = Record(dataDir, Repair{Part: f.Part, File: f.Name, Source: Recreated, Kept: kept})
	return nil
}

// RepairFiles repairs each file, and stops at the first error.
func RepairFiles(dataDir string, files ...File) error {
	for _, f := range files {
		if err := f.Repair(dataDir); err != nil {
			return err
		}
	}
	return nil
}

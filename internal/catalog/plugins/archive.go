package plugins

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/text/unicode/norm"

	"shoal/cluster/state"
)

// Limits of an archive. Sizes are in bytes.
const (
	MaxArchiveSize  = 4 << 20
	maxUnpackedSize = 16 << 20
	maxEntries      = 2000
)

// unpacker collects an archive's regular files in memory. Nothing is written to disk.
type unpacker struct {
	files      map[string][]byte
	entryCount int
	totalBytes int64
}

// unpack returns the files of a zip, tar.gz or tar archive by their cleaned paths.
func unpack(archive []byte) (map[string][]byte, error) {
	u := &unpacker{files: map[string][]byte{}}
	var err error
	switch {
	case len(archive) > MaxArchiveSize:
		return nil, ErrTooLarge
	case len(archive) == 0:
		return nil, refuse(ErrArchive, "The file is empty.")
	case bytes.HasPrefix(archive, []byte("PK")):
		err = u.readZip(archive)
	case bytes.HasPrefix(archive, []byte("\x1f\x8b")):
		err = u.readTarGzip(archive)
	case isTar(archive):
		err = u.readTar(bytes.NewReader(archive))
	default:
		return nil, ErrArchive
	}
	if err != nil && !state.IsRefusal(err) {
		err = refuse(ErrArchive, "The archive is damaged or incomplete (%v).", err)
	}
	return u.files, err
}

// isTar reports whether data has the magic string of a tar header, which is at offset 257.
func isTar(data []byte) bool { return len(data) >= 262 && string(data[257:262]) == "ustar" }

func (u *unpacker) readZip(archive []byte) error {
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // add checks paths
		return err
	}
	for _, f := range z.File {
		const encrypted = 0x1
		if f.Flags&encrypted != 0 {
			return refuse(ErrArchive, "The archive is password-protected. Create it without a password.")
		}
		r, err := f.Open()
		if errors.Is(err, zip.ErrAlgorithm) {
			return refuse(ErrArchive, "The archive uses an unsupported compression method. Create it with Deflate.")
		} else if err != nil {
			return err
		}
		if err := errors.Join(u.add(f.Name, f.Mode(), r), r.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (u *unpacker) readTarGzip(archive []byte) error {
	z, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return err
	}
	// Skipped entries and headers count too, so that decompression time is bounded.
	limited := &io.LimitedReader{R: z, N: maxUnpackedSize + 1}
	r := bufio.NewReader(limited)
	// Peek as many bytes as isTar needs. If they cannot be decompressed, readTar reports that.
	if head, err := r.Peek(262); !isTar(head) && (err == nil || errors.Is(err, io.EOF)) {
		return refuse(ErrArchive, "The gzip file does not contain a tar archive.")
	}
	if err = u.readTar(r); err == nil {
		_, err = io.Copy(io.Discard, r) // verifies the checksum
	}
	if limited.N <= 0 {
		return errUnpackedSize
	}
	if errors.Is(err, gzip.ErrHeader) { // bsdtar pads the file with zeros when it writes to a pipe
		return nil
	}
	return err
}

func (u *unpacker) readTar(r io.Reader) error {
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // add checks paths
			return err
		}
		mode := h.FileInfo().Mode()
		if h.Typeflag != tar.TypeReg {
			mode |= fs.ModeIrregular // hard links and git's global header look like regular files
		}
		if err := u.add(h.Name, mode, t); err != nil {
			return err
		}
	}
}

var errUnpackedSize = refuse(ErrTooLarge, "The archive unpacks to more than %d MiB.", maxUnpackedSize>>20)

// add checks an entry against the limits and stores it. It skips hidden files and anything but
// regular files.
func (u *unpacker) add(rawName string, mode fs.FileMode, r io.Reader) error {
	if u.entryCount++; u.entryCount > maxEntries {
		return refuse(ErrTooLarge, "The archive has more than %d entries. Leave out folders such as node_modules and .git.", maxEntries)
	}
	name := cleanPath(rawName)
	if name == ".." || strings.HasPrefix(name, "../") {
		return refuse(ErrArchive, "The path %.200q leads outside the archive.", rawName)
	}
	// Windows tools mark a folder with a trailing backslash.
	if !mode.IsRegular() || strings.HasSuffix(rawName, `\`) || isIgnoredPath(name) {
		return nil
	}
	data, err := io.ReadAll(io.LimitReader(r, maxUnpackedSize-u.totalBytes+1))
	if err != nil {
		return err
	}
	if u.totalBytes += int64(len(data)); u.totalBytes > maxUnpackedSize {
		return errUnpackedSize
	}
	u.files[name] = data // as with tar -r, a later entry replaces an earlier one
	return nil
}

// cleanPath normalizes a path in an archive. It accepts the backslashes of Windows tools and the
// decomposed accents of macOS.
func cleanPath(name string) string {
	return norm.NFC.String(path.Clean(strings.TrimLeft(strings.ReplaceAll(name, `\`, "/"), "/")))
}

// isIgnoredPath reports whether a path is in a hidden file or folder, __MACOSX or node_modules.
func isIgnoredPath(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return strings.HasPrefix(part, ".") || part == "__MACOSX" || part == "node_modules"
	})
}

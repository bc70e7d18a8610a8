package archive

import (
	"archive/zip"
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/sys/filename"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

var zeros = make([]byte, 1<<20)

func zeroFile(name string, size int64) file {
	write := func(w io.Writer) (err error) {
		for left := size; left > 0 && err == nil; left -= int64(len(zeros)) {
			_, err = w.Write(zeros[:min(left, int64(len(zeros)))])
		}
		return err
	}
	return file{name: name, size: size, modified: time.Unix(0, 0), write: write}
}

// FuzzZIP writes a file in pieces of any size, and reads it with archive/zip.
func FuzzZIP(f *testing.F) {
	for _, size := range []uint32{0, 1, maxBlockSize - 1, maxBlockSize, maxBlockSize + 1, 2 * maxBlockSize} {
		f.Add("東京.mp4", size, uint32(1000))
		f.Add("a", size, size)
	}
	f.Fuzz(func(t *testing.T, name string, size, pieceSize uint32) {
		contents := make([]byte, size%(1<<18))
		_, _ = rand.NewChaCha8([32]byte{}).Read(contents)
		write := func(w io.Writer) error {
			for piece := range slices.Chunk(contents, int(max(pieceSize%(1<<18), 1))) {
				_, _ = w.Write(piece)
			}
			return nil
		}
		modified := time.Date(2030, 5, 17, 9, 30, 1, 0, time.UTC)
		files := []file{zeroFile("empty", 0), {name: filename.Safe(name), size: int64(len(contents)), modified: modified, write: write}}
		var out bytes.Buffer
		if err := writeZIP(&out, files); err != nil || int64(out.Len()) != zipSize(files) {
			t.Fatalf("wrote %d bytes (%v), and announced %d", out.Len(), err, zipSize(files))
		}
		z, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
		assert.NoError(t, err)
		// Java reads a file as a stream only if it is deflated.
		entry := z.File[1]
		if entry.Name != files[1].name || !entry.Modified.Equal(modified) || entry.Mode() != 0o644 || entry.Method != zip.Deflate {
			t.Errorf("header %+v", entry.FileHeader)
		}
		r, err := entry.Open()
		assert.NoError(t, err)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, contents) {
			t.Errorf("read %d of %d bytes: %v", len(got), len(contents), err)
		}
	})
}

func TestUnplannedSize(t *testing.T) {
	ignoreErrors := func(w io.Writer) error {
		_, _ = w.Write(zeros[:10])
		_, _ = w.Write(zeros[:10])
		return nil
	}
	for _, size := range []int64{0, 10, 19, 21} {
		if writeZIP(io.Discard, []file{{name: "a", size: size, write: ignoreErrors}}) == nil {
			t.Errorf("20 bytes were accepted for a file of %d", size)
		}
	}
}

// checkOutput runs a program, and expects it to succeed and print want.
func checkOutput(t *testing.T, stdin io.Reader, want, program string, args ...string) {
	t.Helper()
	cmd := testenv.Command(t, program, args...)
	cmd.Stdin = stdin
	if got, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(got), want) {
		t.Errorf("%s: %v, want %q in:\n%s", program, err, want, got)
	}
}

// TestStreamingReaders sends a ZIP file through a pipe, in which a reader cannot seek to the
// directory. The soak suite adds Java, and files on both sides of the limit for 32-bit sizes.
//
//shoal:test ci norace
func TestStreamingReaders(t *testing.T) {
	const largest32Bit = math.MaxUint32 - 65533*blockHeaderSize
	if got := deflatedSize(largest32Bit); got != math.MaxUint32 {
		t.Fatalf("the file at the limit takes %d bytes", got)
	}
	files := []file{zeroFile("empty", 0), zeroFile("small", 70_000)}
	readers := [][]string{{"bsdtar", "-tf", "-"}}
	if testenv.Soak() {
		files = append(files, zeroFile("limit", largest32Bit), zeroFile("large", largest32Bit+1))
		readers = append(readers, []string{"jar", "t"})
	}
	files = append(files, zeroFile("last", 20))
	var want strings.Builder
	for _, f := range files {
		want.WriteString(f.name + "\n")
	}
	for _, reader := range readers {
		t.Run(reader[0], func(t *testing.T) {
			r, w := io.Pipe()
			var writer sync.WaitGroup
			defer writer.Wait()
			defer r.Close()
			writer.Go(func() { w.CloseWithError(writeZIP(w, files)) })
			checkOutput(t, r, want.String(), reader[0], reader[1:]...)
		})
	}
}

// sparseWriter leaves holes for zeros, so that a huge file needs no disk space.
type sparseWriter struct {
	file *os.File
	size int64
}

func (w *sparseWriter) Write(p []byte) (_ int, err error) {
	if !bytes.HasPrefix(zeros, p) {
		_, err = w.file.WriteAt(p, w.size)
	}
	w.size += int64(len(p))
	return len(p), err
}

// TestZIP64 has other programs read a file above 4 GiB and the file behind it. Only the soak suite
// verifies the checksum of the large one.
//
//shoal:test ci norace
func TestZIP64(t *testing.T) {
	unzip, python := testenv.Program(t, "unzip"), testenv.Program(t, "python3")
	f, err := os.Create(filepath.Join(t.TempDir(), "large.zip"))
	assert.NoError(t, err)
	defer f.Close()
	files := []file{zeroFile("été", 10), zeroFile("large", 4_300_000_000), zeroFile("last", 20)}
	out := &sparseWriter{file: f}
	if err := writeZIP(out, files); err != nil || out.size != zipSize(files) {
		t.Fatalf("wrote %d bytes (%v), and announced %d", out.size, err, zipSize(files))
	}
	checkOutput(t, nil, "4300000000", unzip, "-l", f.Name())
	checkOutput(t, nil, "No errors", unzip, "-t", f.Name(), testenv.Scale("last", "*"))
	const script = `import sys, zipfile
z = zipfile.ZipFile(sys.argv[1])
print(len(z.read("\xe9t\xe9")), z.getinfo("large").file_size, len(z.read("last")))`
	checkOutput(t, nil, "10 4300000000 20", python, "-c", script, f.Name())
	if testenv.Soak() {
		checkOutput(t, nil, "Everything is Ok", "7zz", "t", f.Name())
	}
}

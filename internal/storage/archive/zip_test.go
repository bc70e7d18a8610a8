package archive

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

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

func TestSize(t *testing.T) {
	files := []file{zeroFile("empty", 0), zeroFile("東京.mp4", 70_000)}
	var out bytes.Buffer
	if err := writeZIP(&out, files); err != nil || int64(out.Len()) != zipSize(files) {
		t.Errorf("wrote %d bytes (%v), and announced %d", out.Len(), err, zipSize(files))
	}
	files[1].size++
	if writeZIP(io.Discard, files) == nil {
		t.Error("a truncated file was accepted")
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
//shoal:test ci
func TestZIP64(t *testing.T) {
	unzip, python := testenv.Program(t, "unzip"), testenv.Program(t, "python3")
	f, err := os.Create(filepath.Join(t.TempDir(), "large.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	files := []file{zeroFile("été", 10), zeroFile("large", 4_300_000_000), zeroFile("last", 20)}
	out := &sparseWriter{file: f}
	if err := writeZIP(out, files); err != nil || out.size != zipSize(files) {
		t.Fatalf("wrote %d bytes (%v), and announced %d", out.size, err, zipSize(files))
	}
	check := func(want, program string, args ...string) {
		t.Helper()
		got, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %v, want %q in:\n%s", program, err, want, got)
		}
	}
	check("4300000000", unzip, "-l", f.Name())
	check("No errors", unzip, "-t", f.Name(), testenv.Scale("last", "*"))
	const script = `import sys, zipfile
z = zipfile.ZipFile(sys.argv[1])
print(len(z.read("\xe9t\xe9")), z.getinfo("large").file_size, len(z.read("last")))`
	check("10 4300000000 20", python, "-c", script, f.Name())
}

func TestNames(t *testing.T) {
	used := names{}
	for _, tc := range []struct{ title, want string }{
		{"Q&A: what now?", "Q&A- what now-"},
		{"q&a/ what now*", "q&a- what now- (2)"},
		{"Q&A- what now- (2)", "Q&A- what now- (2) (2)"},
		{"Caf\u00e9", "Café"},
		{"Cafe\u0301", "Café (2)"},
		{`..\..\notes`, "_-..-notes"},
		{"=1+1", "_=1+1"},
		{"Aux", "_Aux"},
		{"con.2030", "_con.2030"},
		{"Concert", "Concert"},
		{"...", "video"},
	} {
		if got := used.add(tc.title); got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.title, got, tc.want)
		}
	}
}

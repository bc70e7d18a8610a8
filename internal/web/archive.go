package web

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// dist is the archive that archive.mjs writes. It starts with an index that has the line
// "SIZE PATH ID" for each file. An empty line and the files' contents follow.
//
// The format lets Git store a rebuild as a small difference. Only files that rarely change are
// compressed, and their paths end in ".gz". The others are templates, in which a placeholder is a
// key between two NUL bytes. The key is an asset's ID, which is replaced with the asset's hashed
// name, or in a page also a key of texts/LANGUAGE.json.
//
//go:embed dist/bundle.bin
var dist []byte

// entry is a file in the archive.
type entry struct {
	path    string // without ".gz"
	id      string
	data    []byte // shares the archive's memory
	gzipped bool
}

// readArchive returns an archive's files. It reads only the index, so files that are never
// requested are never loaded from the binary.
func readArchive(archive []byte) ([]entry, error) {
	index, rest, ok := bytes.Cut(archive, []byte("\n\n"))
	if !ok {
		return nil, errors.New("no index")
	}
	lines := strings.Split(string(index), "\n")
	entries := make([]entry, 0, len(lines))
	for _, line := range lines {
		fields := strings.Split(line, " ")
		size, err := strconv.Atoi(fields[0])
		if err != nil {
			return nil, fmt.Errorf("invalid index line %q", line)
		}
		if len(fields) != 3 || size < 0 || size > len(rest) {
			return nil, fmt.Errorf("invalid index line %q", line)
		}
		path, gzipped := strings.CutSuffix(fields[1], ".gz")
		entries = append(entries, entry{path: path, id: fields[2], data: rest[:size:size], gzipped: gzipped})
		rest = rest[size:]
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes after the last file", len(rest))
	}
	return entries, nil
}

// expand replaces a template's placeholders with values from the first table that has the key.
func expand(template []byte, tables ...map[string]string) ([]byte, error) {
	delimiter := []byte{0}
	out := make([]byte, 0, len(template))
	for {
		text, rest, found := bytes.Cut(template, delimiter)
		out = append(out, text...)
		if !found {
			return out, nil
		}
		key, rest, closed := bytes.Cut(rest, delimiter)
		value, known := lookUp(string(key), tables)
		if !closed || !known {
			return nil, fmt.Errorf("invalid placeholder %.80q", key)
		}
		out = append(out, value...)
		template = rest
	}
}

func lookUp(key string, tables []map[string]string) (string, bool) {
	for _, table := range tables {
		if value, ok := table[key]; ok {
			return value, true
		}
	}
	return "", false
}

// compressors is a pool of gzip writers. They are reused because each takes about 1 MB of memory,
// and a page loads dozens of files at once.
var compressors = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestCompression) // the level is valid
	return z
}}

func compress(plain []byte) []byte {
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	var out bytes.Buffer
	z.Reset(&out)
	_, _ = z.Write(plain) // writing to memory cannot fail
	_ = z.Close()
	return bytes.Clone(out.Bytes()) // without spare capacity
}

func decompress(gzipped []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(gzipped))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

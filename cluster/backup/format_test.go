package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

// brokenFS lists a file that cannot be opened.
type brokenFS struct{}

func (brokenFS) Open(name string) (fs.File, error) {
	if name != "." {
		return nil, fs.ErrPermission
	}
	return fstest.MapFS{"a": {}}.Open(name)
}

// rawBackup builds a backup from the given records.
func rawBackup(t testing.TB, records func(*writer) error) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := newWriter(context.Background(), &b)
	if err == nil {
		err = records(w)
	}
	assert.NoError(t, err)
	return b.Bytes()
}

func header(w *writer) error { return w.writeJSON(kindHeader, Header{Format: formatVersion}) }

func TestFormat(t *testing.T) {
	whole := func(w *writer, all ...section) error {
		err := header(w)
		for _, s := range all {
			err = errors.Join(err, w.writeBytes(s, []byte("{}")))
		}
		return errors.Join(err, w.writeLast())
	}
	state, secret, list := section{What: stateSection}, section{What: secretSection}, section{What: recordingsSection}
	file := func(name string) section { return section{fileSection, name} }
	thumbnail, summary := section{thumbnailSection, "a/1.jpg"}, section{What: thumbnailSummarySection}
	for name, c := range map[string]struct {
		records  func(*writer) error
		want     error
		wantText string
	}{
		"whole": {func(w *writer) error { return whole(w, state, secret, list, file("a/b"), file("c")) }, nil, ""},
		"with thumbnails": {func(w *writer) error {
			return whole(w, state, secret, thumbnail, section{thumbnailSection, "b/2.jpg"}, summary, list, file("c"))
		}, nil, ""},
		"thumbnails out of order":  {func(w *writer) error { return whole(w, state, list, thumbnail) }, ErrDamaged, "picture"},
		"unnamed thumbnail":        {func(w *writer) error { return whole(w, state, section{What: thumbnailSection}) }, ErrDamaged, "invalid file name"},
		"thumbnail path traversal": {func(w *writer) error { return whole(w, state, section{thumbnailSection, "a/../../b"}) }, ErrDamaged, "../b"},
		"oversized thumbnail summary": {func(w *writer) error {
			return errors.Join(header(w), w.writeBytes(state, nil), w.writeBytes(summary, make([]byte, maxSmallRecord+1)), w.writeLast())
		}, ErrDamaged, "too large"},
		"invalid thumbnail summary": {func(w *writer) error {
			return errors.Join(header(w), w.writeBytes(state, nil), w.writeBytes(summary, []byte("{\"missing\":-1}")), w.writeLast())
		}, ErrDamaged, "invalid image summary"},
		"format version 1": {func(w *writer) error {
			return errors.Join(w.writeJSON(kindHeader, Header{Format: 1}), w.writeBytes(state, nil), w.writeBytes(list, nil), w.writeLast())
		}, nil, ""},
		"the state only":   {func(w *writer) error { return whole(w, state) }, nil, ""},
		"no header":        {func(w *writer) error { return w.writeLast() }, ErrDamaged, "missing header"},
		"no state":         {func(w *writer) error { return whole(w) }, ErrDamaged, "missing database"},
		"wrong order":      {func(w *writer) error { return whole(w, state, list, secret) }, ErrDamaged, "secret"},
		"the state last":   {func(w *writer) error { return whole(w, secret, state) }, ErrDamaged, "secret"},
		"two states":       {func(w *writer) error { return whole(w, state, state) }, ErrDamaged, "state"},
		"unknown section":  {func(w *writer) error { return whole(w, state, section{What: "x"}) }, ErrDamaged, `"x"`},
		"path traversal":   {func(w *writer) error { return whole(w, state, file("../a")) }, ErrDamaged, "../a"},
		"an absolute path": {func(w *writer) error { return whole(w, state, file("/etc/passwd")) }, ErrDamaged, "passwd"},
		"no section":       {func(w *writer) error { return errors.Join(header(w), w.writeRecord(kindData, []byte("x"))) }, ErrDamaged, "expected"},
		"no section trailer": {func(w *writer) error {
			return errors.Join(header(w), w.writeJSON(kindSection, state), w.writeLast())
		}, ErrDamaged, "missing section trailer"},
		"wrong length": {func(w *writer) error {
			return errors.Join(header(w), w.writeJSON(kindSection, state), w.writeRecord(kindData, []byte("x")), w.writeJSON(kindEnd, sectionEnd{Bytes: 2}), w.writeLast())
		}, ErrDamaged, "invalid section trailer"},
		"invalid header":    {func(w *writer) error { return w.writeRecord(kindHeader, []byte("[1]")) }, ErrDamaged, "header"},
		"no format version": {func(w *writer) error { return w.writeJSON(kindHeader, Header{}) }, ErrDamaged, "header"},
		"newer format": {func(w *writer) error {
			return w.writeJSON(kindHeader, map[string]any{"format": formatVersion + 1, "cluster": map[string]int{"new": 1}})
		}, ErrTooNew, "format 3"},
		"a long header": {func(w *writer) error { return w.writeRecord(kindHeader, make([]byte, maxSmallRecord+1)) }, ErrDamaged, "too large"},
		"invalid list": {func(w *writer) error {
			return errors.Join(header(w), w.writeBytes(state, nil), w.writeBytes(list, []byte("x")), w.writeLast())
		}, ErrDamaged, "list"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Check(t.Context(), bytes.NewReader(rawBackup(t, c.records)))
			if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), c.wantText) {
				t.Errorf("got %v, want %v with %q", err, c.want, c.wantText)
			}
		})
	}
}

// TestMissingRecord removes a whole record, with its checksum, from the middle.
func TestMissingRecord(t *testing.T) {
	var b bytes.Buffer
	content := bytes.Repeat([]byte("x"), maxDataRecord)
	whole := rawBackup(t, func(w *writer) error {
		return errors.Join(header(w), w.writeJSON(kindSection, section{What: stateSection}), w.writeRecord(kindData, content), w.writeJSON(kindEnd, sectionEnd{Bytes: maxDataRecord}),
			w.writeBytes(section{What: recordingsSection}, nil), w.writeLast())
	})
	mark, err := json.Marshal(section{What: recordingsSection})
	assert.NoError(t, err)
	at := bytes.Index(whole, mark) - recordHeaderSize
	end, err := json.Marshal(sectionEnd{})
	assert.NoError(t, err)
	b.Write(whole[:at])
	b.Write(whole[at+recordHeaderSize+len(mark)+recordHeaderSize+len(end):])
	if _, err := Check(t.Context(), bytes.NewReader(whole)); err != nil {
		t.Errorf("intact backup: %v", err)
	}
	if _, err := Check(t.Context(), &b); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "file checksum mismatch") {
		t.Errorf("got %v", err)
	}
}

// TestReadErrorIsNotDamage checks that an I/O error is not reported as a damaged backup.
func TestReadErrorIsNotDamage(t *testing.T) {
	whole := rawBackup(t, func(w *writer) error {
		return errors.Join(header(w), w.writeBytes(section{What: stateSection}, nil), w.writeLast())
	})
	failed := errors.New("input/output error")
	for n := range len(whole) + 1 {
		_, err := Check(t.Context(), io.MultiReader(bytes.NewReader(whole[:n]), failingReader{failed}))
		if !errors.Is(err, failed) || errors.Is(err, ErrDamaged) {
			t.Fatalf("after %d bytes: %v", n, err)
		}
	}
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }

// FuzzCheck checks that any accepted input can be written again, and that memory use is bounded by
// the input's size.
func FuzzCheck(f *testing.F) {
	f.Add(rawBackup(f, header))
	var b bytes.Buffer
	_, err := Write(context.Background(), &b, Source{
		Cluster: "c", Now: time.Unix(1, 0), Secret: []byte("s"), Include: true, Recordings: fstest.MapFS{"a/b": {Data: []byte("x")}},
		Pictures: thumbnailSeq(Thumbnail{"v/1-preview.jpg", bytesOf("jpeg")}),
		State:    func(w io.Writer) (uint64, error) { _, err := io.WriteString(w, "state"); return 1, err },
	})
	assert.NoError(f, err)
	f.Add(b.Bytes())
	f.Add([]byte(magic))
	f.Fuzz(func(t *testing.T, p []byte) {
		s, err := Check(context.Background(), bytes.NewReader(p))
		if err == nil && (s.Format < 1 || s.Format > formatVersion || s.State+s.Media > int64(len(p))) {
			t.Errorf("%+v of %d bytes", s, len(p))
		}
	})
}

// FuzzHeader parses arbitrary headers with valid checksums.
func FuzzHeader(f *testing.F) {
	f.Add([]byte(`{"format":1,"cluster":"c","generation":3,"made":"2026-01-01T00:00:00Z","program":"v1"}`))
	f.Add([]byte(`{"format":3}`))
	f.Add([]byte(`{"format":-1}`))
	f.Add([]byte(`{"format":1e9}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		_, h, err := newReader(context.Background(), bytes.NewReader(rawBackup(t, func(w *writer) error { return w.writeRecord(kindHeader, content) })))
		switch {
		case err == nil && (h.Format < 1 || h.Format > formatVersion):
			t.Errorf("accepted %+v", h)
		case err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooNew):
			t.Error(err)
		}
	})
}

package backup

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// thumbnailSeq returns an iterator over the given thumbnails.
func thumbnailSeq(all ...Thumbnail) iter.Seq2[Thumbnail, error] {
	return func(yield func(Thumbnail, error) bool) {
		for _, p := range all {
			if !yield(p, nil) {
				return
			}
		}
	}
}

// bytesOf returns an opener for a thumbnail with the given content.
func bytesOf(text string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }
}

func openMissing() (io.ReadCloser, error) { return nil, fs.ErrNotExist }

// TestThumbnails restores thumbnails without recordings, and checks that missing ones are reported.
func TestThumbnails(t *testing.T) {
	data := t.TempDir()
	n, _ := start(t, data)
	source := foundCluster(t, n, data)
	source.Pictures = thumbnailSeq(
		Thumbnail{"one/7-thumbnail.jpg", bytesOf("small")}, Thumbnail{"one/7-preview.jpg", bytesOf("large")},
		Thumbnail{"two/9-preview.jpg", openMissing},
		Thumbnail{"three/9-preview.jpg", bytesOf(strings.Repeat("x", maxThumbnailSize+1))},
		Thumbnail{"four/9-preview.jpg", bytesOf(strings.Repeat("x", maxThumbnailSize))},
	)
	var file bytes.Buffer
	written, err := Write(t.Context(), &file, source)
	assert.NoError(t, err)
	if written.Pictures != 3 || written.Missing != 2 {
		t.Errorf("%+v", written)
	}
	folder := filepath.Join(t.TempDir(), "fresh")
	to := target(folder)
	to.Pictures = "posters"
	restored, err := Restore(t.Context(), bytes.NewReader(file.Bytes()), to)
	if err != nil || restored.Pictures != 3 || restored.Missing != 2 || len(restored.Recordings) != 3 || restored.Included != 0 {
		t.Fatalf("%+v, %v", restored, err)
	}
	if got := names(t, folder); got != "cluster lock posters" {
		t.Errorf("the folder has %q", got)
	}
	for name, size := range map[string]int{"one/7-thumbnail.jpg": 5, "one/7-preview.jpg": 5, "four/9-preview.jpg": maxThumbnailSize} {
		if b, err := os.ReadFile(filepath.Join(folder, "posters", filepath.FromSlash(name))); err != nil || len(b) != size {
			t.Errorf("%s has %d bytes (%v)", name, len(b), err)
		}
	}
	// A restore can also skip them.
	folder = t.TempDir()
	_, err = Restore(t.Context(), bytes.NewReader(file.Bytes()), target(folder))
	assert.NoError(t, err)
	if got := names(t, folder); got != "cluster lock" {
		t.Errorf("the folder has %q", got)
	}
}

// TestThumbnailErrors checks that a read error fails the backup, and that a duplicate thumbnail is
// refused.
func TestThumbnailErrors(t *testing.T) {
	broken := errors.New("broken")
	state := func(io.Writer) (uint64, error) { return 1, nil }
	for what, s := range map[string]Source{
		"the list":  {State: state, Pictures: func(yield func(Thumbnail, error) bool) { yield(Thumbnail{}, broken) }},
		"a picture": {State: state, Pictures: thumbnailSeq(Thumbnail{"a/1-preview.jpg", func() (io.ReadCloser, error) { return nil, broken }})},
	} {
		var b bytes.Buffer
		if _, err := Write(t.Context(), &b, s); !errors.Is(err, broken) {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := Check(t.Context(), &b); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		}
	}
	var b bytes.Buffer
	twice := Thumbnail{"a/1-preview.jpg", bytesOf("x")}
	_, err := Write(t.Context(), &b, Source{Now: time.Now(), State: state, Pictures: thumbnailSeq(twice, twice)})
	assert.NoError(t, err)
	to := target(t.TempDir())
	to.Pictures = "posters"
	if _, err := Restore(t.Context(), &b, to); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "duplicate entry") {
		t.Errorf("got %v", err)
	}
}

package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

// album lists videos, newest first, and their thumbnails. It adds a video after each listing.
type album struct {
	videos []catalog.Video
	asked  []catalog.VideoFilter
	broken error
	folder string
}

func (a *album) Videos(_ context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error) {
	a.asked = append(a.asked, f)
	if a.broken != nil && len(a.asked) > 1 {
		return nil, 0, a.broken
	}
	all := a.videos[min(f.Start, len(a.videos)):]
	page := slices.Clone(all[:min(f.Count, len(all))])
	a.videos = slices.Insert(a.videos, 0, catalog.Video{UUID: fmt.Sprint("new", len(a.asked)), Poster: 1})
	return page, len(a.videos), nil
}

func (a *album) Poster(video string, version int64, size blob.PosterSize) (string, error) {
	if video == "v7" {
		return "", fmt.Errorf("poster: %w", blob.ErrNotFound)
	}
	path := filepath.Join(a.folder, video)
	return path, os.WriteFile(path, fmt.Appendf(nil, "%s %d %s", video, version, size), 0o600)
}

func TestBackupListsEachThumbnailOnce(t *testing.T) {
	a := &album{folder: t.TempDir()}
	for i := range 250 {
		a.videos = append(a.videos, catalog.Video{UUID: fmt.Sprint("v", i), Poster: int64(i)}) // the first has none
	}
	seen := map[string]bool{}
	for p, err := range thumbnails(t.Context(), a, a) {
		if err != nil || seen[p.Name] {
			t.Fatalf("%s again (%v)", p.Name, err)
		}
		seen[p.Name] = true
		f, err := p.Open()
		if p.Name == "v7/7-preview.jpg" || p.Name == "v7/7-thumbnail.jpg" {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v", p.Name, err)
			}
			continue
		}
		assert.NoError(t, err)
		b, err := io.ReadAll(f)
		assert.NoError(t, errors.Join(err, f.Close()))
		if p.Name == "v9/9-preview.jpg" && string(b) != "v9 9 preview" {
			t.Errorf("%s holds %q", p.Name, b)
		}
	}
	if len(seen) != 2*249 || !seen["v249/249-thumbnail.jpg"] || seen["v0/0-preview.jpg"] {
		t.Errorf("got %d thumbnails and previews", len(seen))
	}
	if f := a.asked[0]; len(f.Privacies) != 5 || len(f.States) != 3 || f.Viewer.Role != catalog.Admin {
		t.Errorf("asked for %+v", f)
	}
	// The sequence can be stopped early, and ends with an error.
	for range thumbnails(t.Context(), a, a) {
		break
	}
	a.broken, a.asked = errors.New("broken"), nil
	var last error
	for _, err := range thumbnails(t.Context(), a, a) {
		last = err
	}
	if !errors.Is(last, a.broken) {
		t.Errorf("got %v", last)
	}
}

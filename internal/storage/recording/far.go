package recording

import (
	"io"
	"os"
	"path/filepath"
)

// Far is where the media of a recording is that has nothing but its indexes in its folder.
type Far interface {
	// Open opens the file of a run.
	Open(run string) (Media, error)
}

// Media is the file of a run, to be read from any place.
type Media interface {
	io.ReaderAt
	io.Closer
}

// OpenFar opens a recording whose media is elsewhere: its folder has the indexes alone. All but File reads it like any other.
func OpenFar(dir string, far Far) (*Recording, error) {
	r := &Recording{dir: dir, far: far, known: map[string]Run{}}
	if err := r.refresh(); err != nil {
		return nil, err
	}
	return r, nil
}

// Far says whether the media is elsewhere.
func (r *Recording) Far() bool { return r.far != nil }

// Media opens the file of a run, wherever it is; the caller closes it.
func (r *Recording) Media(run Run) (Media, error) { return openMedia(r.dir, r.far, run.Name) }

func openMedia(dir string, far Far, run string) (Media, error) {
	if far != nil {
		return far.Open(run)
	}
	return os.Open(filepath.Join(dir, run+mediaExt))
}

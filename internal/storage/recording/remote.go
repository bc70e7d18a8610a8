package recording

import (
	"io"
	"os"
	"path/filepath"
)

// Far provides the media of a recording whose directory contains only the indexes.
type Far interface {
	// Open opens a run's media file.
	Open(run string) (Media, error)
}

// Media is a run's media file, open for random access.
type Media interface {
	io.ReaderAt
	io.Closer
}

// OpenFar opens a recording whose indexes are in dir and whose media is remote. All methods except
// File work as for a local recording.
func OpenFar(dir string, far Far) (*Recording, error) {
	r := &Recording{dir: dir, far: far, known: map[string]Run{}}
	if err := r.refresh(); err != nil {
		return nil, err
	}
	return r, nil
}

// Far reports whether the media is remote.
func (r *Recording) Far() bool { return r.far != nil }

// Media opens a run's local or remote media file. The caller must close it.
func (r *Recording) Media(run Run) (Media, error) { return openMedia(r.dir, r.far, run.Name) }

func openMedia(dir string, far Far, run string) (Media, error) {
	if far != nil {
		return far.Open(run)
	}
	return os.Open(filepath.Join(dir, run+mediaExt))
}

package recording

import (
	"io"
	"os"
	"path/filepath"
)

// RemoteMedia provides the media of a recording whose directory contains only the indexes.
type RemoteMedia interface {
	// Open opens a run's media file.
	Open(run string) (Media, error)
}

// Media is a run's media file, open for random access.
type Media interface {
	io.ReaderAt
	io.Closer
}

// OpenRemote is like Open, with Options.Remote.
func OpenRemote(dir string, remote RemoteMedia) (*Recording, error) {
	return OpenWith(dir, Options{Remote: remote})
}

// IsRemote reports whether the media is remote.
func (r *Recording) IsRemote() bool { return r.remote != nil }

// Media opens a run's local or remote media file. The caller must close it.
func (r *Recording) Media(run Run) (Media, error) { return openMedia(r.dir, r.remote, run.Name) }

func openMedia(dir string, remote RemoteMedia, run string) (Media, error) {
	if remote != nil {
		return remote.Open(run)
	}
	return os.Open(filepath.Join(dir, run+mediaExt))
}

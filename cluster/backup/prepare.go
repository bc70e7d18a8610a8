package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// These directories are used when a backup is restored on a running node.
const (
	unpackingDir = "restore-unpacking" // in the data directory
	preparedDir  = "restore-prepared"  // unpackingDir is renamed to this once it is complete
	// preparedMediaDir is within the recordings directory, which may be on another disk.
	preparedMediaDir = ".restore"
)

// Prepare unpacks a backup into a subdirectory of t.Data while the node is running. Complete later
// moves it into place. The commit callback runs last and can cancel the restore by returning an
// error. Prepare returns the same errors as Restore, and removes the unpacked files after an error.
// t.Recordings must not be empty.
func Prepare(ctx context.Context, in io.Reader, t Target, commit func() error) (err error) {
	dataDir := t.Data
	// Point this copy of t at temporary directories, so that Restore leaves the running node alone.
	t.Data = filepath.Join(dataDir, unpackingDir)
	t.mediaDir = filepath.Join(dataDir, t.Recordings, preparedMediaDir)
	cleanUp := func() error {
		_ = os.RemoveAll(t.mediaDir) // a failed recordings disk matters only if the backup has media
		return os.RemoveAll(t.Data)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, cleanUp())
		}
	}()
	if err := cleanUp(); err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	restored, err := Restore(ctx, in, t)
	hasRecordingFiles := restored.Included > 0
	if err == nil && hasRecordingFiles {
		err = syncFileSystem(t.mediaDir)
	}
	if err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	if err := os.Rename(t.Data, filepath.Join(dataDir, preparedDir)); err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	return syncFileSystem(dataDir)
}

// Complete replaces a stopped node's state with the state that Prepare unpacked, if there is any.
// After a crash, it resumes where it was interrupted. It also removes the files of an interrupted
// Prepare. Recordings that the node already has are kept.
func Complete(t Target) error {
	prepared, recordings := filepath.Join(t.Data, preparedDir), filepath.Join(t.Data, t.Recordings)
	media := filepath.Join(recordings, preparedMediaDir)
	if !exists(prepared) {
		// Errors are ignored, because leftover files are harmless.
		_, _ = os.RemoveAll(filepath.Join(t.Data, unpackingDir)), os.RemoveAll(media)
		return nil
	}
	err := t.addRecordings(media, recordings)
	// Replace the thumbnails, and then the cluster directory.
	for _, name := range []string{t.Pictures, "cluster"} {
		from, to := filepath.Join(prepared, name), filepath.Join(t.Data, name)
		// t.Pictures is "" if thumbnails are not restored. A directory is missing from prepared if
		// the backup had no such files, or if an interrupted call has already moved it.
		if err == nil && name != "" && exists(from) {
			err = errors.Join(os.RemoveAll(to), os.Rename(from, to))
		}
	}
	if err == nil {
		err = syncFileSystem(t.Data)
	}
	if err == nil {
		_ = os.RemoveAll(media) // leftover media is harmless
		err = os.RemoveAll(prepared)
	}
	if err != nil {
		return fmt.Errorf("complete restore: %w", err)
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

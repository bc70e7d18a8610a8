package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/internal/sys/atomicfile"
)

// Create creates a session's recording, which must not exist yet. It calls the write function to
// fill a temporary directory, and then renames that directory into place. If writing fails, Create
// removes the temporary directory. After a crash, Open removes it.
func (s *Store) Create(session string, write func(dir string) error) error {
	draft, err := s.NewDraft(session)
	if err != nil {
		return err
	}
	err = write(draft.Dir)
	if err == nil {
		err = draft.Keep()
	}
	return errors.Join(err, draft.Close())
}

// A Draft is a new recording under a temporary name. After a crash, it is removed when the store is
// opened.
type Draft struct {
	Dir string // where to write the recording

	store    *Store
	session  string
	finalDir string
	kept     bool
}

// NewDraft begins a session's recording, which must not exist yet. The caller must close the draft.
func (s *Store) NewDraft(session string) (*Draft, error) {
	finalDir, err := s.Recording(session)
	if err != nil {
		return nil, err
	}
	if err := s.Err(); err != nil {
		return nil, err
	}
	// The draft gets the trash prefix, because Open deletes such directories after a crash.
	d := &Draft{Dir: filepath.Join(s.recordingsDir, trashPrefix+session), store: s, session: session, finalDir: finalDir}
	if err := os.Mkdir(d.Dir, 0o750); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Prepare fills the draft's sample caches in advance, which is the slow part of Keep.
func (d *Draft) Prepare(ctx context.Context) { d.store.fillSampleCaches(ctx, d.Dir) }

// Keep renames the draft into place, which makes it the session's recording.
func (d *Draft) Keep() error {
	d.store.fillSampleCaches(context.Background(), d.Dir)
	if err := os.Rename(d.Dir, d.finalDir); err != nil {
		return err
	}
	d.kept = true
	return errors.Join(atomicfile.Sync(d.store.recordingsDir), d.store.MarkFinished(d.session))
}

// Close removes the draft, unless it was kept.
func (d *Draft) Close() error {
	if d.kept {
		return nil
	}
	return os.RemoveAll(d.Dir)
}

// StagingDir returns the path of a recording's staging directory, which may not exist yet. Missing
// segments from other nodes are received there. The directory survives a restart, so that transfers
// can resume. StagingDir returns ErrInvalidID if session is not a UUID.
func (s *Store) StagingDir(session string) (string, error) {
	if err := checkUUID(session); err != nil {
		return "", err
	}
	return filepath.Join(s.parentOf(session), stagingPrefix+session), nil
}

// RemoveStaging removes a recording's staging directory, if there is one.
func (s *Store) RemoveStaging(session string) error {
	dir, err := s.StagingDir(session)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove staged recording data: %w", err)
	}
	return nil
}

// RemoveStagingIfEmpty removes a recording's staging directory, unless it holds a transfer that can
// be resumed.
func (s *Store) RemoveStagingIfEmpty(session string) {
	if dir, err := s.StagingDir(session); err == nil {
		_ = os.Remove(dir) // fails if the directory has files
	}
}

// StagedSessions lists the sessions that have a staging directory.
func (s *Store) StagedSessions() ([]string, error) { return s.listIDs(stagingPrefix) }

// Sessions lists the local recordings, except those being written.
func (s *Store) Sessions() ([]string, error) {
	all, err := s.listIDs("")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, s.IsGrowing), nil
}

// InProgress lists the recordings that are being written.
func (s *Store) InProgress() ([]string, error) {
	all, err := s.listIDs("")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(session string) bool { return !s.IsGrowing(session) }), nil
}

// VideosWithPosters lists the videos that have local thumbnails.
func (s *Store) VideosWithPosters() ([]string, error) { return listIDs(s.postersDir, "") }

// listIDs lists the UUIDs that follow prefix in the names of the recordings' directories.
func (s *Store) listIDs(prefix string) ([]string, error) {
	// The spool holds recordings while the recordings disk is unavailable, and they move to the
	// disk later. List the spool first, so that a recording that is being moved is not missed.
	spooled, err := listIDs(s.spoolDir, prefix)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	all, err := s.listDisk(prefix)
	if err != nil {
		return nil, err
	}
	all = append(all, spooled...)
	slices.Sort(all)
	return slices.Compact(all), nil
}

// listIDs lists the UUIDs of the subdirectories of dir whose name is prefix followed by a UUID.
func listIDs(dir, prefix string) ([]string, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("list stored files: %w", err)
	}
	defer d.Close()
	var all []string
	// Read the directory in batches and keep only the names, which need less memory than the
	// entries.
	for {
		files, err := d.ReadDir(256)
		if errors.Is(err, io.EOF) {
			slices.Sort(all)
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("list stored files: %w", err)
		}
		for _, f := range files {
			if uuid, ok := strings.CutPrefix(f.Name(), prefix); ok && f.IsDir() && checkUUID(uuid) == nil {
				all = append(all, uuid)
			}
		}
	}
}

// IsGrowing reports whether a recording is being written.
func (s *Store) IsGrowing(session string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.growing[session]
}

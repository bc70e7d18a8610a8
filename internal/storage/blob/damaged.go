package blob

import (
	"errors"
	"os"
	"path/filepath"
)

// damagedDir has a directory for each session that has unreadable parts. It is hidden, so that
// backups omit it.
const damagedDir = ".damaged"

// SetAside removes an unreadable recording from the store, but keeps its files in damagedDir. The
// argument owner is not a user, but the session to whose replay the media belongs. SetAside
// returns the new directory.
func (s *Store) SetAside(session, owner string) (string, error) {
	dir, sessionErr := s.Recording(session)
	if err := errors.Join(sessionErr, checkUUID(owner)); err != nil {
		return "", err
	}
	parent := filepath.Join(filepath.Dir(dir), damagedDir, owner)
	if err := os.MkdirAll(parent, 0o750); err != nil {
		return "", err
	}
	// Each call gets a directory of its own, because a rollover that is retried uses the same
	// session again, which may then be set aside twice.
	kept, err := os.MkdirTemp(parent, "")
	if err != nil {
		return "", err
	}
	if err := os.Rename(dir, filepath.Join(kept, session)); err != nil {
		return "", errors.Join(err, os.Remove(kept))
	}
	s.mu.Lock()
	s.openCache.Remove(session)
	s.mu.Unlock()
	// MarkFinished measures the recording again, and so drops it from the disk usage.
	return kept, s.MarkFinished(session)
}

// DamagedSessions lists the owners of the parts that were set aside, as far as they can be read.
func (s *Store) DamagedSessions() []string {
	onDisk, _ := listIDs(filepath.Join(s.recordingsDir, damagedDir), "")
	spooled, _ := listIDs(filepath.Join(s.spoolDir, damagedDir), "")
	return append(onDisk, spooled...)
}

// EraseDamaged deletes the parts that were set aside for a session. Only package lifecycle may call it.
func (s *Store) EraseDamaged(owner string) error {
	if err := checkUUID(owner); err != nil {
		return err
	}
	return errors.Join(
		os.RemoveAll(filepath.Join(s.recordingsDir, damagedDir, owner)),
		os.RemoveAll(filepath.Join(s.spoolDir, damagedDir, owner)),
	)
}

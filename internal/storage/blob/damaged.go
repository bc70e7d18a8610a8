package blob

import (
	"errors"
	"os"
	"path/filepath"
)

// damagedDir holds the unreadable recordings, in one directory for each session whose replay lacks
// their media. It is hidden, so that backups omit it.
const damagedDir = ".damaged"

// SetAside removes a session's unreadable recording from the store, but keeps its files in
// damagedDir. replaySession is the session to whose replay the media belongs. SetAside returns the
// new directory.
func (s *Store) SetAside(session, replaySession string) (string, error) {
	dir, sessionErr := s.Recording(session)
	if err := errors.Join(sessionErr, checkUUID(replaySession)); err != nil {
		return "", err
	}
	parent := filepath.Join(filepath.Dir(dir), damagedDir, replaySession)
	if err := os.MkdirAll(parent, 0o750); err != nil {
		return "", err
	}
	// Each call gets a directory of its own, because the same session can be set aside twice. That
	// happens if the splitting of a long recording (a rollover) is retried with the same session
	// ID.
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

// DamagedSessions lists the sessions for whose replays recordings were set aside. It looks on the
// recordings disk and in the spool, which stands in while that disk is unavailable. It skips a
// directory that it cannot read.
func (s *Store) DamagedSessions() []string {
	onDisk, _ := listIDs(filepath.Join(s.recordingsDir, damagedDir), "")
	spooled, _ := listIDs(filepath.Join(s.spoolDir, damagedDir), "")
	return append(onDisk, spooled...)
}

// EraseDamaged deletes the recordings that were set aside for a session's replay. Only package
// lifecycle may call it.
func (s *Store) EraseDamaged(replaySession string) error {
	if err := checkUUID(replaySession); err != nil {
		return err
	}
	return errors.Join(
		os.RemoveAll(filepath.Join(s.recordingsDir, damagedDir, replaySession)),
		os.RemoveAll(filepath.Join(s.spoolDir, damagedDir, replaySession)),
	)
}

package blob

import (
	"context"
	"errors"
	"path/filepath"
	"time"
)

var errMoved = errors.New("the recording has moved to another disk")

// Target tells the recorder of a live stream where it can write. It implements recorder.Storage,
// and is not safe for concurrent use.
type Target struct {
	store   *Store
	session string

	// These describe the last Open. A recording is spooled if it is in the data directory, because
	// the recordings disk was unavailable. The generation increases whenever that disk returns.
	spooled    bool
	generation int

	spoolFull      bool
	spoolCheckedAt time.Time
}

// Target returns the Target of a session for which Begin has succeeded.
func (s *Store) Target(session string) *Target { return &Target{store: s, session: session} }

// Open returns the recording's directory, or why it cannot be written. The recording's files must
// be closed, because Open may move them.
func (t *Target) Open() (dir string, err error) {
	s := t.store
	if t.isCopied() {
		s.moveMu.Lock()
		err := s.finishMove(context.Background(), t.session)
		s.moveMu.Unlock()
		if err != nil {
			s.log.Warn("failed to move a running recording to the recordings disk", "session", t.session, "error", err)
		}
	}
	s.mu.Lock()
	delete(s.copied, t.session)
	s.openCache.Remove(t.session)
	s.mu.Unlock()
	t.spooled = s.isSpooled(t.session)
	if t.spooled {
		return filepath.Join(s.spoolDir, t.session), nil
	}
	t.generation, err = s.generation()
	return filepath.Join(s.recordingsDir, t.session), err
}

// Check returns an error if the recorder must close its files and call Open again.
func (t *Target) Check() error {
	if t.isCopied() {
		return errMoved
	}
	if t.spooled {
		return nil
	}
	generation, err := t.store.generation()
	if err == nil && generation != t.generation {
		return errMoved
	}
	return err
}

// isCopied reports whether Store.move has copied most of the spooled recording to the recordings
// disk. Open then moves the rest.
func (t *Target) isCopied() bool {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	return t.store.copied[t.session]
}

// HasRoom reports whether the disk that holds the recording is above its reserve.
func (t *Target) HasRoom() bool {
	s := t.store
	if !t.spooled {
		return !s.Disk().Low
	}
	if now := s.now(); now.Sub(t.spoolCheckedAt) >= diskCacheTTL {
		t.spoolFull, t.spoolCheckedAt = s.space(s.spoolDir).Low, now
	}
	return !t.spoolFull
}

package legacytalks

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

// heldDir is a directory beside the recordings. A recording that may contain a talk that must not be
// recorded is moved there, where nothing serves it, until the cluster has made its replay private. A
// recording in heldDir is called "held".
//
// Each recording is a directory that is named after the UUID of its session. A "rollover" ends one
// session of a broadcast and starts the next, as between two talks. A recording that is renamed to a
// new UUID is unknown to the catalog, so package lifecycle recovers it as a private video.
const heldDir = "held"

// holdRecording moves a session's recording to heldDir, unless the catalog already protects it.
func (s *Service) holdRecording(ctx context.Context, session string) error {
	hidden, err := s.Talks.HiddenFrom(ctx, session)
	if err != nil {
		return err
	}
	// There is nothing to protect if the catalog already hides the talk, or this node has no
	// media.
	if hidden != nil || s.Store.Size(session) == 0 {
		return nil
	}
	replay, err := s.Catalog.VideoOfRecording(ctx, session)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	if err == nil && replay.Privacy == catalog.Private {
		return nil
	}
	next := broadcast.NextSession(session)
	status, err := s.Lifecycle.Status(ctx, next)
	if err == nil && status.State == catalog.RecordingUnknown && s.Store.Size(next) > 0 {
		// This node has recorded into the next session, but the catalog never learned of that
		// rollover. A later rollover would use the same UUID, and so publish this media as the start
		// of another talk. Give the media a new UUID, so that it becomes a private video.
		err = s.moveRecording(next, uuid.NewString())
	}
	if err != nil {
		return err
	}
	return s.moveRecording(session, filepath.Join(heldDir, session))
}

// ReleaseHeld empties heldDir. It returns when that is done or ctx ends.
func (s *Service) ReleaseHeld(ctx context.Context) {
	madePrivate := map[string]bool{} // the sessions whose replays have been made private
	for {
		// While the recordings disk is unavailable, held recordings may be invisible, so keep trying.
		done := s.Store.Err() == nil
		for _, dir := range s.recordingDirs() {
			held, _ := os.ReadDir(filepath.Join(dir, heldDir)) // it rarely exists
			for _, entry := range held {
				done = false
				err := s.releaseHeldRecording(ctx, filepath.Join(dir, heldDir, entry.Name()), madePrivate)
				if err != nil {
					s.Log.Debug("recording is still held", "session", entry.Name(), "reason", err)
				}
			}
		}
		if done {
			return
		}
		if retry.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}

// releaseHeldRecording makes a session's replay private, and notes that in madePrivate so that it is
// done only once. When the session has ended, it moves the recording in dir back among the other
// recordings. It also returns nil if it has to wait: while this node may not recover recordings yet,
// or while the session is uncommitted or still open.
func (s *Service) releaseHeldRecording(ctx context.Context, dir string, madePrivate map[string]bool) error {
	session := filepath.Base(dir)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ready, err := s.MayRecover(ctx)
	if err != nil {
		return err
	}
	if !ready || s.Lives.IsUncommitted(session) {
		return nil
	}
	if !madePrivate[session] {
		err := s.Talks.Hold(ctx, session) // makes the replay private in the catalog, and moves no files
		if err != nil {
			return err
		}
		madePrivate[session] = true
	}
	status, err := s.Lifecycle.Status(ctx, session)
	if err != nil {
		return err
	}
	if status.State == catalog.RecordingOpen {
		return nil
	}
	rec, err := recording.Open(dir)
	if err != nil {
		return err
	}
	target := session
	// The held recording normally gets the name of its session back. It gets a new UUID instead, and
	// so becomes a private video, in three cases:
	//   - The session has gained another recording meanwhile.
	//   - The held recording may reach into the next session, which starts at EndSegment.
	//   - The catalog does not know the session.
	// The recording of a discarded session always gets its name back, so that it is deleted.
	conflictsWithOtherMedia := s.Store.Size(session) > 0 || !replica.EndsBefore(rec, status.EndSegment)
	cannotReturn := conflictsWithOtherMedia || status.State == catalog.RecordingUnknown
	if cannotReturn && status.State != catalog.RecordingDiscarded {
		target = uuid.NewString()
	}
	return s.moveRecording(filepath.Join(heldDir, session), target)
}

// recordingDirs lists the directories that can have recordings.
func (s *Service) recordingDirs() []string {
	dir, _ := s.Store.Recording(uuid.NewString()) // it fails only for an invalid UUID
	return []string{filepath.Dir(dir), filepath.Join(s.DataDir, blob.SpoolDir)}
}

// moveRecording renames a recording in each of recordingDirs that has a part of it.
func (s *Service) moveRecording(from, to string) error {
	var failure error
	for _, dir := range s.recordingDirs() {
		source, target := filepath.Join(dir, from), filepath.Join(dir, to)
		_, err := os.Stat(source)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		_ = os.Mkdir(filepath.Dir(target), 0o750) // Rename reports a failure
		_ = os.Remove(target)                     // succeeds only for an empty directory
		failure = errors.Join(failure, os.Rename(source, target), atomicfile.Sync(dir))
	}
	return errors.Join(failure, s.Store.MarkFinished(filepath.Base(from)), s.Store.MarkFinished(filepath.Base(to)))
}

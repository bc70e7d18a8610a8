package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
)

const (
	// postponedTalksFile is where Shoal 0.4.0, which wrote unrecorded talks to disk, noted the ones
	// that it could not commit.
	postponedTalksFile = "postponed-talks.json"
	// heldDir, beside the recordings, keeps those that may contain such a talk out of everyone's reach
	// until the cluster has made their replays private.
	heldDir = "held"
)

// A talkHold stands for the start or end of an unrecorded talk that has no mark.
type talkHold struct {
	Unrecorded []string // the unrecorded talks that ran during the hold
	Latest     string   // the talk that the crew chose last
	Sessions   []string
}

// A talkRescue names the talks that follow an unrecorded talk in its hidden recording.
type talkRescue struct {
	Sessions []string
	From, To uint64 // the segments; To is valid only if Closed is set
	Closed   bool
	FirstRun uint64 // a run that starts earlier may still have the unrecorded talk
	Copy     string // UUID of the new recording
}

// convertPostponedTalks replaces postponedTalksFile. It needs no quorum, and must run before any
// recording is served, continued or deleted. After an error, the next start repeats it.
func (n *streams) convertPostponedTalks(ctx context.Context) error {
	path := filepath.Join(n.cfg.Data, postponedTalksFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var file struct {
		Holds   map[media.LiveID]talkHold
		Rescues []talkRescue
	}
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	if err != nil {
		return &damage.Error{Part: damage.Settings, File: path, Err: fmt.Errorf("read postponed talks: %w", err)}
	}
	err = n.store.Err()
	for _, r := range file.Rescues {
		err = errors.Join(err, n.copyRescuedTalks(ctx, r))
	}
	for id, h := range file.Holds {
		for _, session := range h.Sessions {
			err = errors.Join(err, n.holdRecording(ctx, session))
		}
		err = errors.Join(err, n.startPostponedTalk(ctx, id, h))
	}
	pristine, pristineErr := n.catalog.IsPristine(ctx)
	err = errors.Join(err, pristineErr)
	if err != nil {
		return fmt.Errorf("convert %s: %w", path, err)
	}
	if pristine {
		return nil // a node that was reset finishes when it has its cluster's catalog again
	}
	return damage.RemoveFile(path)
}

// copyRescuedTalks copies a rescue's hidden media to a new recording, which package lifecycle then
// recovers as a private video.
func (n *streams) copyRescuedTalks(ctx context.Context, r talkRescue) error {
	status, err := n.replicas.Lifecycle.Status(ctx, r.Copy)
	if err != nil || status.State != catalog.RecordingUnknown || n.store.Size(r.Copy) > 0 {
		return err // nil if the copy was made before
	}
	if !r.Closed {
		r.To = catalog.NoEndSegment
	}
	return n.store.Create(r.Copy, func(dir string) error {
		for _, session := range r.Sessions {
			hidden, err := n.register.Talks.HiddenFrom(ctx, session)
			if err == nil && hidden != nil {
				err = n.copyHidden(ctx, dir, session, *hidden, r)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// copyHidden adds a session's part of a rescue to the recording in dir.
func (n *streams) copyHidden(ctx context.Context, dir, session string, hidden uint64, r talkRescue) error {
	status, err := n.replicas.Lifecycle.Status(ctx, session)
	if err != nil {
		return err
	}
	to := min(r.To, status.EndSegment)
	// The next session has a part if its rollover was never committed.
	for _, source := range []string{session, broadcast.NextSession(session)} {
		if n.store.Size(source) == 0 {
			continue
		}
		_, err := n.replicas.Lifecycle.Repair(source)
		if err != nil {
			return err
		}
		rec, err := n.store.Open(source)
		if err != nil {
			return err
		}
		from, err := firstKeyframe(rec, r.FirstRun, max(r.From, hidden))
		if err != nil {
			return err
		}
		if from >= to {
			continue
		}
		err = rec.CopyRange(dir, from, to, ctx.Err)
		if err != nil {
			return err
		}
		err = n.captions.CopyAfterUnrecorded(source, r.Copy, from, to)
		if err != nil {
			return err
		}
	}
	return nil
}

// firstKeyframe returns the first independent segment at or after from, or catalog.NoEndSegment. It
// ignores the runs that start before firstRun.
func firstKeyframe(rec *recording.Recording, firstRun, from uint64) (uint64, error) {
	for _, run := range rec.Runs(media.Main) {
		segments, err := rec.Segments(run, 0, rec.Len(run))
		if err != nil {
			return 0, err
		}
		for _, s := range segments {
			if run.First >= firstRun && s.Independent && s.Number >= from {
				return s.Number, nil
			}
		}
	}
	return catalog.NoEndSegment, nil
}

// holdRecording moves a session's recording to heldDir, unless the catalog already protects it.
func (n *streams) holdRecording(ctx context.Context, session string) error {
	hidden, err := n.register.Talks.HiddenFrom(ctx, session)
	if err != nil || hidden != nil || n.store.Size(session) == 0 {
		return err
	}
	replay, err := n.catalog.VideoOfRecording(ctx, session)
	if catalog.IgnoreNotFound(err) != nil || err == nil && replay.Privacy == catalog.Private {
		return err
	}
	next := broadcast.NextSession(session)
	status, err := n.replicas.Lifecycle.Status(ctx, next)
	if err == nil && status.State == catalog.RecordingUnknown && n.store.Size(next) > 0 {
		// A new rollover would publish this unfinished one as the start of the next talk.
		err = n.moveRecording(next, uuid.NewString())
	}
	if err != nil {
		return err
	}
	return n.moveRecording(session, filepath.Join(heldDir, session))
}

// startPostponedTalk starts the talk that the crew chose last.
func (n *streams) startPostponedTalk(ctx context.Context, id media.LiveID, h talkHold) error {
	stream, err := n.catalog.Video(ctx, string(id))
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	p, err := n.register.Talks.Get(ctx, stream.ID)
	startedElsewhere := p.InUnrecordedTalk() && !slices.Contains(h.Unrecorded, p.Now.ID)
	if err != nil || startedElsewhere {
		return err
	}
	var talk talks.Talk
	for _, t := range p.Talks {
		if t.ID == h.Latest {
			talk = t
		}
	}
	segment, err := n.claims.NextSegment(ctx, id)
	if err != nil {
		return err
	}
	open, err := n.catalog.OpenSessions(ctx)
	if err != nil {
		return err
	}
	var at talks.Position
	for _, s := range open {
		if s.Video == stream.UUID {
			at = talks.Position{Session: s.UUID, Current: segment, Next: segment}
		}
	}
	return n.register.Talks.Start(ctx, &stream, talk, at)
}

// releaseHeldRecordings empties heldDir. It returns when that is done or ctx ends.
func (n *streams) releaseHeldRecordings(ctx context.Context) {
	private := map[string]bool{} // the sessions whose replays have been made private
	for {
		done := n.store.Err() == nil
		for _, dir := range n.recordingDirs() {
			held, _ := os.ReadDir(filepath.Join(dir, heldDir)) // it rarely exists
			for _, entry := range held {
				done = false
				err := n.releaseHeldRecording(ctx, filepath.Join(dir, heldDir, entry.Name()), private)
				if err != nil {
					n.log.Debug("recording is still held", "session", entry.Name(), "reason", err)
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

// releaseHeldRecording makes a session's replay private, and returns its recording once it has ended.
func (n *streams) releaseHeldRecording(ctx context.Context, dir string, private map[string]bool) error {
	session := filepath.Base(dir)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ready, err := n.mayRecover(ctx)
	if err != nil || !ready || n.lives.IsUncommitted(session) {
		return err
	}
	if !private[session] {
		err := n.register.Talks.Hold(ctx, session)
		if err != nil {
			return err
		}
		private[session] = true
	}
	status, err := n.replicas.Lifecycle.Status(ctx, session)
	if err != nil || status.State == catalog.RecordingOpen {
		return err
	}
	rec, err := recording.Open(dir)
	if err != nil {
		return err
	}
	target := session
	// Media that cannot return to its own replay is recovered as a private video.
	hasContinued := n.store.Size(session) > 0 || !replica.EndsBefore(rec, status.EndSegment)
	cannotReturn := hasContinued || status.State == catalog.RecordingUnknown
	if cannotReturn && status.State != catalog.RecordingDiscarded {
		target = uuid.NewString()
	}
	return n.moveRecording(filepath.Join(heldDir, session), target)
}

// recordingDirs lists the directories that can have recordings.
func (n *streams) recordingDirs() []string {
	dir, _ := n.store.Recording(uuid.NewString()) // it fails only for an invalid UUID
	return []string{filepath.Dir(dir), filepath.Join(n.cfg.Data, blob.SpoolDir)}
}

// moveRecording renames a recording in each of recordingDirs that has a part of it.
func (n *streams) moveRecording(from, to string) error {
	var failure error
	for _, dir := range n.recordingDirs() {
		source, target := filepath.Join(dir, from), filepath.Join(dir, to)
		_, err := os.Stat(source)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		_ = os.Mkdir(filepath.Dir(target), 0o750) // Rename reports a failure
		_ = os.Remove(target)                     // succeeds only for an empty directory
		failure = errors.Join(failure, os.Rename(source, target), atomicfile.Sync(dir))
	}
	return errors.Join(failure, n.store.MarkFinished(filepath.Base(from)), n.store.MarkFinished(filepath.Base(to)))
}

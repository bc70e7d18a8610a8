package trim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
)

const (
	// scanInterval is the interval at which Run looks for new replays. A scan is skipped if the
	// replicated state is unchanged.
	scanInterval = time.Second

	minRetryDelay, maxRetryDelay = 5 * time.Second, time.Hour
)

// Replicas opens recordings wherever they are stored. replica.Manager implements it.
type Replicas interface {
	Open(session string) (*recording.Recording, error)
	OpenComplete(ctx context.Context, session string) (*recording.Recording, error)
	OpenFullLength(ctx context.Context, session string) (*recording.Recording, error)
	IsLost(ctx context.Context, session string) (bool, error)
	Remove(session string) error
	Wake()
}

// Restrictions keeps withdrawals from being undone by a restore. recovery.Scheduler implements it.
type Restrictions interface {
	// SyncDisk returns once the withdrawals so far are stored, or after a timeout.
	SyncDisk(ctx context.Context)
}

// Splitter turns a replay whose format changes into one replay per format (see recording.Format),
// because most players fail at such a change. The additional replays are called parts. It checks
// the recordings on this node, and the recordings that viewers play from the bucket. All exported
// fields but Restrictions are required.
type Splitter struct {
	*Editor
	Files    *blob.Store
	Replicas Replicas
	OnAir    func() bool // reports whether this node has a running stream
	Log      *slog.Logger
	// Restrictions is nil if there are no backups.
	Restrictions Restrictions

	checked map[string]checkedVersion
	failed  map[string]failedCheck
}

// checkedVersion identifies the trim and the replica's size at the time of a check. A replica can
// gain another codec when it is merged with other replicas.
type checkedVersion struct{ modified, size int64 }

// failedCheck is the backoff state after a check has failed.
type failedCheck struct {
	until time.Time
	delay time.Duration
	cause *splitError // nil if the split only has to wait, or may not be needed
	// neededBytes is the room that the disk lacked, or 0.
	neededBytes int64
}

// splitError is a failure to split a replay that does have a codec change.
type splitError struct {
	video string
	error
}

func (e *splitError) Unwrap() error { return e.error }

// Run splits replays and carries out edits until ctx ends.
func (s *Splitter) Run(ctx context.Context) error {
	s.checked, s.failed = map[string]checkedVersion{}, map[string]failedCheck{}
	tick := retry.NewTicker(scanInterval)
	for scannedIndex := uint64(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case session := <-s.lookups: // the Store was just asked for this recording's trim
			s.check(ctx, session)
			continue
		case <-s.Recuts.wake:
			if o, ok := s.Recuts.next(); ok {
				s.runOrder(ctx, o)
			}
			continue
		case <-tick.Next():
		}
		for session := range s.failed {
			s.check(ctx, session)
		}
		if index := s.reader.Index(); index != scannedIndex {
			scannedIndex = index
			s.scan(ctx)
		}
	}
}

// scan checks the local recordings that are new, have grown or have a new trim, and all parts of earlier
// splits, including those on other nodes.
func (s *Splitter) scan(ctx context.Context) {
	sessions, err := s.Files.Sessions()
	parts, partsErr := s.Parts(ctx)
	modified, modifiedErr := s.modifiedTimes(ctx)
	if err = errors.Join(err, partsErr, modifiedErr); err != nil && ctx.Err() == nil {
		s.Log.Warn("failed to list recordings", "error", err)
	}
	for _, part := range parts {
		sessions = append(sessions, part.Session)
	}
	for _, session := range sessions {
		seen, ok := s.checked[session]
		current := checkedVersion{modified: modified[session], size: s.Files.Size(session)}
		switch {
		case !ok && s.isPrivateTrack(ctx, session):
			s.checked[session] = current
		case !ok || seen != current:
			s.check(ctx, session)
		}
	}
}

// check splits a recording if it has changed and contains a codec change, and updates its trim if it
// has grown. If the recording is a lost part of an earlier split, check restores it instead. After a
// failure it backs off.
func (s *Splitter) check(ctx context.Context, session string) {
	if s.isBackingOff(session) {
		return
	}
	defer s.publishFailures()
	err := s.checkOnce(ctx, session)
	// The not-found errors mean that the recording is not a replay, or is not on this node.
	if err == nil || errors.Is(err, catalog.ErrNotFound) || errors.Is(err, blob.ErrNotFound) || ctx.Err() != nil {
		delete(s.failed, session)
		return
	}
	s.recordFailure(session, err)
}

// checkOnce does the work of check, without the backoff.
func (s *Splitter) checkOnce(ctx context.Context, session string) error {
	t, err := s.Get(ctx, session)
	current := checkedVersion{modified: t.Section.Modified, size: s.Files.Size(session)}
	if err != nil {
		return err
	}
	if t.Origin != "" && current.size == 0 { // a part of a split replay, without local files
		return s.restorePart(ctx, session, t)
	}
	if seen, ok := s.checked[session]; ok && seen == current {
		return nil
	}
	if err := s.split(ctx, session, t); err != nil {
		return err
	}
	if err := s.followGrowth(ctx, session); err != nil {
		return err
	}
	s.checked[session] = current
	return nil
}

// recordFailure logs a failed check, and doubles the delay before the next one.
func (s *Splitter) recordFailure(session string, err error) {
	delay := min(max(2*s.failed[session].delay, minRetryDelay), maxRetryDelay)
	failure := failedCheck{until: time.Now().Add(delay), delay: delay}
	if errors.Is(err, replica.ErrIncomplete) || errors.Is(err, state.ErrNotYet) || errors.Is(err, errTrimChanged) {
		s.Log.Info("replay split postponed", "session", session, "retry_in", delay, "reason", err)
	} else {
		s.Log.Warn("failed to split replay at codec changes, or to update its trim", "session", session, "retry_in", delay, "error", err)
		failure.cause, _ = errors.AsType[*splitError](err)
	}
	if noSpace, ok := errors.AsType[spaceError](err); ok {
		failure.neededBytes = noSpace.bytes
	}
	s.failed[session] = failure
}

// isBackingOff reports whether a failed check must wait before it is repeated. A check that lacked
// disk space waits only until there is enough, so that the reported failure clears soon after an
// administrator has freed space.
func (s *Splitter) isBackingOff(session string) bool {
	failure := s.failed[session]
	if failure.neededBytes > 0 {
		disk := s.Files.Disk()
		if disk.Err == nil && disk.Spare() >= failure.neededBytes {
			return false
		}
	}
	return time.Now().Before(failure.until)
}

// publishFailures updates Store.FailedSplits.
func (s *Splitter) publishFailures() {
	byVideo := map[string]error{}
	for _, failure := range s.failed {
		if failure.cause != nil {
			byVideo[failure.cause.video] = failure.cause
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failedSplits = byVideo
}

// split splits a session's replay by format, if the range that viewers see has several.
// That can be so after an earlier split, because releases up to 0.5.0 only compared codecs.
func (s *Splitter) split(ctx context.Context, session string, current Trim) error {
	v, err := s.Catalog.VideoOfRecording(ctx, session)
	if err != nil {
		return err
	}
	if len(v.Recordings) != 1 {
		return nil
	}
	rec, err := s.Replicas.Open(session)
	if err != nil {
		return err
	}
	visible, err := rec.Section(current.Section)
	if err != nil {
		return err
	}
	if len(visible.Formats()) < 2 {
		return nil
	}
	// Runs that arrived after the split would belong to no video, so the replica must be complete.
	if rec, err = s.Replicas.OpenComplete(ctx, session); err != nil {
		return err
	}
	status, err := s.Catalog.RecordingStatus(ctx, session)
	if err != nil {
		return err
	}
	// EndSegment is the first segment that does not belong to this replay.
	if status.EndSegment != catalog.NoEndSegment && !replica.EndsBefore(rec, status.EndSegment) {
		return fmt.Errorf("%w: it still has media of the next session", replica.ErrIncomplete)
	}
	// Before anything is copied, propose an empty split command to find out whether the cluster can
	// accept such a command. A cluster that is ready rejects the empty command with
	// catalog.ErrNotFound.
	if _, err := s.proposer.Propose(ctx, splitReplayV3{}); !errors.Is(err, catalog.ErrNotFound) {
		return fmt.Errorf("cluster is not ready: %w", err)
	}
	cmd, err := planSplit(&v, rec, current)
	if err == nil {
		err = s.commit(ctx, rec, cmd)
	}
	if err != nil {
		return &splitError{video: v.UUID, error: err}
	}
	s.Thumbnails.Want(v.UUID)
	for _, p := range cmd.Parts {
		s.Thumbnails.Want(p.Video)
		s.Log.Info("format changed during broadcast; saved as a separate replay",
			"video", v.UUID, "part", p.Video, "format", p.Label, "made_private", cmd.Private)
	}
	return nil
}

// Package replay records broadcasts for replay and rewind. It also recovers recordings that were
// left unfinished by a crash or a failover. Its Recorder runs one recorder.Recorder for each
// broadcast. Length and DiskPolicy read a stream's replay settings.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
	"shoal/segmenter/internal/mixer"
	"shoal/segmenter/recorder"
)

// Recorder records broadcasts to this node's disk. A session is one broadcast's entry in the
// catalog, and its ID names the recording. Recorder implements broadcast.Recorder. All fields but
// Languages are required.
type Recorder struct {
	Store    *blob.Store
	Replicas *replica.Manager
	Catalog  *catalog.Catalog
	Metrics  *recorder.Metrics
	Log      *slog.Logger

	Languages *Languages
}

var (
	_ broadcast.Joiner     = Recorder{}
	_ broadcast.Backfiller = Recorder{}

	_ broadcast.DropoutRecorder = Recorder{}
)

// Backfill completes a recording that this node started at the given segment number. It copies the
// earlier segments and any later gaps from the given node. It implements broadcast.Backfiller.
func (r Recorder) Backfill(ctx context.Context, session, node string, endSegment uint64) error {
	return r.Replicas.Backfill(ctx, session, node, endSegment)
}

// BackfillLanguages copies a stream's recorded languages from the node that ingests it. It implements
// broadcast.Backfiller.
func (r Recorder) BackfillLanguages(ctx context.Context, session, owner string) error {
	return r.Replicas.BackfillLanguages(ctx, session, owner)
}

// Join merges the recording of session src into the recording of session dst. It implements
// broadcast.Joiner.
func (r Recorder) Join(ctx context.Context, src, dst string) error {
	return r.Replicas.Join(ctx, src, dst)
}

// Record starts or resumes recording a session at the given segment number. It implements
// broadcast.Recorder.
func (r Recorder) Record(
	ctx context.Context,
	stream *live.Stream,
	liveInfo *broadcast.Live,
	session string,
	firstSegment uint64,
) (broadcast.Recording, error) {
	return r.start(ctx, stream, liveInfo.Name, session, recorder.Config{From: firstSegment, Keep: liveInfo.Keep, Metrics: r.Metrics})
}

// RecordDropouts is like Record, but records only the fallback media that fills a show's dropouts,
// in a separate recording. show is the show's session ID. It implements broadcast.DropoutRecorder.
func (r Recorder) RecordDropouts(
	ctx context.Context,
	stream *live.Stream,
	liveInfo *broadcast.Live,
	show string,
	firstSegment uint64,
) (broadcast.Recording, error) {
	return r.start(ctx, stream, liveInfo.Name, broadcast.DropoutSession(show), recorder.Config{From: firstSegment, DropoutOf: show})
}

// start adds the session's storage to cfg, and starts to record the named stream.
func (r Recorder) start(ctx context.Context, stream *live.Stream, name, session string, cfg recorder.Config) (broadcast.Recording, error) {
	dir, err := r.Store.Recording(session)
	if err != nil {
		return nil, err
	}
	target := r.Store.Target(session)
	prepare := func() error { return r.prepare(context.WithoutCancel(ctx), session) }
	cfg.Storage = &preparedTarget{Target: target, prepare: sync.OnceValue(prepare)}
	cfg.Room, cfg.Watch, cfg.CachesSamples = target.HasRoom, target.WatchWrite, r.Store.CachesSamples
	a := &activeRecording{owner: r, session: session, releaseMixer: func() {}, finished: make(chan struct{})}
	// Interpreters' audio is mixed in only for replays. A recording with Keep serves only rewinding.
	isForReplay := cfg.Keep == 0 && cfg.DropoutOf == ""
	if isForReplay && r.Languages != nil {
		a.mixer, a.releaseMixer = r.Languages.acquire(stream)
		cfg.Languages = a.mixer
	}
	a.Recorder, err = recorder.Record(stream, dir, cfg, r.logFaults(name))
	if err != nil {
		a.releaseMixer()
		return nil, err
	}
	return a, nil
}

// preparedTarget prepares a recording's directory on the recorder's goroutine, so that no encoder
// waits for the disk.
type preparedTarget struct {
	*blob.Target
	prepare func() error // does its work once
}

// Open implements recorder.Storage.
func (t *preparedTarget) Open() (dir string, err error) {
	if err := t.prepare(); err != nil {
		return "", err
	}
	return t.Target.Open()
}

// prepare repairs what an earlier process has left of a recording, and marks it as growing.
func (r Recorder) prepare(ctx context.Context, session string) error {
	if err := r.undoRollover(ctx, session); err != nil {
		r.Log.Error("failed to restore the end of a recording; its files were kept", "session", session, "error", err)
	}
	if _, err := r.Replicas.Lifecycle.Repair(session); err != nil {
		r.Log.Error("failed to repair recording; continuing in new files", "session", session, "error", err)
	}
	_, err := r.Store.Begin(session)
	return err
}

// logFaults returns a callback that logs when the recording of the named stream fails or recovers.
func (r Recorder) logFaults(streamName string) func(error) {
	return func(err error) {
		if err != nil {
			r.Log.Error("recording interrupted; the stream continues", "live", streamName, "error", err)
			return
		}
		r.Log.Info("recording resumed", "live", streamName)
	}
}

// undoRollover reverts a rollover that the catalog never committed, by joining the next session's
// recording back to this one. A rollover splits a long recording by starting a new session.
func (r Recorder) undoRollover(ctx context.Context, session string) error {
	next := broadcast.NextSession(session)
	dir, err := r.Store.Recording(next)
	if err != nil {
		return err
	}
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	_, err = r.Catalog.Session(ctx, next)
	if err == nil {
		return nil // the catalog has the next session, so the rollover was committed
	}
	if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	status, err := r.Catalog.RecordingStatus(ctx, session)
	if err != nil {
		return err
	}
	// Do not join in two cases. If the session is untracked, the catalog does not know all of its
	// rollovers, so the missing next session proves nothing. If the session is discarded, the
	// joined media would be deleted with it. In both cases, package lifecycle recovers the next
	// recording as a private video instead.
	if status.Untracked || status.State == catalog.RecordingDiscarded {
		return nil
	}
	return r.Replicas.Join(ctx, next, session)
}

// Recover repairs an unfinished recording and describes its longest replica. It implements
// broadcast.Recorder.
func (r Recorder) Recover(ctx context.Context, session string) (*broadcast.Recorded, error) {
	rejoinErr := r.undoRollover(ctx, session)
	longest, err := r.longestReplica(ctx, session)
	return longest, errors.Join(rejoinErr, err)
}

// longestReplica describes the longest replica, which may be on another node.
func (r Recorder) longestReplica(ctx context.Context, session string) (*broadcast.Recorded, error) {
	local, err := r.localReplica(session)
	_, best, lookupErr := r.Replicas.Best(ctx, session)
	if lookupErr == nil && (local == nil || best.Duration > local.Duration) {
		return toRecorded(best), nil
	}
	// This node has no replica, and the lookup failed. Another node may have one, so report the
	// failure instead of an empty recording.
	if local == nil && err == nil && !errors.Is(lookupErr, blob.ErrNotFound) {
		return nil, lookupErr
	}
	return local, err
}

// localReplica describes this node's replica, or returns nil if there is none.
func (r Recorder) localReplica(session string) (*broadcast.Recorded, error) {
	report, err := r.Replicas.Lifecycle.Repair(session)
	if err != nil {
		return nil, err
	}
	dir, err := r.Store.Recording(session)
	if err != nil {
		return nil, err
	}
	rec, err := recording.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, r.Store.Err() // with a working disk, the process died before the first frame
	}
	if err != nil {
		return nil, err
	}
	recorded := toRecorded(rec.Summary())
	if recorded == nil && (len(report.Damaged) > 0 || len(rec.Runs(media.Main)) > 0) {
		return nil, fmt.Errorf("recording in %s is unreadable; its files were kept", dir)
	}
	return recorded, nil
}

// LatestInit returns the init segment of a stream's broadcast, and whether the broadcast is known
// to have no video. After a restart, this information is available only from the recording.
func (r Recorder) LatestInit(lives *broadcast.Lives, id media.LiveID) (init []byte, audioOnly bool) {
	status, ok := lives.Get(id)
	if !ok {
		return nil, false
	}
	if i := status.Info.Init; i != nil {
		return i.Data[media.Main], i.TrackOf(media.Main, media.Video) == nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	// The error is ignored, because the current session is usually enough.
	continuation, _ := r.Catalog.Continuation(ctx, status.Session)
	for _, session := range []string{status.Session, continuation.Previous} {
		rec, err := r.Store.Open(session)
		if err != nil {
			continue
		}
		for _, run := range slices.Backward(rec.Runs(media.Main)) {
			if init, err := rec.Init(run); err == nil {
				return init, !run.HasVideo
			}
		}
	}
	return nil, false
}

// toRecorded converts a summary. It returns nil for an empty recording.
func toRecorded(s recording.Summary) *broadcast.Recorded {
	if s.Duration == 0 {
		return nil
	}
	return &broadcast.Recorded{
		Duration:  s.Duration,
		Bytes:     s.Bytes,
		Width:     s.Width,
		Height:    s.Height,
		FrameRate: s.Rate,
		Video:     s.HasVideo,
		Audio:     s.HasAudio,
		Fallback:  s.HasFallback,
	}
}

// activeRecording is a recording in progress. It is always used as a pointer, because package
// broadcast compares recordings by identity.
type activeRecording struct {
	*recorder.Recorder
	owner   Recorder
	session string

	mixer        *mixer.Mixer // may be nil
	releaseMixer func()

	finishing sync.Once
	finished  chan struct{}       // closed once the fields below are set
	recorded  *broadcast.Recorded // may be nil
	err       error
}

// Finish implements broadcast.Recording. If ctx ends first, the work continues until the disk responds.
func (a *activeRecording) Finish(ctx context.Context) (*broadcast.Recorded, error) {
	a.Stop()
	a.finishing.Do(func() {
		go func() {
			defer close(a.finished)
			a.recorded, a.err = a.finish()
		}()
	})
	select {
	case <-a.finished:
		return a.recorded, a.err
	case <-ctx.Done():
		return nil, fmt.Errorf("finish recording: %w", ctx.Err())
	}
}

func (a *activeRecording) finish() (*broadcast.Recorded, error) {
	s, err := a.Recorder.Finish(context.Background())
	a.completeLanguages()
	a.releaseMixer()
	r := toRecorded(s.Summary)
	if s.Err != nil {
		// The files that were open during the fault may be half written.
		if repaired, _ := a.owner.localReplica(a.session); repaired != nil {
			r = repaired
		}
	}
	if err := a.owner.Store.MarkFinished(a.session); err != nil {
		a.owner.Log.Error("failed to measure recording size", "session", a.session, "error", err)
	}
	a.owner.Replicas.Wake()
	if fault := cmp.Or(s.Err, err, a.owner.Store.Err()); r == nil && fault != nil {
		// A fault has left no readable media. Return an empty result with the error, because the
		// caller would keep retrying after a nil result. If the media turns up later, package
		// lifecycle creates the replay.
		r, err = &broadcast.Recorded{}, fault
	}
	if r != nil {
		r.Lost = s.Lost - s.Unreceived // media that never reached this node is not the disk's loss
	}
	return r, err
}

// completeLanguages adds the end of the languages that a lost ingest node has not passed on.
func (a *activeRecording) completeLanguages() {
	if a.mixer == nil {
		return
	}
	for id, segments := range a.mixer.Spares() {
		if err := a.owner.Replicas.Lifecycle.CompleteLanguage(a.session, id, segments); err != nil {
			a.owner.Log.Error("failed to complete recorded language", "session", a.session, "error", err)
		}
	}
}

// Progress implements broadcast.Recording.
func (a *activeRecording) Progress() broadcast.Progress {
	p := a.Recorder.Progress()
	return broadcast.Progress{
		Bytes:      p.Bytes,
		Duration:   p.Duration,
		Unrecorded: p.Unrecorded,
		Received:   p.Received,
		Synced:     p.Synced,
		Lost:       p.Lost - p.Unreceived,
		Writing:    p.Writing,
		Gaps:       a.Gaps(),
		Fallback:   p.HasFallback,
		Err:        p.Err,
	}
}

// cutTimeout is how long FinishBefore waits for the next session's recorder to catch up.
const cutTimeout = 2 * time.Second

// FinishBefore finishes the recording, and removes the segments from number n onwards once the next
// session's recording has them. It implements broadcast.Recording.
func (a *activeRecording) FinishBefore(ctx context.Context, n uint64) (*broadcast.Recorded, error) {
	a.HandOver(n)
	_, _ = a.Recorder.Finish(ctx) // a.Finish below reports the same error
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	files := a.owner.Replicas.Lifecycle
	cutCtx, cancel := context.WithTimeout(ctx, cutTimeout)
	defer cancel()
	cutErr := files.CutAtRollover(a.session, n)
	// ErrNoCopy means that the next session's recorder has not written these segments yet.
	for errors.Is(cutErr, lifecycle.ErrNoCopy) && retry.Sleep(cutCtx, 20*time.Millisecond) == nil {
		cutErr = files.CutAtRollover(a.session, n)
	}
	if errors.Is(cutErr, lifecycle.ErrNoCopy) {
		cutErr = nil // package lifecycle's periodic sweep moves the segments later
	}
	// Describe only the segments before n, but report what the whole recording has lost.
	whole, err := a.Finish(context.WithoutCancel(ctx))
	runs, listErr := files.Listings(a.session)
	r := toRecorded(recording.SummaryOf(recording.Slice(runs, 0, n)))
	if r != nil && whole != nil {
		r.Lost = whole.Lost
	}
	return r, errors.Join(cutErr, err, listErr)
}

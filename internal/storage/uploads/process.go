package uploads

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

const (
	// checkInterval is the interval at which failed uploads, replicas and the uploads of lost nodes
	// are checked.
	checkInterval = time.Minute
	// nodeLostAfter is how long a file's node may be unreachable before its upload is taken over or
	// marked as failed.
	nodeLostAfter = 10 * time.Minute
	// retryDelay is the delay before a failed write is retried, and the interval at which a video
	// in progress is checked for deletion.
	retryDelay = 5 * time.Second

	// The output may be at most maxGrowthFactor times the size of the file, plus growthAllowance
	// bytes. Speech grows tenfold from Opus to AAC, but a file of a few kilobytes can also repeat
	// one frame a million times.
	maxGrowthFactor, growthAllowance = 30, 256 << 20
	// Processing may take baseTimeLimit plus timeLimitFactor times the file's duration, but at most
	// maxTimeLimit.
	timeLimitFactor, baseTimeLimit, maxTimeLimit = 4, time.Hour, 30 * time.Hour
)

// Run processes uploaded files until ctx ends. Each lane (a queue for files that need a similar
// amount of work) processes one file, and the lanes take turns. If the node stops, interrupted work
// starts over after the restart.
func (u *Uploads) Run(ctx context.Context) error {
	tick, check := time.NewTicker(timeSlice), time.NewTicker(checkInterval)
	defer tick.Stop()
	defer check.Stop()
	var workers sync.WaitGroup
	var replicating atomic.Bool
	defer workers.Wait()
	isCheckDue := true
	for {
		for f, l := u.reserveNext(); f != nil && ctx.Err() == nil; f, l = u.reserveNext() {
			workers.Go(func() {
				defer u.releaseLane(f, l)
				if err := u.process(ctx, f, l); err != nil && ctx.Err() == nil {
					u.Log.Error("failed to save upload status; retrying", "error", err)
					_ = retry.Sleep(ctx, retryDelay)
				}
			})
		}
		// Once per checkInterval, handle lost uploads, and replicate a file unless a replication is
		// running.
		if isCheckDue {
			if err := errors.Join(u.takeOverLost(ctx), u.failLost(ctx)); err != nil && ctx.Err() == nil {
				u.Log.Warn("failed to check for lost uploads; retrying in one minute", "error", err)
			}
			isCheckDue = false
			if !replicating.Swap(true) {
				workers.Go(func() {
					defer replicating.Store(false)
					u.replicateNext(ctx)
				})
			}
		}
		select {
		case <-u.wake:
		case <-tick.C:
			u.scheduler.rotate(u.Now(), u.Busy())
		case <-check.C:
			isCheckDue = true
			// The ages say how long each incomplete or failed upload has been waiting.
			const isFinal = false
			u.measureAges(isFinal)
		case <-ctx.Done():
			const isFinal = true // so the ages are saved even if that is not due
			u.measureAges(isFinal)
			return nil
		}
	}
}

// transcodeMemory is the memory in bytes that ffmpeg needs to transcode 1080p, with some headroom.
const transcodeMemory = 512 << 20

// reserveNext returns a file that can start now and reserves its lane. It returns nil if no file
// can start.
func (u *Uploads) reserveNext() (*file, lane) {
	queued, freeMemory := u.queuedFiles(), u.Statuses.Memory()
	u.mu.Lock()
	defer u.mu.Unlock()
	isTranscoding := u.laneBusy[laneQuick] || u.laneBusy[laneMedium] || u.laneBusy[laneLong]
	isMemoryLow := freeMemory > 0 && freeMemory < transcodeMemory // 0 means unknown
	for _, f := range queued {
		l := f.lane
		transcodesVideo := l >= laneQuick
		if transcodesVideo && isTranscoding && isMemoryLow {
			continue // too little memory for another transcode; paused jobs do not free memory
		}
		if !f.busy && !u.laneBusy[l] {
			u.startCount++
			f.busy, u.laneBusy[l], u.lastStart[f.User] = true, true, u.startCount
			return f, l
		}
	}
	return nil, laneUnprobed
}

// releaseLane releases a file's lane.
func (u *Uploads) releaseLane(f *file, l lane) {
	u.mu.Lock()
	f.busy, f.startedAt, u.laneBusy[l] = false, time.Time{}, false
	u.mu.Unlock()
	u.wakeUp()
}

// wakeUp wakes Run without blocking.
func (u *Uploads) wakeUp() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

// failLost marks uploads as failed if their file is missing from this node or their node is lost.
// It also removes the failed files whose video has been deleted.
func (u *Uploads) failLost(ctx context.Context) error {
	all, err := u.Catalog.UnfinishedUploads(ctx)
	if err != nil {
		return err
	}
	if err := u.removeDeleted(ctx); err != nil {
		return err
	}
	for _, upload := range all {
		if upload.Error != "" {
			continue
		}
		reason, isLost := u.lossReason(&upload)
		if !isLost {
			continue
		}
		if err := u.Catalog.FailUpload(ctx, upload.Video, upload.Session, reason); err != nil {
			return err
		}
	}
	return nil
}

// lossReason reports whether an upload's file is lost, with a message for its owner.
func (u *Uploads) lossReason(upload *catalog.Upload) (reason string, isLost bool) {
	if upload.Node != u.Self {
		if !u.isNodeLost(upload.Node) {
			return "", false
		}
		return fmt.Sprintf("The server that stores this file (%s) is offline. "+
			"Processing will resume when it returns, or you can upload the file again.", u.Statuses.NameOf(upload.Node)), true
	}
	u.mu.Lock()
	_, hasFile := u.files[upload.Video]
	u.mu.Unlock()
	// An episode from a station's archive has no file, and is copied straight into its recording.
	if hasFile || u.Store.IsGrowing(upload.Session) {
		return "", false
	}
	return "The uploaded file is missing from the server. Upload it again.", true
}

// isNodeLost reports whether a node has been unreachable for at least nodeLostAfter. That time is
// measured from the first call that finds the node unreachable.
func (u *Uploads) isNodeLost(node string) bool {
	if u.Alive(node) {
		delete(u.unreachableSince, node)
		return false
	}
	since, ok := u.unreachableSince[node]
	if !ok {
		u.unreachableSince[node] = u.Now()
	}
	return ok && u.Now().Sub(since) >= nodeLostAfter
}

// HasFile reports whether this node has the uploaded file from which a session's recording is made.
func (u *Uploads) HasFile(session string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.files {
		if f.Video.Session == session {
			return true
		}
	}
	return false
}

// process performs the next step for a file. It probes a file in laneUnprobed, and converts and
// publishes any other file. After an error, the file stays queued.
func (u *Uploads) process(ctx context.Context, f *file, l lane) error {
	u.mu.Lock()
	meta, receivedAt := f.Metadata, f.lastDataAt
	u.mu.Unlock()
	// The session is the ID of the recording that the file is converted into. It is empty if the
	// stored metadata was found damaged at start-up.
	if meta.Video.Session == "" {
		return u.rebuildMetadata(ctx, f, meta)
	}
	// "Untracked" means that the catalog knows neither the upload nor its deletion, as after the
	// restore of an older backup.
	untracked, err := u.Lifecycle.IsUntracked(ctx, meta.Video.Session)
	if err != nil {
		return err
	}
	if untracked {
		return u.recoverFile(ctx, f, l, &meta)
	}
	video := meta.Video.UUID
	v, err := u.Catalog.Video(ctx, video)
	if err == nil {
		var upload catalog.Upload
		if upload, err = u.Catalog.Upload(ctx, video); err == nil && upload.Session != meta.Video.Session {
			u.discard(f) // another node has taken over the upload, under a new session
			return u.Lifecycle.DiscardAttempt(ctx, meta.Video.Session)
		}
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound): // deleted, perhaps while this node was offline
		u.discard(f)
		return nil // package lifecycle deletes the recording
	case err != nil:
		return err
	case v.State == catalog.Published: // the commit's result was lost, or the node restarted
		u.discard(f)
		u.OnReady(video)
		return nil
	case v.State == catalog.ProcessingFailed:
		// Other nodes marked the upload as failed while this node was offline.
		if err := u.Catalog.RetryUpload(ctx, video); err != nil {
			return err
		}
	}
	// meta.Film is the recording that the conversion produces.
	if meta.Film == nil { // the file has not been converted yet
		if err := u.probeOrConvert(ctx, f, l, &meta); err != nil {
			return err
		}
		if meta.Film == nil {
			return nil // the file was only probed, or was requeued, has failed or was deleted
		}
	}
	return u.publishConverted(ctx, f, &meta, receivedAt)
}

// publishConverted gives a converted file's recording to its video, and discards the file.
func (u *Uploads) publishConverted(ctx context.Context, f *file, meta *Metadata, receivedAt time.Time) error {
	video := meta.Video.UUID
	if meta.LostTrack && u.OnTrackLost != nil {
		if err := u.OnTrackLost(ctx, video); err != nil && !errors.Is(err, state.ErrNotYet) {
			return err
		}
	}
	_, err := u.Catalog.FinishUpload(ctx, video, *meta.Film)
	if errors.Is(err, catalog.ErrNotFound) { // deleted meanwhile
		if err := u.Lifecycle.DiscardAttempt(ctx, meta.Video.Session); err != nil {
			return err
		}
		u.discard(f)
		return nil
	}
	if err != nil {
		return err
	}
	u.discard(f)
	u.OnReady(video)
	u.Log.Info("upload processed",
		"video", video, "length", meta.Film.Duration.Round(time.Second), "took", u.Now().Sub(receivedAt).Round(time.Second))
	return nil
}

// probeOrConvert probes a file in laneUnprobed and assigns its lane. It converts any other file,
// and stores the finished recording in meta.Film. If the conversion fails or must be repeated in
// another lane, or if the video was deleted, probeOrConvert cleans up and leaves meta.Film nil.
func (u *Uploads) probeOrConvert(ctx context.Context, f *file, l lane, meta *Metadata) (err error) {
	jobCtx, done := u.cancelOnDelete(ctx, meta.Video)
	var summary recording.Summary
	if l == laneUnprobed {
		err = u.assignLane(jobCtx, f)
	} else {
		summary, err = u.convert(jobCtx, f, meta)
	}
	canceled := jobCtx.Err() != nil
	done()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case canceled || errors.Is(err, errRemoved):
		u.discard(f)
		return u.Lifecycle.DiscardAttempt(ctx, meta.Video.Session)
	case err == nil && l == laneUnprobed:
		return nil
	case errors.Is(err, errRequeued):
		return u.Lifecycle.DiscardAttempt(ctx, meta.Video.Session)
	case err == nil && summary.Duration == 0:
		err = badFileError("The file contains no playable media.")
	}
	if err != nil {
		return u.fail(ctx, f, meta, err)
	}
	meta.Film = new(lifecycle.CatalogEntry(meta.Video.Session, summary))
	meta.LostTrack = f.probed.losesTrack()
	u.mu.Lock()
	f.Metadata = *meta
	u.mu.Unlock()
	return saveMetadata(f.path, meta)
}

// cancelOnDelete returns a context that is canceled when the video is deleted, so that a deleted
// video does not delay other files. The caller must call the returned function when the job ends.
func (u *Uploads) cancelOnDelete(ctx context.Context, upload catalog.NewUpload) (jobCtx context.Context, done func()) {
	jobCtx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for jobCtx.Err() == nil {
			_ = retry.Sleep(jobCtx, retryDelay)
			if u.isDeleted(jobCtx, &upload) {
				cancel()
			}
		}
	}()
	return jobCtx, func() {
		cancel()
		<-stopped
	}
}

// fail records why a file could not be processed, as a message for its owner. The file is kept for
// a retry unless its contents caused the failure.
func (u *Uploads) fail(ctx context.Context, f *file, meta *Metadata, reason error) error {
	text := "Processing failed because of a server error. Try again. If it still fails, ask an administrator to check the server log."
	fileErr, refusal := badFileError(""), (*state.Refusal)(nil)
	isPermanent := errors.As(reason, &fileErr)
	if isPermanent {
		text = string(fileErr)
	} else if errors.As(reason, &refusal) {
		text = refusal.Text
		isPermanent = errors.Is(reason, ErrFormat)
	}
	u.Log.Warn("failed to process upload", "video", meta.Video.UUID, "error", reason)
	if err := u.Lifecycle.DiscardAttempt(ctx, meta.Video.Session); err != nil {
		return err
	}
	if err := u.Catalog.FailUpload(ctx, meta.Video.UUID, meta.Video.Session, text); err != nil {
		return err
	}
	if isPermanent {
		u.discard(f)
		return nil
	}
	return u.keepFailed(f)
}

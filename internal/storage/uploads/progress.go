package uploads

import (
	"context"
	"time"

	"shoal/internal/catalog"
)

// Stage is the processing status of an uploaded file.
type Stage string

// The stages of processing.
const (
	Waiting     Stage = "waiting" // queued behind other files
	Working     Stage = "working"
	Paused      Stage = "resting" // paused because live streams need the CPU
	Failed      Stage = "failed"
	Unreachable Stage = "away" // the file's node is unreachable
	Done        Stage = "made" // the video is published
)

// Progress describes the processing of an uploaded file. It exists only in memory, on the node that
// has the file.
type Progress struct {
	Stage Stage
	Done  float64       // completed fraction, from 0 to 1; 0 if unknown
	Left  time.Duration // estimated remaining time; 0 if unknown
	Until time.Time     // deadline for retrying a failed file; zero if it cannot be retried
	Node  string        // the name of the node that has the file
}

// estimateAfter is how long processing must run before the remaining time is estimated.
const estimateAfter = 10 * time.Second

// Progress returns a video's processing status, or ErrNotFound if the video is not an upload.
func (u *Uploads) Progress(ctx context.Context, video string) (p Progress, err error) {
	u.mu.Lock()
	f := u.files[video]
	if f != nil && f.Whole {
		defer u.mu.Unlock()
		return u.progress(f), nil
	}
	u.mu.Unlock()
	upload, err := u.Catalog.Upload(ctx, video)
	if err != nil {
		return p, ErrNotFound
	}
	v, err := u.Catalog.Video(ctx, video)
	if err != nil {
		return p, err
	}
	p = Progress{Stage: Unreachable, Node: u.Statuses.NameOf(upload.Node)}
	switch {
	case v.State == catalog.Published:
		p.Stage, p.Done = Done, 1
	case upload.Node == u.Self || u.Alive(upload.Node):
		p.Stage = Failed // the file is gone
	}
	return p, nil
}

// progress returns the status of a local file. The caller must hold u.mu.
func (u *Uploads) progress(f *file) Progress {
	p := Progress{Stage: Waiting, Node: u.Statuses.NameOf(u.Self)}
	switch {
	case !f.Failed.IsZero():
		p.Stage, p.Until = Failed, f.Failed.Add(failedRetention)
		return p
	case f.startedAt.IsZero():
		return p
	}
	p.Stage = Working
	if u.scheduler.isPaused() {
		p.Stage = Paused
	}
	at := time.Duration(f.progress.Load())
	if f.length <= 0 || at <= 0 {
		return p
	}
	p.Done = min(float64(at)/float64(f.length), 0.99) // 1 is reserved for a published video
	if elapsed := u.Now().Sub(f.startedAt); elapsed >= estimateAfter {
		p.Left = time.Duration(float64(elapsed) * (1 - p.Done) / p.Done).Round(time.Second)
	}
	return p
}

// Again retries the processing of a file that has failed. It returns ErrNotFound if the file is
// gone, and ErrProcessing if it is already being processed.
func (u *Uploads) Again(ctx context.Context, video string) error {
	const checkOnly, queueAgain = false, true
	// First only check the file. It is queued below, once the catalog has accepted the retry.
	if _, _, err := u.findFailed(video, checkOnly); err != nil {
		return err
	}
	if err := u.Catalog.RetryUpload(ctx, video); err != nil {
		return err
	}
	// If the file has just been removed, the catalog now waits for it in vain. Uploads.failLost
	// later notices that, and marks the upload as failed again.
	f, meta, err := u.findFailed(video, queueAgain)
	if err != nil {
		return err
	}
	err = saveMetadata(f.path, &meta)
	u.wakeUp()
	return err
}

// findFailed looks up a failed file and, if retry is set, queues it again.
func (u *Uploads) findFailed(video string, retry bool) (*file, Metadata, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[video]
	switch {
	case f == nil || !f.Whole:
		return nil, Metadata{}, ErrNotFound
	case f.Failed.IsZero():
		return nil, Metadata{}, ErrProcessing
	case retry:
		f.Failed = time.Time{}
	}
	return f, f.Metadata, nil
}

// keepFailed marks a file as failed but keeps it, because the cause may be temporary.
func (u *Uploads) keepFailed(f *file) error {
	u.mu.Lock()
	f.Failed = u.Now()
	meta := f.Metadata
	u.mu.Unlock()
	return saveMetadata(f.path, &meta)
}

// failedRetention is how long a failed file is kept.
const failedRetention = 24 * time.Hour

package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/sys/retry"
)

// A Scheduler stores two things in each "location" (the recordings disk and the S3 bucket). A "job"
// makes the location's backups. A "keeper" maintains its "list of restrictions", a small file that
// names withdrawn content and revoked access, so that a restore does not bring them back.

// The schedule depends on how long the node has run, and not on the time of day. The interval between
// backups starts short and doubles, so that a board that runs for one evening still saves that
// evening's changes.
const (
	checkInterval = 5 * time.Minute
	firstInterval = 15 * time.Minute
	maxInterval   = 24 * time.Hour
	retryInterval = 30 * time.Minute
)

// Source is the node that a Scheduler backs up.
type Source struct {
	Node  string        // the node's ID
	Index func() uint64 // changes whenever the state does
	// IsNew reports whether the node is unused. Such a node makes no backups, because they would
	// take precedence over those of the SD card that it replaces.
	IsNew func(context.Context) (bool, error)
	Write func(context.Context, io.Writer) error
	// DiskErr returns an error while the recordings disk is missing or has failed.
	DiskErr func() error
	// WorksOffline, if set, reports whether the node accepts changes without quorum.
	WorksOffline func() bool
	// BucketWaits, if set, reports that the bucket gets no backups now. It still gets restrictions.
	BucketWaits func(context.Context) bool

	Generation uint64              // the cluster's generation
	State      restrictions.Target // includes the changes that wait for quorum
}

// Scheduler backs up a node when its state has changed. It is safe for concurrent use.
type Scheduler struct {
	Store    *Store
	src      Source
	saving   chan struct{} // held during a backup; guards jobs
	jobs     []*job
	keepers  []*keeper
	lastPass atomic.Pointer[pass]
}

// pass is the outcome of running the jobs that were due.
type pass struct {
	endedAt  time.Time
	failures []error // of each job's latest backup
	hasSaved bool    // some location has a backup from this run of the node
}

// job is the schedule of one location.
type job struct {
	location location
	saved    uint64 // Source.Index at the last backup; 0 before the first, and after a failure
	due      time.Time
	interval time.Duration
	err      error
}

// NewScheduler returns a Scheduler that does nothing until Run is called.
func NewScheduler(store *Store, src Source) *Scheduler {
	s := &Scheduler{Store: store, src: src, saving: make(chan struct{}, 1)}
	s.lastPass.Store(&pass{endedAt: time.Now()})
	for _, l := range store.locations {
		s.jobs = append(s.jobs, &job{location: l, interval: firstInterval})
		s.keepers = append(s.keepers, &keeper{store: store, src: src, location: l, requests: make(chan chan struct{}, maxRequests)})
	}
	return s
}

// Run makes backups until ctx ends. While the state is unchanged, it touches no disk or bucket.
func (s *Scheduler) Run(ctx context.Context) {
	for retry.Sleep(ctx, checkInterval) == nil {
		const force = false
		if err := s.backUp(ctx, force); err != nil && ctx.Err() == nil && !errors.Is(err, errNew) {
			s.Store.log.Error("automatic backup failed", "error", err)
		}
	}
}

// KeepRestrictions keeps the stored lists of restrictions current until ctx ends. A slow bucket does
// not delay the disk.
func (s *Scheduler) KeepRestrictions(ctx context.Context) {
	var running sync.WaitGroup
	for _, k := range s.keepers {
		running.Go(func() { k.run(ctx) })
	}
	running.Wait()
}

// Err returns why the latest backup or list of restrictions failed in any location, or nil.
func (s *Scheduler) Err() error { return errors.Join(s.failures()...) }

func (s *Scheduler) failures() []error {
	all := slices.Clone(s.lastPass.Load().failures)
	for _, k := range s.keepers {
		if err := k.lastErr.Load(); err != nil {
			all = append(all, *err)
		}
	}
	return all
}

var errNew = errors.New("the node is not set up yet")

// backUp runs the jobs that are due and whose backup is out of date, and stores the outcome for Err
// and the health check. With force, it runs all jobs, and also makes the keepers that have failed
// try again. It skips the bucket while BucketWaits is true, and returns errNew on an unused node.
func (s *Scheduler) backUp(ctx context.Context, force bool) (err error) {
	select {
	case s.saving <- struct{}{}:
		defer func() { <-s.saving }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// IsNew's error is ignored. If the database cannot be read, the backup below fails and reports
	// that.
	if isNew, _ := s.src.IsNew(ctx); isNew {
		s.lastPass.Store(&pass{endedAt: time.Now()})
		return errNew
	}
	var outcome pass
	for _, j := range s.jobs {
		if s.isPostponed(ctx, j) {
			continue
		}
		if force || s.isDue(j) {
			err = errors.Join(err, s.runJob(ctx, j, force))
		}
		if j.err != nil {
			outcome.failures = append(outcome.failures, j.err)
		}
		outcome.hasSaved = outcome.hasSaved || j.saved != 0
	}
	if ctx.Err() == nil {
		outcome.endedAt = time.Now()
		s.lastPass.Store(&outcome)
	}
	if force {
		for _, k := range s.keepers {
			k.retryNow()
		}
	}
	return err
}

// isPostponed reports whether a job backs up to the bucket, and the bucket gets no backups now.
func (s *Scheduler) isPostponed(ctx context.Context, j *job) bool {
	_, inBucket := j.location.(bucketLocation)
	return inBucket && s.src.BucketWaits != nil && s.src.BucketWaits(ctx)
}

// isDue reports whether a job's backup is out of date, and the time for the next one has come.
func (s *Scheduler) isDue(j *job) bool {
	return j.saved != s.src.Index() && !time.Now().Before(j.due)
}

// runJob backs up to one location and schedules the next backup.
func (s *Scheduler) runJob(ctx context.Context, j *job, force bool) (err error) {
	if _, onDisk := j.location.(diskLocation); onDisk {
		// A backup in the empty mount point would be hidden when the disk returns.
		err = s.src.DiskErr()
	}
	if err == nil {
		j.saved, err = s.Store.save(ctx, j.location, s.src)
	}
	if err != nil {
		j.saved = 0 // no index matches, so the backup is repeated even if the state is unchanged
		j.due = time.Now().Add(retryInterval)
		err = fmt.Errorf("back up to the %s: %w", j.location, err)
	} else if !force { // a manual backup leaves the schedule as it is
		j.due, j.interval = time.Now().Add(j.interval), min(2*j.interval, maxInterval)
	}
	j.err = err
	return err
}

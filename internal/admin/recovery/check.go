package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

// maxBackupTime is how long a backup may run before it is overdue. It allows for a slow line to the bucket.
const maxBackupTime = 2 * time.Hour

var backupFailed = &health.Reason{
	Code:         "backup_failed",
	Audience:     health.Admins,
	Page:         "/admin/storage#stored-backups",
	EmailedSince: health.Release040,
}

// Check reports whether the latest backup was saved on time, and the next one can be saved.
func (s *Scheduler) Check() health.Check {
	observe := func(context.Context) ([]health.Result, error) { return []health.Result{s.result()}, nil }
	return health.Check{Name: "backup", Reasons: []*health.Reason{backupFailed}, Observe: observe}
}

func (s *Scheduler) result() health.Result {
	failures := s.failures()
	if slices.ContainsFunc(failures, s.needsAttention) {
		return backupFailed.Broken("", errors.Join(failures...).Error())
	}
	if err := s.src.DiskErr(); err != nil { // the disk has its own check
		return outage.Waiting("", err.Error())
	}
	if err := s.Store.checkWritable(); err != nil {
		return backupFailed.Broken("", err.Error())
	}
	last := s.lastPass.Load()
	switch {
	case time.Since(last.endedAt) > checkInterval+maxBackupTime:
		return backupFailed.Broken("", "The backup is overdue, because its disk or bucket does not respond.")
	case len(failures) > 0:
		return outage.Waiting("", errors.Join(failures...).Error())
	case !last.hasSaved:
		return outage.Waiting("", "No backup has been due since the start.")
	}
	return health.Kept("")
}

// needsAttention reports whether a failure is a problem. It is not if the node is meant to work
// offline, as a venue's board is, and an Internet outage explains the failure.
func (s *Scheduler) needsAttention(err error) bool {
	worksOffline := s.src.WorksOffline != nil && s.src.WorksOffline()
	return !worksOffline || !outage.Explains(err)
}

// checkWritable fails if the backups' directory exists and accepts no files. The kernel answers from its
// cache, so a sleeping disk stays asleep.
func (s *Store) checkWritable() error {
	for _, l := range s.locations {
		dir := l.stagingDir()
		err := unix.Access(dir+"/.", unix.W_OK)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("write to %s: %w", dir, err)
		}
	}
	return nil
}

package recovery

import (
	"context"

	"shoal/internal/sys/health"
)

var backupFailed = &health.Reason{Code: "backup_failed", Audience: health.Admins, Page: "/admin/storage#stored-backups", Email: health.Since040}

// Check reports that the daily backup has failed.
func (s *Scheduler) Check() health.Check {
	observe := func(context.Context) ([]health.Result, error) { return backupFailed.IfError(s.Err()), nil }
	return health.Check{Name: "backup", Reasons: []*health.Reason{backupFailed}, Observe: observe}
}

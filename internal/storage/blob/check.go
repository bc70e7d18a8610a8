package blob

import (
	"context"
	"errors"
	"time"

	"shoal/internal/sys/diskio"
	"shoal/internal/sys/health"
)

// lowDiskBytes is the threshold for the DiskLow warning, measured as free space above the reserve.
// That space is enough for three hours of recording at 2 Mbit/s. On a small disk, the threshold is
// a tenth of the disk's size instead.
const lowDiskBytes = 2_700_000_000

// The reasons of the disk's checks.
var (
	DiskMissing = &health.Reason{Code: "disk_missing", Audience: health.AllUsers, EmailedSince: health.Release040}
	DiskFailed  = &health.Reason{Code: "disk_failed", Audience: health.AllUsers, EmailedSince: health.Release040}
	DiskFull    = &health.Reason{Code: "disk_full", Page: "/admin/storage", EmailedSince: health.Release030}
	DiskLow     = &health.Reason{Code: "disk_low", Warning: true, Page: "/admin/storage", EmailedSince: health.Release030}

	// DataDiskFailed means that the disk of the data directory hangs or is read-only. Its grace period
	// allows for a slow SD card.
	DataDiskFailed = &health.Reason{
		Code:         "data_disk_failed",
		Grace:        5 * time.Second,
		Audience:     health.Admins,
		EmailedSince: health.Release070,
	}
)

// Checks report whether the recordings disk works, and whether it has room.
func (s *Store) Checks() []health.Check {
	return []health.Check{
		{Name: "disk", Reasons: []*health.Reason{DiskMissing, DiskFailed, DataDiskFailed}, Observe: s.observeDisk},
		{Name: "disk_space", Reasons: []*health.Reason{DiskFull, DiskLow}, Observe: s.observeSpace},
	}
}

func (s *Store) observeDisk(context.Context) ([]health.Result, error) {
	err := s.Err()
	if errors.Is(err, ErrDiskMissing) {
		return DiskMissing.If(true), nil
	}
	// If the recordings share the data directory's disk, which may be the system's SD card, the
	// fault has its own reason, so that nobody is advised to unplug that disk.
	refusesWrites := errors.Is(err, errDiskStalled) || diskio.IsReadOnly(err)
	if refusesWrites && s.sharesDevice() {
		// Unwrap removes the prefix "the recordings disk has failed", which would name the wrong disk.
		return DataDiskFailed.IfError(errors.Unwrap(err)), nil
	}
	return DiskFailed.IfError(err), nil
}

func (s *Store) observeSpace(context.Context) ([]health.Result, error) {
	disk := s.Disk()
	if disk.Low { // below the reserve, so nothing is recorded
		return DiskFull.If(true), nil
	}
	if disk.Err != nil {
		return nil, nil // the other check reports the disk
	}
	return DiskLow.If(disk.Free-disk.Reserve < min(lowDiskBytes, disk.Total/10)), nil
}

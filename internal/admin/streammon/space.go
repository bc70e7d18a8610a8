package streammon

import (
	"context"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/sys/health"
)

// spaceNotice is how long before the quota or the disk runs out the crew is warned.
const spaceNotice = time.Hour

var (
	quotaExceeded = &health.Reason{
		Code:         vitals.QuotaExceeded,
		Audience:     health.Owners,
		Page:         health.StudioPage,
		EmailedSince: health.Release040,
	}
	quotaLow    = spaceWarning("quota_low")
	diskFilling = spaceWarning("disk_filling")
)

func spaceWarning(code string) *health.Reason {
	return &health.Reason{Code: code, Warning: true, Audience: health.Owners, Page: health.StudioPage, EmailedSince: health.Release080}
}

// recordings lists this node's broadcasts that are recorded in full.
func (m *Monitor) recordings() []broadcast.Status {
	return slices.DeleteFunc(m.broadcasts(), func(s broadcast.Status) bool { return !s.Record || s.Keep > 0 })
}

// growth returns how many bytes a recording will gain during spaceNotice.
func growth(s *broadcast.Status) int64 {
	if s.Recording.Duration <= 0 {
		return 0
	}
	return int64(float64(s.Recording.Bytes) * float64(spaceNotice) / float64(s.Recording.Duration))
}

// resumeSaving saves the broadcasts that began over their owner's quota, as soon as it allows that.
func (m *Monitor) resumeSaving(ctx context.Context) {
	for _, s := range m.recordings() {
		// The check "quota" reports the broadcast until this succeeds.
		_ = m.o.Catalog.ResumeSaving(ctx, s.Session, m.o.Now())
	}
}

// observeQuotas reports the broadcasts that get no replay because of their owner's quota, and those
// that are about to use it up.
func (m *Monitor) observeQuotas(ctx context.Context) ([]health.Result, error) {
	recordings := m.recordings()
	needed := map[int64]int64{} // by owner
	for _, s := range recordings {
		needed[s.Owner] += s.Recording.Bytes + growth(&s)
	}
	var results []health.Result
	for _, s := range recordings {
		outcome, err := m.o.Catalog.Outcome(ctx, s.Session)
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if outcome.Fault == catalog.FaultQuota {
			results = append(results, quotaExceeded.Broken(string(s.ID), ""))
			continue
		}
		quota, err := m.o.Catalog.Quota(ctx, s.Owner, m.o.Now())
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if err == nil && quota.Left() <= needed[s.Owner] {
			results = append(results, quotaLow.Broken(string(s.ID), ""))
		}
	}
	return results, nil
}

// observeTalkSpace warns the rooms whose talks will soon fill this node's disk. The disk's own warning
// reaches only administrators, and does not depend on the bit rate.
func (m *Monitor) observeTalkSpace(ctx context.Context) ([]health.Result, error) {
	recordings := m.recordings()
	var needed int64
	for _, s := range recordings {
		needed += growth(&s)
	}
	if needed == 0 {
		return nil, nil
	}
	disk := m.o.Disk()
	if disk.Err != nil {
		return nil, nil // the check "recording" reports this, and a full disk
	}
	// A small disk may never hold as much as is needed.
	if disk.Low || disk.Free-disk.Reserve >= min(needed, disk.Total/4) {
		return nil, nil
	}
	var results []health.Result
	for _, s := range recordings {
		talk, err := m.o.Talks.Session(ctx, s.Session)
		if err != nil {
			return nil, err
		}
		if talk != nil {
			results = append(results, diskFilling.Broken(string(s.ID), ""))
		}
	}
	return results, nil
}

package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
)

// This file gives up the spare time between talks for a disk or a quota that is running out. The
// warning begins with a tenth of the space left, or with maxWarningBytes on a large disk.

const maxWarningBytes = 3 << 30

// spareTime lists the replays of spare time, oldest first.
func (e *Enforcer) spareTime(ctx context.Context) ([]roomReplay, error) {
	all, err := e.roomReplays(ctx)
	return slices.DeleteFunc(all, func(r roomReplay) bool { return r.content != spareTime }), err
}

func (r roomReplay) spareWarning() Warning { return Warning{Stream: r.stream, Kind: SpareTime} }

// warnOfSpareTime replaces the warnings of one cause with those for the given replays.
func (e *Enforcer) warnOfSpareTime(c cause, atRisk []roomReplay) {
	var warnings []Warning
	for _, r := range atRisk {
		warnings = append(warnings, r.spareWarning())
	}
	e.warn(c, warnings)
}

// spareCandidates converts replays for which warnOfSpareTime has been called.
func (e *Enforcer) spareCandidates(replays []roomReplay, notice time.Duration) (all []candidate) {
	for _, r := range replays {
		all = append(all, candidate{
			video:        r.video,
			session:      r.recording,
			bytes:        r.bytes,
			awaitsNotice: e.warnedFor(r.spareWarning()) < notice,
		})
	}
	return all
}

// spareOnDisk warns of the spare time that a filling disk will cost, and returns it.
func (e *Enforcer) spareOnDisk(ctx context.Context, disk blob.Disk) ([]candidate, error) {
	atRisk, err := e.atRiskOnDisk(ctx, disk)
	if err != nil {
		return nil, err
	}
	e.warnOfSpareTime(diskCause, atRisk)
	if disk.Low {
		return e.spareCandidates(atRisk, fullDiskNotice), nil
	}
	return e.spareCandidates(atRisk, spareTimeNotice), nil
}

func (e *Enforcer) atRiskOnDisk(ctx context.Context, disk blob.Disk) (atRisk []roomReplay, err error) {
	if disk.Err != nil {
		return nil, nil // its space is unknown
	}
	if disk.Spare() >= min(maxWarningBytes, disk.Total/10) {
		return nil, nil
	}
	running, err := e.localSessions(ctx)
	if err != nil {
		return nil, err
	}
	if len(running) == 0 {
		return nil, nil
	}
	spare, err := e.spareTime(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range spare {
		policy, err := e.running.Policy(ctx, string(r.stream))
		if err != nil {
			return nil, err
		}
		if policy != KeepAll && e.running.Store.Size(r.recording) > 0 {
			atRisk = append(atRisk, r)
		}
	}
	return atRisk, nil
}

// shortage is a quota that is nearly used up, with the spare time that counts toward it.
type shortage struct {
	missingBytes int64 // not positive while the running recordings fit
	spare        []roomReplay
}

// FreeQuotas deletes the spare time of the users whose running recordings have used up a quota.
func (e *Enforcer) FreeQuotas(ctx context.Context, now time.Time) error {
	if e.running == nil {
		return nil
	}
	recorded, err := e.runningBytes(ctx)
	if err != nil {
		return err
	}
	var shortages []shortage
	var atRisk []roomReplay
	for owner, bytes := range recorded {
		s, err := e.shortageOf(ctx, owner, bytes, now)
		if err != nil {
			return err
		}
		shortages, atRisk = append(shortages, s), append(atRisk, s.spare...)
	}
	e.warnOfSpareTime(quotaCause, atRisk)
	var errs []error
	for _, s := range shortages {
		candidates := e.spareCandidates(s.spare, spareTimeNotice)
		errs = append(errs, e.free(ctx, candidates, s.missingBytes, "replays exceeded the owner's quota"))
	}
	return errors.Join(errs...)
}

// runningBytes returns the size of this node's running recordings, by owner.
func (e *Enforcer) runningBytes(ctx context.Context) (map[int64]int64, error) {
	running, err := e.localSessions(ctx)
	if err != nil {
		return nil, err
	}
	bytes := map[int64]int64{}
	for _, s := range running {
		stream, err := e.catalog.Video(ctx, s.Video)
		if err != nil {
			return nil, fmt.Errorf("look up stream: %w", err)
		}
		bytes[stream.Channel.Account.UserID] += e.running.Store.Size(s.UUID)
	}
	return bytes, nil
}

// shortageOf returns the shortage in a user's tighter quota, or the zero value.
func (e *Enforcer) shortageOf(ctx context.Context, owner, runningBytes int64, now time.Time) (shortage, error) {
	quota, err := e.running.Catalog.Quota(ctx, owner, now)
	if err != nil {
		return shortage{}, fmt.Errorf("read the owner's quota: %w", err)
	}
	tighter, countedSince := quota.Total, time.Time{}
	if quota.Daily.Left() < tighter.Left() {
		tighter, countedSince = quota.Daily, now.Add(-day)
	}
	left := tighter.Left() - runningBytes
	if tighter.Limit == catalog.Unlimited || left > tighter.Limit/10 {
		return shortage{}, nil
	}
	spare, err := e.spareTime(ctx)
	spare = slices.DeleteFunc(spare, func(r roomReplay) bool { return r.owner != owner || r.end.Before(countedSince) })
	return shortage{missingBytes: -left, spare: spare}, err
}

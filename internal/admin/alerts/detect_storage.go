package alerts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/vitals"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/damage"
)

const (
	// eventInterval is how often events are read from the catalog and the data directory.
	eventInterval = 5 * time.Second
	// failedRecordingLifetime is how long a failed recording is listed, unless it is dismissed.
	failedRecordingLifetime = 7 * 24 * time.Hour
)

// storageProblems reports an unavailable disk or bucket, stopped recordings and a failing backup.
func (d *Detector) storageProblems() (all []Problem) {
	switch err := d.Store.Err(); {
	case errors.Is(err, blob.ErrDiskMissing):
		all = append(all, Problem{Kind: DiskMissing})
	case err != nil:
		all = append(all, Problem{Kind: DiskFailed, Detail: err.Error()})
	}
	if d.BucketFailing() {
		all = append(all, Problem{Kind: BucketFailed})
	}
	for _, s := range d.Lives.Running() {
		if s.Recording.Err == nil || s.Keep > 0 { // Keep: recorded only for rewind
			continue
		}
		if v, ok := d.Library.Video(string(s.ID)); ok {
			all = append(all, Problem{Kind: RecordingStopped, Subject: v.UUID, Name: v.Name, Detail: s.Recording.Err.Error()})
		}
	}
	return slices.Concat(all, d.quotaProblems(), d.episodesAtRisk(), d.failedSplits(), d.lostCaptions(), d.backupProblems())
}

// quotaProblems reports the live streams that get no replay because of their owner's quota.
func (d *Detector) quotaProblems() (all []Problem) {
	for _, s := range d.Lives.Local() {
		if !slices.ContainsFunc(s.Vitals.Findings, func(f vitals.Finding) bool { return f.Code == vitals.QuotaExceeded }) {
			continue
		}
		if v, ok := d.Library.Video(string(s.ID)); ok {
			all = append(all, Problem{Kind: QuotaExceeded, Subject: v.UUID, Name: v.Name})
		}
	}
	return all
}

// episodesAtRisk reports the stations whose episodes a limit is about to delete. An administrator
// who wants that dismisses the alert, which then returns only if a limit is changed.
func (d *Detector) episodesAtRisk() (all []Problem) {
	for _, w := range d.Retention.Warnings() {
		if v, ok := d.Library.Video(string(w.Stream)); ok {
			all = append(all, Problem{Kind: EpisodesAtRisk, Warning: true, Subject: v.UUID, Name: v.Name, Event: w.Limits})
		}
	}
	return all
}

// failedSplits reports the replays that could not be split at their codec changes.
func (d *Detector) failedSplits() (all []Problem) {
	for video, cause := range d.Trims.FailedSplits() {
		if v, ok := d.Library.Video(video); ok {
			all = append(all, Problem{Kind: SplitFailed, Subject: v.UUID, Name: v.Name, Detail: cause.Error()})
		}
	}
	return all
}

// lostCaptions reports each stream whose live captions were dropped or are not saved yet.
func (d *Detector) lostCaptions() (all []Problem) {
	for _, loss := range d.Captions.Losses() {
		v, ok := d.Library.Video(loss.Stream)
		if !ok {
			continue
		}
		p := Problem{Kind: CaptionsWaiting, Warning: true, Subject: v.UUID, Name: v.Name}
		if !loss.Waiting {
			p.Kind, p.Event = CaptionsDropped, loss.Session
		}
		if !slices.ContainsFunc(all, func(other Problem) bool { return other.Kind == p.Kind && other.Subject == p.Subject }) {
			all = append(all, p)
		}
	}
	return all
}

func (d *Detector) backupProblems() []Problem {
	if err := d.Backup(); err != nil {
		return []Problem{{Kind: BackupFailed, Detail: err.Error()}}
	}
	return nil
}

// events reports what has happened, as opposed to what is wrong now.
func (d *Detector) events(ctx context.Context) []Problem {
	if time.Since(d.eventsReadAt) >= eventInterval {
		d.lastEvents = slices.Concat(d.repairs(), d.failedRecordings(ctx), d.recoveredVideos(ctx), d.droppedChanges(ctx))
		d.eventsReadAt = time.Now()
	}
	return d.lastEvents
}

// repairs reports the latest repair, lost file and unverified repair, each with the earlier ones in
// its detail.
func (d *Detector) repairs() []Problem {
	all := []Problem{{Kind: Repaired, Warning: true}, {Kind: FileLost}, {Kind: RepairUnverified}}
	for _, r := range slices.Backward(damage.Repairs(d.DataDir)) {
		p, outcome := &all[0], "restored from the "+string(r.Source)
		if r.Source == damage.Recreated {
			p, outcome = &all[1], "lost"
		} else if r.Unverified {
			p = &all[2]
		}
		if r.Kept != "" {
			outcome += "; the damaged data is in " + r.Kept
		}
		if p.Event == "" {
			p.Event = strconv.Itoa(r.Number)
		} else {
			p.Detail += " Before that, "
		}
		p.Detail += fmt.Sprintf("%s was %s.", r.File, outcome)
	}
	return slices.DeleteFunc(all, func(p Problem) bool { return p.Event == "" })
}

// failedRecordings reports each stream's latest broadcast whose replay is missing or incomplete.
func (d *Detector) failedRecordings(ctx context.Context) (all []Problem) {
	// machineProblems reports a failed database.
	sessions, _ := d.Catalog.FailedRecordings(ctx, d.Agent.Node().Now().Add(-failedRecordingLifetime))
	for _, s := range sessions {
		if slices.ContainsFunc(all, func(p Problem) bool { return p.Subject == s.Video }) || d.replayDeleted(ctx, &s) {
			continue
		}
		if v, ok := d.Library.Video(s.Video); ok {
			p := Problem{Kind: RecordingFailed, Subject: v.UUID, Name: v.Name, Event: s.UUID, Detail: s.ErrorMessage()}
			if s.Replay != "" {
				p.Kind, p.Warning = ReplayIncomplete, true
			}
			all = append(all, p)
		}
	}
	return all
}

// replayDeleted reports whether a session has no replay because a user or retention deleted it.
func (d *Detector) replayDeleted(ctx context.Context, s *catalog.Session) bool {
	if s.Replay != "" {
		return false
	}
	status, err := d.Catalog.RecordingStatus(ctx, s.UUID)
	return err == nil && status.State == catalog.RecordingDiscarded
}

// recoveredVideos reports the videos that were created from recordings unknown to the catalog.
func (d *Detector) recoveredVideos(ctx context.Context) []Problem {
	videos, _ := d.Catalog.RecoveredVideos(ctx) // machineProblems reports a failed database
	if len(videos) == 0 {
		return nil
	}
	event := fmt.Sprintf("%d-%s", len(videos), slices.Min(videos))
	return []Problem{{Kind: VideosRecovered, Warning: true, Name: d.Agent.Name(), Event: event, Count: len(videos)}}
}

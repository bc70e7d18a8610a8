package app

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"shoal/ingest/station"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/breaks"
	"shoal/internal/live/broadcast/absence"
	"shoal/internal/media"
	"shoal/internal/sys/clock"
)

// broadcastRestarts implements broadcast.Restarts.
type broadcastRestarts struct{ n *streams }

func (r broadcastRestarts) File() string { return filepath.Join(r.n.cfg.Data, "sources.json") }

func (r broadcastRestarts) Now() absence.Moment {
	var now absence.Moment
	now.Wall, now.Confirmed = r.n.calendarClock.Read()
	// A test that changes the clock simulates another machine, whose boot is unknown.
	isSimulated := r.n.opts.IsClockCorrect != nil || time.Since(now.Wall).Abs() > clock.Tolerance
	if !isSimulated {
		now.Boot, now.Uptime = absence.ReadBoot(os.DirFS("/"))
	}
	if !now.Confirmed {
		// Use the cluster's time, because another node's clock may be better. Round(0) strips the
		// monotonic clock reading.
		now.Wall = r.n.cluster.Now().Round(0)
	}
	return now
}

func (r broadcastRestarts) LastRecorded(session string) (last time.Time) {
	dir, err := r.n.store.Recording(session)
	if err != nil {
		return time.Time{}
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.mp4"))
	for _, name := range files {
		if info, err := os.Stat(name); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

func (r broadcastRestarts) Policy(ctx context.Context, id media.LiveID) (absence.Policy, error) {
	event, err := r.n.offline.Event(ctx, string(id))
	if err != nil {
		return absence.Policy{}, err
	}
	hasCalendar, err := r.n.calendar.Has(ctx, string(id))
	if err != nil {
		return absence.Policy{}, err
	}
	return absence.Policy{
		Rehearses:  event.Rehearsal,
		Unattended: event.Unattended,
		Automated:  hasCalendar || station.HasFallback(r.n.stations)(id),
		Wait:       event.Absence,
	}, nil
}

func (r broadcastRestarts) Pause(ctx context.Context, id media.LiveID, session string) error {
	v, err := r.n.catalog.Video(ctx, string(id))
	if err != nil {
		return err
	}
	// Start the break as the stream's owner, because without quorum only a user's change is queued.
	ctx = auth.WithUser(ctx, v.Channel.Account.UserID)
	return breaks.Start(ctx, r.n.settings, id, session)
}

func (r broadcastRestarts) Withhold(ctx context.Context, session string) error {
	return r.n.catalog.WithholdReplay(ctx, session)
}

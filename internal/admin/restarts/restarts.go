// Package restarts supplies what package broadcast needs to decide about the broadcasts that were open
// when a node stopped: how long they were without a source, and what their owners have chosen.
package restarts

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"shoal/cluster"
	"shoal/ingest/station"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/calendar"
	"shoal/internal/live/breaks"
	"shoal/internal/live/broadcast/absence"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/late"
)

// Node implements broadcast.Restarts, which documents its methods. All fields are required.
type Node struct {
	DataDir string
	Clock   *calendar.Clock
	// IsClockSimulated is set by tests that replace the system's report on its clock.
	IsClockSimulated bool
	Cluster          *cluster.Node
	Catalog          *catalog.Catalog
	Offline          *offline.Store
	Settings         *streamconfig.Store
	Stations         *stations.Store
	Store            *blob.Store
	// Calendar is built later, because it uses the broadcasts.
	Calendar *late.Ref[*calendar.Service]
}

func (n Node) File() string { return filepath.Join(n.DataDir, "sources.json") }

func (n Node) Now() absence.Moment {
	var now absence.Moment
	now.Wall, now.Confirmed = n.Clock.Read()
	// A test that changes the clock simulates another machine, so the real boot ID and uptime do
	// not apply and are left empty.
	isSimulated := n.IsClockSimulated || time.Since(now.Wall).Abs() > clock.Tolerance
	if !isSimulated {
		now.Boot, now.Uptime = absence.ReadBoot(os.DirFS("/"))
	}
	if !now.Confirmed {
		// Use the cluster's time, because another node's clock may be better. Round(0) strips the
		// monotonic clock reading.
		now.Wall = n.Cluster.Now().Round(0)
	}
	return now
}

func (n Node) LastRecorded(session string) (last time.Time) {
	dir, err := n.Store.Recording(session)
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

func (n Node) Policy(ctx context.Context, id media.LiveID) (absence.Policy, error) {
	event, err := n.Offline.Event(ctx, string(id))
	if err != nil {
		return absence.Policy{}, err
	}
	hasCalendar, err := n.Calendar.Get().Has(ctx, string(id))
	if err != nil {
		return absence.Policy{}, err
	}
	return absence.Policy{
		Rehearses:  event.Rehearsal,
		Unattended: event.Unattended,
		Automated:  hasCalendar || station.HasFallback(n.Stations)(id),
		Wait:       event.Absence,
	}, nil
}

func (n Node) Pause(ctx context.Context, id media.LiveID, session string) error {
	v, err := n.Catalog.Video(ctx, string(id))
	if err != nil {
		return err
	}
	// Start the break as the stream's owner, because without quorum only a user's change is queued.
	ctx = auth.WithUser(ctx, v.Channel.Account.UserID)
	return breaks.Start(ctx, n.Settings, id, session)
}

func (n Node) Withhold(ctx context.Context, session string) error {
	return n.Catalog.WithholdReplay(ctx, session)
}

package retention

import (
	"context"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/effect/loss"
)

// Inventory lists the replays that the limits let the site keep. A replay that is deleted only after a warning
// is not among them. It is safe to use while Run is running.
func (e *Enforcer) Inventory() loss.Inventory {
	return loss.Inventory{
		Inputs: readLimits,
		List: func(ctx context.Context, q state.Querier, _ state.ChangedRows) ([]loss.Item, error) {
			return e.viewOf(q).listKept(ctx, q)
		},
	}
}

// readLimits returns the site's limits and the days that stations keep. It decodes no stream's settings,
// because a schedule can be large.
func readLimits(ctx context.Context, q state.Querier) (string, error) {
	reader := state.ReaderOf(q)
	settings, err := catalog.New(nil, reader).Settings(ctx)
	if err != nil {
		return "", err
	}
	archives, err := state.Get(ctx, state.TableReader(reader, "stream_config"), func(q state.Querier) (string, error) {
		return state.Value[string](ctx, q, "the stations' archives", `SELECT coalesce(group_concat(a.video_id || a.value), '')
			FROM stream_config a CROSS JOIN stream_config s ON s.video_id = a.video_id AND s.name = ? WHERE a.name = ?`,
			stations.StationSetting, stations.ArchiveSetting)
	})
	return fmt.Sprint(settings.Replays.MaxBytes, settings.Replays.MaxAge, archives), err
}

// measuredStore has the sizes of the running recordings at the last check. The inventory is read while writes
// to the state wait, so it must not touch the recordings' disk, which may hang.
type measuredStore map[string]int64

func (s measuredStore) Size(session string) int64     { return s[session] }
func (s measuredStore) IsGrowing(session string) bool { return s[session] > 0 }
func (measuredStore) Disk() blob.Disk                 { return blob.Disk{} }

func (e *Enforcer) lastSizes() measuredStore {
	if sizes := e.runningSizes.Load(); sizes != nil {
		return *sizes
	}
	return nil
}

// measureRunning updates lastSizes.
func (e *Enforcer) measureRunning(ctx context.Context) error {
	if e.running == nil {
		return nil
	}
	sessions, err := e.running.Catalog.OpenSessions(ctx)
	if err != nil {
		return fmt.Errorf("list running recordings: %w", err)
	}
	sizes := measuredStore{}
	for i := range sessions {
		sizes[sessions[i].UUID] = e.running.Store.Size(sessions[i].UUID)
	}
	e.runningSizes.Store(&sizes)
	return nil
}

// viewOf returns an Enforcer that only reads, from another state.
func (e *Enforcer) viewOf(q state.Querier) *Enforcer {
	reader := state.ReaderOf(q)
	c := catalog.New(nil, reader)
	running := &RunningRecordings{Catalog: c, Store: e.lastSizes(), State: reader, Talks: talks.New(nil, reader)}
	return &Enforcer{catalog: c, stations: stations.New(nil, reader), running: running, clock: e.clock}
}

func (e *Enforcer) listKept(ctx context.Context, q state.Querier) ([]loss.Item, error) {
	settings, err := e.catalog.Settings(ctx)
	if err != nil {
		return nil, err
	}
	archiveDays, err := e.stations.ArchiveDays(ctx)
	if err != nil {
		return nil, err
	}
	dates, err := e.catalog.ReplayDates(ctx)
	if err != nil {
		return nil, err
	}
	limits := settings.Replays
	due, _, err := e.exceeding(ctx, e.withAges(dates), limits, archiveDays)
	if err != nil {
		return nil, err
	}
	isDue := map[string]bool{}
	for _, d := range due {
		isDue[d.video] = d.room.content != possibleTalk || exceedsMaxAge(d.age, limits)
	}
	var kept []loss.Item
	if limits.MaxBytes != 0 {
		kept = append(kept, loss.Item{Kind: loss.FutureReplays})
	}
	names := map[string]string{}
	err = state.Each(ctx, q, "the titles of replays", func(row state.Row) error {
		var video, name string
		err := row.Scan(&video, &name)
		names[video] = name
		return err
	}, `SELECT v.uuid, v.name FROM recording r CROSS JOIN video v ON v.id = r.video_id`)
	for _, d := range dates {
		if !isDue[d.Video] {
			kept = append(kept, loss.Item{Kind: loss.Video, ID: d.Video, Name: names[d.Video]})
		}
	}
	return kept, err
}

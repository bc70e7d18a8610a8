package retention

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
)

// A radio station can be set to keep its output for a number of days. This file predicts whether that
// much will fit in the available storage. A station's replays are either "music", which is deleted
// after those days, or "episodes" of its shows, which stay. The forecast deletes nothing, so it may
// rely on dates, although a node's clock can be wrong.

const (
	day = 24 * time.Hour
	// sampleLength is how much of a station's latest output its data rate is measured over. A schedule repeats weekly.
	sampleLength = 7 * day
	// leadDays is how many days of further episodes must fit too, so that an alert comes that early.
	leadDays = 14
	// marginDays covers the running recording, and that music is deleted a whole replay at a time.
	marginDays = 1
	// defaultBytesPerDay applies until a station has a replay. It is 160 kbit/s, as for converted tracks.
	defaultBytesPerDay = 160_000 / 8 * 86400
)

// Limit names what keeps a station's archive from growing.
type Limit string

// The limits.
const (
	LimitDisk  Limit = "disk"
	LimitSize  Limit = "size"
	LimitAge   Limit = "age"
	LimitQuota Limit = "quota"
)

// Forecast says how much of its output a station can keep.
type Forecast struct {
	Days         int   `json:"days" doc:"The days that the station is to keep, or 0 if that is not set."`
	FitDays      int   `json:"fitDays" doc:"The most days that fit, with room for two more weeks of episodes."`
	Limit        Limit `json:"limit" enum:",disk,size,age,quota" doc:"What decides fitDays: this node's disk, the site's storage or age limit, or the owner's quota. Empty if this node knows none."`
	BytesPerDay  int64 `json:"bytesPerDay" doc:"What the station records in a day."`
	SavesReplays bool  `json:"savesReplays" doc:"False if the stream or the site saves no replays, so that nothing is kept."`
}

// Fits reports whether the days to keep fit.
func (f Forecast) Fits() bool { return f.Limit == "" || f.Days <= f.FitDays }

// usage describes what a station has stored, and how fast that grows.
type usage struct {
	musicPerDay, episodesPerDay float64 // in bytes
	musicBytes                  int64
	keptDays                    float64 // from the oldest music until now
	isLocal                     bool    // this node stores some of it
}

// growth returns how many more bytes the station needs than it has, once it keeps the given days.
// It is negative if older music will be deleted. The music stops growing at that many days.
// Episodes add up until then, and are counted for leadDays more.
func (u usage) growth(days int) float64 {
	daysToFill := max(0, float64(days)-u.keptDays)
	musicGrowth := u.musicPerDay*float64(days+marginDays) - float64(u.musicBytes)
	return musicGrowth + u.episodesPerDay*(daysToFill+leadDays)
}

// fitDays returns the most days whose growth fits in the free bytes.
func (u usage) fitDays(free float64) int {
	const maxDays = 3650
	days := 0
	for days < maxDays && u.growth(days+1) <= free {
		days++
	}
	return days
}

// Forecast returns the forecast for a station, whether or not it has set days to keep. It needs
// RunningRecordings, and is safe to call while Run is running.
func (e *Enforcer) Forecast(ctx context.Context, id media.LiveID) (Forecast, error) {
	days, err := e.stations.ArchiveDays(ctx)
	if err != nil {
		return Forecast{}, err
	}
	if _, isSet := days[id]; !isSet {
		days[id] = 0
	}
	all, err := e.forecasts(ctx, days)
	return all[id], err
}

// forecasts returns the forecast for each of the stations, given the days that they are to keep.
func (e *Enforcer) forecasts(ctx context.Context, days map[media.LiveID]int) (map[media.LiveID]Forecast, error) {
	settings, err := e.catalog.Settings(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the settings: %w", err)
	}
	usages, storedBytes, err := e.measure(ctx, slices.Collect(maps.Keys(days)))
	if err != nil {
		return nil, err
	}
	all := map[media.LiveID]Forecast{}
	for id, u := range usages {
		stream, err := e.catalog.Video(ctx, string(id))
		if err != nil {
			return nil, fmt.Errorf("look up station: %w", err)
		}
		// The stations share the disk and the storage limit.
		others := growthOfOthers(id, usages, days)
		// fits has the most days that each limit allows.
		fits := map[Limit]int{}
		if disk := e.running.Store.Disk(); u.isLocal && disk.Err == nil {
			fits[LimitDisk] = u.fitDays(float64(disk.Spare()) - others)
		}
		if limit := settings.Replays.MaxBytes; limit != catalog.Unlimited {
			fits[LimitSize] = u.fitDays(float64(limit-storedBytes) - others)
		}
		if limit := settings.Replays.MaxAge; limit > 0 {
			fits[LimitAge] = int(limit / day)
		}
		if fits, err = e.withQuota(ctx, fits, u, stream.Channel.Account.UserID); err != nil {
			return nil, err
		}
		f := Forecast{
			Days:         days[id],
			BytesPerDay:  int64(u.musicPerDay + u.episodesPerDay),
			SavesReplays: settings.Replays.Allowed && stream.Live != nil && stream.Live.SaveReplay,
		}
		f.Limit, f.FitDays = tightest(fits)
		all[id] = f
	}
	return all, nil
}

// growthOfOthers returns how many more bytes the stations other than id need for the days that they are
// to keep.
func growthOfOthers(id media.LiveID, usages map[media.LiveID]usage, days map[media.LiveID]int) (bytes float64) {
	for other, u := range usages {
		if other != id && days[other] > 0 {
			bytes += max(0, u.growth(days[other]))
		}
	}
	return bytes
}

// withQuota adds the days that fit in a user's quota, if there is one.
func (e *Enforcer) withQuota(ctx context.Context, fits map[Limit]int, u usage, user int64) (map[Limit]int, error) {
	quota, err := e.running.Catalog.Quota(ctx, user, e.clock.Now())
	if err != nil {
		return nil, fmt.Errorf("read the owner's quota: %w", err)
	}
	if quota.Total.Limit != catalog.Unlimited {
		fits[LimitQuota] = u.fitDays(float64(quota.Total.Left()))
	}
	return fits, nil
}

// tightest returns the limit that allows the fewest days, or "" if there is none.
func tightest(fits map[Limit]int) (limit Limit, days int) {
	if len(fits) == 0 {
		return "", 0
	}
	days = math.MaxInt
	for _, l := range slices.Sorted(maps.Keys(fits)) {
		if fits[l] < days {
			limit, days = l, fits[l]
		}
	}
	return limit, days
}

// measure returns the usage of some stations, and the size of all replays on the site.
func (e *Enforcer) measure(ctx context.Context, ids []media.LiveID) (map[media.LiveID]usage, int64, error) {
	dates, err := e.catalog.ReplayDates(ctx)
	if err != nil {
		return nil, 0, fmt.Errorf("list replays: %w", err)
	}
	contents, err := e.stations.Replays(ctx)
	if err != nil {
		return nil, 0, err
	}
	open, err := e.running.Catalog.OpenSessions(ctx)
	if err != nil {
		return nil, 0, fmt.Errorf("list running recordings: %w", err)
	}
	var storedBytes int64
	replays := map[media.LiveID][]datedReplay{}
	for _, d := range dates {
		storedBytes += d.Bytes
		if r, ok := contents[d.Video]; ok {
			replays[r.Stream] = append(replays[r.Stream], datedReplay{ReplayDate: d, Replay: r})
		}
	}
	usages := map[media.LiveID]usage{}
	for _, id := range ids {
		u := usageOf(replays[id])
		isStored := func(r datedReplay) bool { return e.running.Store.Size(r.Session) > 0 }
		isRecording := func(s catalog.Session) bool { return s.Video == string(id) && e.running.Store.IsGrowing(s.UUID) }
		u.isLocal = slices.ContainsFunc(replays[id], isStored) || slices.ContainsFunc(open, isRecording)
		usages[id] = u
	}
	return usages, storedBytes, nil
}

type datedReplay struct {
	catalog.ReplayDate
	stations.Replay
}

// usageOf measures a station's replays, which must be sorted oldest first.
func usageOf(replays []datedReplay) usage {
	var u usage
	// Go back from the newest replay. elapsed is the time covered so far, and sampled the part of
	// it over which the rates are measured.
	var elapsed, sampled time.Duration
	var sampledMusic, sampledEpisodes int64
	for i, r := range slices.Backward(replays) {
		elapsed += r.Duration
		if i+1 < len(replays) {
			// Count the time off the air, up to a day. A longer one is an outage or a step of the clock.
			// Recorded is when a replay ended, so next began its Duration earlier.
			next := replays[i+1]
			elapsed += min(max(next.Recorded.Sub(r.Recorded)-next.Duration, 0), day)
		}
		isMusic := r.Content == stations.Music
		if isMusic {
			u.musicBytes, u.keptDays = u.musicBytes+r.Bytes, float64(elapsed)/float64(day)
		}
		switch {
		case sampled >= sampleLength: // the sample is complete
		case isMusic:
			sampled, sampledMusic = elapsed, sampledMusic+r.Bytes
		default:
			sampled, sampledEpisodes = elapsed, sampledEpisodes+r.Bytes
		}
	}
	if sampled <= 0 {
		u.musicPerDay = defaultBytesPerDay
		return u
	}
	sampledDays := float64(sampled) / float64(day)
	// A sample of less than a day may consist of one show. Its episodes are then taken to be all that
	// the day has, and the rest of the measured data rate counts as music.
	u.episodesPerDay = float64(sampledEpisodes) / max(sampledDays, 1)
	u.musicPerDay = float64(sampledMusic+sampledEpisodes)/sampledDays - u.episodesPerDay
	return u
}

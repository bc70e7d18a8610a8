package replay

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/storage/retention"
)

const settingName = "rollover"

// setting is the per-stream rollover setting. A rollover ends the current recording of a long
// broadcast, publishes it as a replay, and starts a new recording.
type setting struct {
	Minutes int64 `json:"minutes" narrow:"none" rule:"min=0,max=1440" doc:"Length of each replay. 0 selects the default: 6 hours, or 24 for a one-time stream."`
	KeepAll bool  `json:"keepAll" narrow:"none" doc:"Delete nothing when the disk is full, not even a station's music or the time between talks. Recording then pauses."`

	DeleteOldest bool `json:"deleteOldest,omitempty" narrow:"none" doc:"Delete the oldest replays of a broadcast of over 24 hours when the disk is full. Ignored with keepAll."`
}

// Declaration declares the setting to the settings store. The tag narrow:"none" says that a field
// publishes nothing, so no edit of it withdraws anything (see package narrow).
var Declaration = streamconfig.Declare[setting](settingName)

// Routes serves the setting that decides when a long recording rolls over into a replay.
var Routes api.Routes = api.Setting[setting, setting, setting]{
	Name: settingName, Summary: "replay length", Grant: api.NoGrant,
	Save: func(_ context.Context, _ api.SettingRequest, in setting, _ *setting) (setting, error) { return in, nil },
}

// Length returns a function that reads a stream's replay length, or 0 for the default. Use the
// function as register.Rollovers.Length.
func Length(settings *streamconfig.Store) func(context.Context, media.LiveID) (time.Duration, error) {
	return func(ctx context.Context, id media.LiveID) (time.Duration, error) {
		s, err := streamconfig.Get[setting](ctx, settings, id, settingName)
		if s == nil {
			return 0, err
		}
		return time.Duration(s.Minutes) * time.Minute, nil
	}
}

// DiskPolicy returns a function that reads what a stream's owner has chosen for a full disk. Use the
// function as retention.RunningRecordings.Policy.
func DiskPolicy(settings *streamconfig.Store) func(context.Context, string) (retention.DiskPolicy, error) {
	return func(ctx context.Context, id string) (retention.DiskPolicy, error) {
		s, err := streamconfig.Get[setting](ctx, settings, media.LiveID(id), settingName)
		switch {
		case err != nil:
			return retention.KeepAll, err
		case s != nil && s.KeepAll:
			return retention.KeepAll, nil
		case s != nil && s.DeleteOldest:
			return retention.DeleteOldest, nil
		}
		return retention.DeleteFiller, nil
	}
}

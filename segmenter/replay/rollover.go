package replay

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const settingName = "rollover"

// setting is the per-stream rollover setting. A rollover ends the current recording of a long
// broadcast, publishes it as a replay, and starts a new recording.
type setting struct {
	Minutes int64 `json:"minutes" narrow:"none" rule:"min=0,max=1440" doc:"Length of each replay. 0 selects the default: 6 hours, or 24 for a one-time stream."`
	KeepAll bool  `json:"keepAll" narrow:"none" doc:"Pause recording when the disk is full, instead of deleting the oldest replays of a continuous broadcast."`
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

// KeepsAll returns a function that reports whether a stream's replays must be kept even when the
// disk is full. Use the function as retention.RunningRecordings.KeepsAllReplays.
func KeepsAll(settings *streamconfig.Store, lives *broadcast.Lives) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, id string) (bool, error) {
		s, err := streamconfig.Get[setting](ctx, settings, media.LiveID(id), settingName)
		// On any node but the stream's ingest node, the answer is always true. Deleting a replay
		// removes it from every node, so a full disk on a backup node must not trigger the
		// deletion.
		return s != nil && s.KeepAll || !lives.IsLocal(media.LiveID(id)), err
	}
}

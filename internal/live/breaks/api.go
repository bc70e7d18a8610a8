// Package breaks lets a stream's owner pause a broadcast while its encoder keeps sending.
//
// Such a pause, or break, is stored as a stream setting that holds the broadcast's ID, so it ends
// with that broadcast. During the break the encoder feeds the stream's rehearsal, a private copy of
// the stream, and viewers see a message.
package breaks

import (
	"context"
	"net/http"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// settingName is the name of the per-stream setting. catalog.Catalog.Event also reads the setting,
// so it depends on this name and on the setting's JSON encoding.
const settingName = streamconfig.BreakSetting

// notice is the setting as the API accepts and returns it.
type notice struct {
	Message string `json:"message" rule:"line,max=200" doc:"Shown to viewers. May be empty."`
}

// stored is the setting in the replicated state. Session is the UUID of the paused broadcast.
type stored struct {
	Session string `json:"session" narrow:"kind=held stream"`
	Message string `json:"message" narrow:"kind=held stream"`
}

// Declaration declares which values of the setting are narrower, meaning that they publish less.
var Declaration = streamconfig.Declare[stored](settingName)

// Routes returns the routes that start, change and end a break.
func Routes(lives *broadcast.Lives) api.Routes {
	return api.Setting[notice, stored, notice]{
		Name: settingName, Summary: "break, which takes the current broadcast off the air until it is removed", Grant: api.NoGrant,
		Since: state.CommandSet030, // an older node would keep its encoder on the air
		Show:  func(s stored) notice { return notice{s.Message} },
		Save: func(_ context.Context, r api.SettingRequest, in notice, _ *stored) (stored, error) {
			s, ok := lives.Get(r.Video.LiveID())
			if !ok || !s.State.IsOpen() {
				return stored{}, api.CodeErrorf(http.StatusConflict, "live_not_running", "The stream is not live.")
			}
			return stored{s.Session, in.Message}, nil
		},
	}
}

// Start pauses the broadcast whose UUID is session, without a message.
func Start(ctx context.Context, settings *streamconfig.Store, id media.LiveID, session string) error {
	const savedByAdmin = false
	return settings.Set(ctx, id, settingName, stored{Session: session}, savedByAdmin)
}

// Message returns the message of a stream's latest break, or "" if it cannot be read.
func Message(ctx context.Context, settings *streamconfig.Store, id media.LiveID) string {
	if s, _ := streamconfig.Get[stored](ctx, settings, id, settingName); s != nil {
		return s.Message
	}
	return ""
}

// PausedBroadcast returns a function for broadcast.Options.PausedBroadcast. The store answers it from
// memory until the replicated state changes.
func PausedBroadcast(settings *streamconfig.Store) func(context.Context, media.LiveID) string {
	return func(ctx context.Context, id media.LiveID) string {
		if s, _ := streamconfig.Get[stored](ctx, settings, id, settingName); s != nil {
			return s.Session
		}
		return ""
	}
}

package deadair

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
)

const (
	settingName = "deadair"
	minSeconds  = 5
)

// setting is a stream's dead air setting, as the API accepts it and as it is stored.
type setting struct {
	Seconds int64 `json:"seconds" narrow:"none" rule:"min=0,max=3600" doc:"How long dead air must last to be reported, at least 5. 0 turns detection off."`
	Always  bool  `json:"always" narrow:"none" doc:"The stream should always be on the air, so having no broadcast is dead air too."`
}

func (s setting) threshold() time.Duration { return time.Duration(s.Seconds) * time.Second }

// Declaration tells package streamconfig which edits of the setting make a stream publish less.
// None does, as the tags narrow:"none" say.
var Declaration = streamconfig.Declare[setting](settingName)

// Routes are the routes of the per-stream setting.
var Routes api.Routes = api.Setting[setting, setting, setting]{
	Name: settingName, Summary: "dead air detection", Grant: api.NoGrant,
	Save: func(_ context.Context, _ api.SettingRequest, in setting, _ *setting) (setting, error) {
		if in.Seconds != 0 && in.Seconds < minSeconds {
			return in, api.Invalid("seconds", "must be at least 5, or 0 to turn detection off")
		}
		return in, nil
	},
}

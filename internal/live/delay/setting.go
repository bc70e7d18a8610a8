package delay

import (
	"context"
	"net/http"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/narrow"
)

const settingName = "delay"

type setting struct {
	Seconds int64 `json:"seconds" narrow:"higher" rule:"required,min=30,max=120" doc:"How far viewers outside the venue are behind the hall."`
}

// Declaration declares that a longer delay publishes less ("is narrower"), and that a stream
// without a delay publishes the most.
var Declaration = &streamconfig.Declaration{Name: settingName, Rules: narrow.RulesOf[setting](), Restricts: true}

// Routes returns the routes of the setting.
func Routes(lives *broadcast.Lives) api.Routes {
	return api.Setting[setting, setting, setting]{
		Name: settingName, Summary: "safety delay, which applies from the next broadcast", Grant: api.NoGrant,
		Since: state.CommandSet040,
		Save: func(_ context.Context, r api.SettingRequest, in setting, old *setting) (setting, error) {
			// If the delay were turned on during a broadcast, playback would stop for the length of
			// the delay.
			if s, _ := lives.Get(r.Video.LiveID()); s.State.IsOpen() && old == nil {
				return in, api.CodeErrorf(http.StatusConflict, "delay_while_live",
					"A safety delay cannot be turned on during a broadcast. End the stream first.")
			}
			return in, nil
		},
	}
}

// settingCache keeps the delays of all streams in memory. The zero value has none. It is safe for
// concurrent use.
type settingCache struct {
	mu     sync.Mutex
	delays map[media.LiveID]time.Duration
}

// watch keeps s up to date until ctx ends.
func (s *settingCache) watch(ctx context.Context, store *streamconfig.Store) {
	store.Watch(ctx, settingName, s.set)
}

// load reads the settings once.
func (s *settingCache) load(ctx context.Context, store *streamconfig.Store) error {
	entries, err := store.List(ctx, settingName)
	s.set(entries)
	return err
}

func (s *settingCache) set(entries []streamconfig.Entry) {
	delays := map[media.LiveID]time.Duration{}
	for _, e := range entries {
		if v := (setting{}); e.Decode(&v) == nil {
			delays[e.Stream] = time.Duration(v.Seconds) * time.Second
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delays = delays
}

// get returns a stream's delay, or 0.
func (s *settingCache) get(id media.LiveID) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delays[id]
}

// hasAny reports whether any stream has a delay.
func (s *settingCache) hasAny() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.delays) > 0
}

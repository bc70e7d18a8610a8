package restrictions

import (
	"encoding/json"
	"testing"

	"shoal/ingest/capture"
	"shoal/ingest/pull"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestApplyToSources(t *testing.T) {
	const url = "rtsp://camera.example/hall"
	microphone := capture.Setting{Audio: "hw:1"}
	withCard := pull.Setting{URL: url, Sound: pull.Sound{Device: "hw:1"}}
	muted := withCard
	muted.Mute = true
	other := pull.Setting{URL: "rtsp://camera.example/stage"}
	for _, tt := range []struct {
		name, setting                 string
		backup, later, restored, want any // nil for no source
	}{
		{name: "microphone removed", setting: capture.Name, backup: microphone, restored: microphone},
		{
			name: "gain changed", setting: capture.Name,
			backup: microphone, later: capture.Setting{Audio: "hw:1", Gain: 3}, restored: microphone, want: microphone,
		},
		{name: "sound card removed", setting: pull.Name, backup: withCard, later: pull.Setting{URL: url}, restored: withCard, want: muted},
		{name: "camera added before the list arrives", setting: pull.Name, backup: pull.Setting{URL: url}, restored: other, want: other},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, site := t.Context(), siteWith(t, []account{{role: catalog.Admin}})
			stream, err := site.Catalog.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Hall", Privacy: catalog.Public})
			assert.NoError(t, err)
			settings := site.Grants.Settings
			withSource := func(source any) Target {
				assert.NoError(t, settings.Delete(ctx, stream.LiveID(), tt.setting))
				if source != nil {
					assert.NoError(t, settings.Set(ctx, stream.LiveID(), tt.setting, source, true))
				}
				return site
			}
			list := listAfter(t, withSource, tt.backup, tt.later)
			assert.NoError(t, withSource(tt.restored).Apply(ctx, list))

			entries, err := settings.List(ctx, tt.setting)
			assert.NoError(t, err)
			got := "null"
			if len(entries) > 0 {
				got = entries[0].JSON
			}
			want, err := json.Marshal(tt.want)
			assert.NoError(t, err)
			if got != string(want) {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

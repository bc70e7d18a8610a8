package station

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/ingest/fallback"
	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
)

// These URLs are only parsed.
func TestSlotURL(t *testing.T) {
	const shown = "http://u:xxxxx@127.0.0.1/a"
	saved := &stations.Stream{Station: new(stations.Settings), Schedule: &stations.Schedule{
		Origins: map[string]stations.Origin{shown: {URL: "http://127.0.0.1/a", Username: "u", Password: "old", Admin: true}},
	}}
	for _, tt := range []struct {
		url   string
		admin bool
		want  string
	}{
		{" https://radio.test/live ", false, "https://radio.test/live {https://radio.test/live   false "},
		{"http://u:new@127.0.0.1/a", true, shown + " {http://127.0.0.1/a u new true "},
		{shown, false, shown + " {http://127.0.0.1/a u old true "},
		{"http://127.0.0.1/b", false, fetch.ErrForbidden.Error()},
		{"http://u:xxxxx@radio.test/a", true, "must be entered again"},
		{"rtsp://radio.test/a", true, "must be an http"},
		{"music.mp3", true, "must be an http"},
	} {
		s := &stations.Schedule{Slots: []stations.Slot{{URL: tt.url}}, Origins: map[string]stations.Origin{}}
		err := addOrigin(s, 0, saved, api.SettingRequest{Admin: tt.admin})
		if got := fmt.Sprintln(s.Slots[0].URL, s.Origins[s.Slots[0].URL], err); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", tt.url, got, tt.want)
		}
	}
}

func TestSuspendedURLIsNotPlayed(t *testing.T) {
	for _, suspended := range []bool{false, true} {
		var schedule stations.Schedule
		text := fmt.Sprintf(`{"timeZone":"UTC","origins":{"u":{"url":"u","suspended":%v}},
			"slots":[{"name":"News","url":"u","days":[1,2,3,4,5],"start":"00:00","end":"00:00"}]}`, suspended)
		assert.NoError(t, json.Unmarshal([]byte(text), &schedule))
		wednesday := time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC)
		first := programsAt(&schedule, fallback.Setting{}, wednesday)[0]
		if isPlayed := first.Name == "News"; isPlayed == suspended {
			t.Errorf("suspended %v: the first program is %+v", suspended, first)
		}
	}
}

func TestGapPrefersRegularMusic(t *testing.T) {
	schedule := stations.Schedule{TimeZone: "UTC", Slots: []stations.Slot{
		{Playlist: "carols", Rule: recurrence.Rule{Repeat: recurrence.Once, Date: "2027-12-24", Start: "18:00", End: "22:00"}},
		{Playlist: "regular", Rule: recurrence.Rule{Days: []int{1}, Start: "08:00", End: "12:00"}},
	}}
	assert.NoError(t, schedule.CheckSlots(time.Time{}))
	summerNight := time.Date(2027, time.July, 1, 3, 0, 0, 0, time.UTC)
	var got []string
	for _, p := range programsAt(&schedule, fallback.Setting{Playlist: "fallback"}, summerNight) {
		got = append(got, p.Setting.Playlist)
	}
	if want := []string{"fallback", "regular", "carols"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

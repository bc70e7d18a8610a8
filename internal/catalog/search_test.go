package catalog

import (
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// TestSearch finds videos by every searchable field.
func TestSearch(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	ctx := t.Context()
	user(t, c, "alice")
	create := func(name, text string, tags ...string) Video {
		v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: name, Privacy: Public})
		v, err := c.UpdateVideo(ctx, v.UUID, VideoChange{Description: &text, Tags: &tags})
		assert.NoError(t, err)
		return v
	}
	create("Crêpes for all", "A kitchen in Brittany.\nBring your harbour boots.", "cooking", "live music")
	last := create("At sea", "Nothing yet", "boats")
	far := strings.Repeat("thanks ", 100)
	create("Long", far+"unfindable")
	put(t, c, newRemoteVideo("tube.example", 1))
	names := func(f VideoFilter) string {
		t.Helper()
		f.States = []VideoState{Published, WaitingForLive}
		all, total, err := c.Videos(ctx, f)
		if err != nil || total != len(all) {
			t.Fatal(total, err)
		}
		var got []string
		for _, v := range all {
			got = append(got, v.Name)
		}
		return strings.Join(got, "|")
	}
	for name, tc := range map[string]struct {
		f    VideoFilter
		want string
	}{
		"a name, without accent":     {VideoFilter{Search: "crepes"}, "Crêpes for all"},
		"a description":              {VideoFilter{Search: "BRITT"}, "Crêpes for all"},
		"words from several fields":  {VideoFilter{Search: "crêp kitchen music"}, "Crêpes for all"},
		"one word too many":          {VideoFilter{Search: "crêpes boats"}, ""},
		"the end of a long text":     {VideoFilter{Search: "unfindable"}, ""},
		"names first":                {VideoFilter{Search: "harbour", Locality: LocalAndRemote, Sort: "-match"}, "Harbour 1|Crêpes for all"},
		"ours":                       {VideoFilter{Search: "harbour", Locality: LocalOnly, Sort: "-match"}, "Crêpes for all"},
		"others'":                    {VideoFilter{Search: "harbour", Locality: RemoteOnly}, "Harbour 1"},
		"a host's":                   {VideoFilter{Search: "boats", Locality: LocalAndRemote, Host: "tube.example"}, "Harbour 1"},
		"a channel's":                {VideoFilter{Search: "boats", Locality: LocalAndRemote, Channel: "alice_channel"}, "At sea"},
		"locality is not searchable": {VideoFilter{Search: "ours", Locality: LocalAndRemote}, ""},
		"operators are words":        {VideoFilter{Search: `crêpes AND "NOT (`, Locality: LocalAndRemote}, ""},
		"signs":                      {VideoFilter{Search: `"*`, Locality: LocalAndRemote}, ""},
		"long ones":                  {VideoFilter{Locality: LocalAndRemote, MinDuration: 30 * time.Second}, "Harbour 1"},
		"short ones":                 {VideoFilter{Locality: LocalAndRemote, MaxDuration: 30 * time.Second}, ""},
		"by date":                    {VideoFilter{Locality: LocalAndRemote, Published: TimeRange{time.Date(2025, 5, 1, 0, 0, 0, 0, time.UTC), time.Date(2025, 7, 1, 0, 0, 0, 0, time.UTC)}}, "Harbour 1"},
		"by UUID":                    {VideoFilter{Locality: LocalAndRemote, UUIDs: []string{last.UUID}}, "At sea"},
	} {
		if got := names(tc.f); got != tc.want {
			t.Errorf("%s: %q; want %q", name, got, tc.want)
		}
	}
	text := "Now with herring"
	_, err := c.UpdateVideo(ctx, last.UUID, VideoChange{Description: &text})
	assert.NoError(t, err)
	if got := names(VideoFilter{Search: "nothing"}) + names(VideoFilter{Search: "herring"}); got != "At sea" {
		t.Errorf("after a change: %q", got)
	}
	_, err = c.DeleteVideo(ctx, last.UUID)
	assert.NoError(t, err)
	if got := names(VideoFilter{Search: "herring"}); got != "" {
		t.Errorf("after it was deleted: %q", got)
	}
}

// TestSearchBeforeMigration checks that names are found without the full-text index.
func TestSearchBeforeMigration(t *testing.T) {
	t.Parallel()
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": 3}})
	c := New(s, s)
	user(t, c, "alice")
	makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Harbour", Privacy: Public})
	all, _, err := c.Videos(t.Context(), VideoFilter{Search: "harb", Sort: "-match", States: []VideoState{WaitingForLive}})
	if err != nil || len(all) != 1 {
		t.Errorf("%v, %v", all, err)
	}
}

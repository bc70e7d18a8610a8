package stations

import (
	"encoding/json"
	"testing"

	"shoal/internal/catalog/streamconfig/streamconfigtest"
	"shoal/internal/testkit/assert"
)

func TestWithdrawalsWinConflict(t *testing.T) {
	const removed, kept = "https://removed.example/live", "https://kept.example/live"
	var old, board Schedule
	for text, s := range map[string]*Schedule{
		`{"origins":{"` + removed + `":{},"` + kept + `":{}},"consent":{}}`: &old,
		`{"origins":{"` + kept + `":{}}}`:                                   &board,
	} {
		assert.NoError(t, json.Unmarshal([]byte(text), s))
	}
	got := streamconfigtest.Merge(t, ScheduleDeclaration, old, board, old)
	if old.Consent == nil || got.Consent != nil || !got.Origins[removed].Suspended || got.Origins[kept].Suspended {
		t.Errorf("got %+v", got)
	}
}

func TestShowsOnlyWinsConflict(t *testing.T) {
	old, board, server := Settings{Publish: "all"}, Settings{Publish: PublishShows}, Settings{Publish: "all", Codec: "aac"}
	got := streamconfigtest.Merge(t, StationDeclaration, old, board, server)
	if want := (Settings{Publish: PublishShows, Codec: "aac"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

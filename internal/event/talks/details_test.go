package talks

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// record broadcasts for a minute, and returns the replay.
func (r *room) record() *catalog.Video {
	r.t.Helper()
	session := r.begin()
	r.wait(time.Minute)
	replay, err := r.catalog.EndSession(r.t.Context(), catalog.EndSession{
		UUID:      session,
		At:        r.now,
		Recording: &catalog.Recording{Duration: time.Minute, Bytes: 1, HasAudio: true},
		Outcome:   catalog.Outcome{Reason: catalog.EndByOrganizer},
	})
	assert.NoError(r.t, err)
	return replay
}

func TestDetails(t *testing.T) {
	r, ctx := newRoom(t), t.Context()
	assert.NoError(r.t,
		r.talks.Save(ctx, r.stream.ID, 1, []Talk{{ID: "recorded", Speakers: "Harbor pilots", Abstract: "Tides.\n\nCurrents."}}))
	r.start("recorded", Position{})
	began := r.now
	talk, pause := r.record(), r.record()

	if want := "Harbor pilots · Hall\n\nTides.\n\nCurrents."; talk.Description != want || !talk.Original.Equal(began) {
		t.Errorf("got %q from %v, want %q from %v", talk.Description, talk.Original, want, began)
	}
	if d, err := r.talks.Details(ctx, pause); d != nil || err != nil || pause.Description != "" {
		t.Errorf("the pause has %q and %+v (%v)", pause.Description, d, err)
	}
	found, _, err := r.catalog.Videos(ctx, catalog.VideoFilter{Search: "pilots currents", Count: 10})
	if err != nil || len(found) != 1 || found[0].UUID != talk.UUID {
		t.Errorf("search found %v (%v)", found, err)
	}
	for description, want := range map[string][2]string{
		talk.Description:            {"Harbor pilots", "Tides.\n\nCurrents."},
		"Pilots · Hall\r\n\r\nText": {"Pilots", "Text"},
		"Hall\n\nText":              {"", "Text"},
		"Rewritten · by\nthe owner": {"", "Rewritten · by\nthe owner"},
	} {
		d, err := r.talks.Details(ctx, &catalog.Video{UUID: talk.UUID, Description: description})
		assert.NoError(r.t, err)
		if d.Speakers != want[0] || d.Abstract != want[1] || d.Room != "Hall" {
			t.Errorf("%q: got %+v, want %q", description, d, want)
		}
	}
}

func TestHistory(t *testing.T) {
	r := newRoom(t)
	r.start("recorded", Position{})
	r.record()
	between := r.now
	r.start("unrecorded", Position{})
	r.record()
	owner := catalog.User{ID: r.stream.Channel.Account.UserID}
	crew := catalog.User{ID: 99, Crew: catalog.ChannelSet(fmt.Sprint("98,", r.stream.Channel.ID))}
	for name, tc := range map[string]struct {
		filter HistoryFilter
		want   []string
	}{
		"owner":      {HistoryFilter{User: owner}, []string{"recorded", "unrecorded"}},
		"crew":       {HistoryFilter{User: crew}, []string{"recorded", "unrecorded"}},
		"other user": {HistoryFilter{User: catalog.User{ID: 99}}, nil},
		"other room": {HistoryFilter{User: owner, Room: 99}, nil},
		"from":       {HistoryFilter{User: owner, From: between}, []string{"unrecorded"}},
		"until":      {HistoryFilter{User: owner, Until: between}, []string{"recorded"}},
	} {
		tc.filter.Limit = 10
		all, err := r.talks.History(t.Context(), tc.filter)
		assert.NoError(r.t, err)
		if !slices.EqualFunc(all, tc.want, func(a Aired, id string) bool { return a.Talk == id && a.Unrecorded == (a.ReplayID == 0) }) {
			t.Errorf("%s: got %+v, want %q", name, all, tc.want)
		}
	}
}

package publish

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

// TestPlaylist checks a playlist's activities from creation to deletion.
func TestPlaylist(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v, hidden := s.createStream(catalog.NewLive{}), s.createStream(catalog.NewLive{Privacy: catalog.Private})
	list, err := s.lists.Create(t.Context(), playlists.Playlist{Account: s.channel.Account.ID, Channel: s.channel.ID, Name: "Boats", Privacy: catalog.Public})
	assert.NoError(t, err)
	changes := func(after int64) catalog.News {
		t.Helper()
		all, err := s.catalog.News(t.Context(), after, 10)
		if err != nil || len(all) != 1 || all[0].Video != playlists.ChangeKeyPrefix+list.UUID {
			t.Fatalf("changes: %+v, %v", all, err)
		}
		return all[0]
	}
	n := changes(1)
	s.expectMessages("new", n, 1, "Create by accounts/alice to peertube alice_channel alice")
	start := int64(5)
	for _, id := range []int64{hidden.ID, v.ID} {
		_, err := s.lists.Add(t.Context(), list.ID, id, &start, nil)
		assert.NoError(t, err)
	}
	s.expectMessages("superseded change", n, 1)
	n = changes(n.Seq)
	s.expectMessages("fuller", n, n.Since, update)

	o, err := s.Publisher.Playlist(t.Context(), list.UUID)
	if err != nil || o.TotalItems != 2 || o.First == "" || o.AttributedTo[0].ID != s.At().Channel("alice_channel") {
		t.Errorf("%+v, %v", o, err)
	}
	roundTrip(t, o)
	ids, total, err := s.PlaylistVideos(t.Context(), list.UUID, 0, 10)
	if err != nil || total != 2 || len(ids) != 1 {
		t.Fatalf("%v of %d, %v: the private video must be hidden", ids, total, err)
	}
	e, err := s.PlaylistElement(t.Context(), list.UUID, ids[0][strings.LastIndexByte(ids[0], '/')+1:])
	if err != nil || e.ID != ids[0] || e.URL != s.At().Video(v.UUID) || e.Position != 2 || e.Start == nil || *e.Start != 5 || e.Stop != nil {
		t.Errorf("%+v, %v", e, err)
	}
	if err := (activitypub.Rules{}).Element(e); err != nil {
		t.Error(err)
	}
	if ids, total, err := s.PlaylistsOf(t.Context(), "alice", 0, 10); err != nil || total != 1 || ids[0] != o.ID {
		t.Errorf("%v, %d, %v", ids, total, err)
	}

	now, err := s.lists.Get(t.Context(), list.UUID)
	assert.NoError(t, err)
	s.clock = func() time.Time { return now.Updated }
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if _, err := s.Tell(t.Context(), n, n.Since); err != nil || time.Since(begun) != debounceDelay {
			t.Errorf("while it is being filled, it waits for %v, %v", time.Since(begun), err)
		}
	})

	// Without its channel it is private.
	_, err = s.catalog.CreateChannel(t.Context(), catalog.NewChannel{AccountID: s.channel.Account.ID, Name: "other", DisplayName: "Other"})
	assert.NoError(t, err)
	_, err = s.catalog.DeleteChannel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	if now, err := s.lists.Get(t.Context(), list.UUID); err != nil || now.Privacy != catalog.Private || now.Channel != 0 {
		t.Errorf("%+v, %v", now, err)
	}
	all, err := s.catalog.News(t.Context(), n.Seq, 10)
	assert.NoError(t, err)
	for _, gone := range all {
		if strings.HasPrefix(gone.Video, playlists.ChangeKeyPrefix) {
			s.expectMessages("gone", gone, n.Seq, withdrawal)
			s.expectMessages("deleted, new follower", gone, 0)
			return
		}
	}
	t.Errorf("the deletion is not in the change log: %+v", all)
}

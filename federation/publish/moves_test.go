package publish

import (
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

// lastChange returns the newest entry of the change log.
func (s *fixture) lastChange() catalog.News {
	s.Helper()
	all, err := s.catalog.News(s.Context(), 0, 100)
	assert.NoError(s, err)
	return all[len(all)-1]
}

func TestMovedVideoIsWithdrawnEverywhere(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	bob, carol := s.createUser("bob"), s.createUser("carol")
	v := s.createStream(catalog.NewLive{Permanent: true})
	s.end(s.begin(v))
	change := func(c catalog.VideoChange) catalog.News {
		t.Helper()
		_, err := s.catalog.UpdateVideo(t.Context(), v.UUID, c)
		assert.NoError(t, err)
		return s.lastChange()
	}
	change(catalog.VideoChange{ChannelID: &bob.ID})
	n := change(catalog.VideoChange{ChannelID: &carol.ID})
	const everyone = " to peertube carol_channel alice_channel bob_channel carol alice bob"
	s.expectMessages("moved twice", n, n.Since, "Update by accounts/carol"+everyone+", state 4, plays false")

	withdrawals := []string{
		"Delete by accounts/carol" + everyone,
		"Delete by accounts/alice" + everyone,
		"Delete by accounts/bob" + everyone,
		"Delete by video-channels/carol_channel to carol_channel",
		"Delete by video-channels/alice_channel to alice_channel",
		"Delete by video-channels/bob_channel to bob_channel",
	}
	n = change(catalog.VideoChange{Privacy: new(catalog.Private)})
	s.expectMessages("restricted", n, n.Since, withdrawals...)

	change(catalog.VideoChange{Privacy: new(catalog.Public)})
	_, err := s.catalog.DeleteVideo(t.Context(), v.UUID)
	assert.NoError(t, err)
	n = s.lastChange()
	s.expectMessages("deleted", n, n.Since, withdrawals...)
}

func TestMovedPlaylistIsWithdrawnEverywhere(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	ctx := t.Context()
	choir, err := s.catalog.CreateChannel(ctx, catalog.NewChannel{AccountID: s.channel.Account.ID, Name: "choir"})
	assert.NoError(t, err)
	list, err := s.lists.Create(ctx, playlists.Playlist{Account: s.channel.Account.ID, Channel: s.channel.ID, Name: "Boats", Privacy: catalog.Public})
	assert.NoError(t, err)
	assert.NoError(t, s.lists.Change(ctx, list.ID, playlists.Change{Channel: &choir.ID}))
	assert.NoError(t, s.lists.Delete(ctx, list.ID))
	n := s.lastChange()
	s.expectMessages("deleted", n, n.Since, "Delete by accounts/alice to peertube choir alice_channel alice")
}

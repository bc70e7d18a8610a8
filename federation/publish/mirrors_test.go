package publish

import (
	"strings"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestDropCopies(t *testing.T) {
	s := newFixture(t)
	replay := s.end(s.begin(s.createStream(catalog.NewLive{Privacy: catalog.Public, SaveReplay: true, ReplayPrivacy: catalog.Public})))
	private := s.createStream(catalog.NewLive{Privacy: catalog.Private})
	drop := func(uuid string, mp3 bool) (videos []*activitypub.Video) {
		s.IsMP3 = func(*catalog.Video) bool { return mp3 }
		messages, err := s.DropCopies(t.Context(), uuid)
		assert.NoError(t, err)
		for _, m := range messages {
			a := decodeValid(t, m.Body).(*activitypub.Activity)
			if a.Type != activitypub.TypeUpdate {
				t.Errorf("not an Update: %s", m.Body)
			}
			videos = append(videos, a.Object.Object.(*activitypub.Video))
		}
		return videos
	}
	got := drop(replay.UUID, true)
	if len(got) != 2 || got[0].HLS() != nil || got[1].HLS() == nil || !got[0].Updated.Before(replay.Created) || got[1].Updated.Before(replay.Created) {
		t.Errorf("want an older version without the playlist, then the current one: %+v", got)
	}
	deleted := strings.Repeat("0", 8) + replay.UUID[8:]
	if n := len(drop(replay.UUID, false)) + len(drop(private.UUID, true)) + len(drop(deleted, true)); n > 0 {
		t.Errorf("%d messages about AAC, private and deleted videos", n)
	}
}

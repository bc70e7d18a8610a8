package discussion

import (
	"fmt"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestCommentsOfMovedVideoAreDeletedEverywhere(t *testing.T) {
	s := start(t)
	ctx := t.Context()
	moveTo := func(name string) {
		channel, err := s.catalog.Channel(ctx, name)
		if err == nil {
			_, err = s.catalog.UpdateVideo(ctx, s.localVideo.UUID, catalog.VideoChange{ChannelID: &channel.ID})
		}
		assert.NoError(t, err)
	}
	deletion := func(id int64) string {
		cursor, _ := s.catalog.LastNews(ctx)
		_, err := s.Delete(ctx, id)
		assert.NoError(t, err)
		changes, err := s.catalog.News(ctx, cursor, 1)
		assert.NoError(t, err)
		messages, err := s.Tell(ctx, changes[0], cursor)
		assert.NoError(t, err)
		var lines []string
		for _, m := range messages {
			lines = append(lines, fmt.Sprint(abbreviate(m.Actor), " to ", m.Locals))
		}
		return strings.Join(lines, "; ")
	}
	s.receive(bea, s.comment(bea, "1", localURL+"/videos/watch/"+s.localVideo.UUID, "Encore"))
	moveTo("bob_channel")
	s.postComment("bob", &s.localVideo, 0, "Bravo", false)

	const everyone = " to [peertube alice_channel bob_channel alice bob]"
	checkEqual(t, "before the move", deletion(1), "us/accounts/alice"+everyone+"; us/accounts/bob"+everyone)
	checkEqual(t, "after the move", deletion(2), "us/accounts/bob to [peertube bob_channel alice_channel bob alice]")
}

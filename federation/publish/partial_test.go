package publish

import (
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/partial"
	"shoal/internal/testkit/assert"
)

func TestPartialReplay(t *testing.T) {
	s := newFixture(t)
	marks := partial.New(s.state, s.state)
	s.Description = marks.Description
	replay := s.end(s.begin(s.createStream(catalog.NewLive{SaveReplay: true, Description: "Abstract"})))
	for _, isPartial := range []bool{true, false} {
		before := s.lastChange()
		assert.NoError(t, marks.Update(t.Context(), 1, func(catalog.Recording) bool { return isPartial }))
		messages, err := s.Tell(t.Context(), s.lastChange(), before.Seq)
		if err != nil || s.lastChange().Seq == before.Seq || s.lastChange().Video != replay.UUID {
			t.Fatalf("partial: %v, the change is %+v: %v", isPartial, s.lastChange(), err)
		}
		update := string(messages[len(messages)-1].Body)
		if strings.Contains(update, "This replay is incomplete") != isPartial || !strings.Contains(update, "Abstract") {
			t.Errorf("partial: %v, the update is %s", isPartial, update)
		}
	}
}

package publishing

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

// TestSplitOutdatesCopy checks that only a split by AAC configuration changes a video's media. The
// copies of replays that 0.5.0 has split by codec must stay up to date.
func TestSplitOutdatesCopy(t *testing.T) {
	db := fsmtest.New(t, register)
	s := NewStore(db, db)
	mediaAfter := func(commands ...state.Command) string {
		t.Helper()
		for _, c := range commands {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		it, err := s.item(t.Context(), "d", "v")
		assert.NoError(t, err)
		return it.source.media
	}
	limitTo := func(format string) state.Command {
		return catalogtest.SQLCommand{SQL: `REPLACE INTO trim VALUES ('s', '{"format":` + format + `}', 1, 0, 0, 0, '', 0)`}
	}
	whole := mediaAfter(
		catalogtest.User(7, "owner"),
		catalogtest.Video(1, "v", 7),
		catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('s', 1, 7, 0, 0, 5000, 0, 0, 0, 0, 1, 1)`},
		set{Destination: "d", Value: `{"id":"d","user":7}`},
		set{Destination: "d", Video: "v", Value: "{}"},
	)
	if released := digest("v", `[["s",5,0,0]]`); whole != released {
		t.Errorf("the media is %s, but 0.5.0 stored %s", whole, released)
	}
	if mediaAfter(limitTo(`{"audio":"mp4a.40.2"}`)) != whole {
		t.Error("a split by codec changed the media")
	}
	if mediaAfter(limitTo(`{"audio":"mp4a.40.2","aac":{"sampleRate":48000,"channels":2}}`)) == whole {
		t.Error("a split by sample rate did not change the media")
	}
}

package stations

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

// The totals count a rollover's minute once, follow a corrected count, and outlast the replays.
func TestListening(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg, attendance.Register, RegisterListening) })
	for _, c := range []catalogtest.SQLCommand{catalogtest.User(1, "alice"), catalogtest.Video(1, "live", 1), {SQL: `
		INSERT INTO session VALUES (1, 'a', 1, 3480000, 3570000, 1, 0, '', ''), (2, 'b', 1, 3570000, 0, 1, 0, '', '');
		INSERT INTO session_continuation (session, previous, previous_bytes, first, first_start, segment) VALUES ('b', 'a', 0, 'a', 0, 1);
		INSERT INTO attendance VALUES ('a', 58, 10), ('a', 59, 20), ('b', 59, 20), ('b', 60, 3);
		INSERT INTO attendance VALUES ('a', 58, 10), ('b', 60, 5) ON CONFLICT DO UPDATE SET viewers = max(viewers, excluded.viewers);
		DELETE FROM attendance`}} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	check := func(want ...Listened) {
		t.Helper()
		got, err := New(db, db).Listening(t.Context(), 1, time.Unix(0, 0), time.Unix(3*3600, 0))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v (%v), want %v", got, err, want)
		}
	}
	first := Listened{Hour: time.Unix(0, 0).UTC(), Seconds: 30 * 60, Peak: 20, Estimated: true}
	second := Listened{Hour: time.Unix(3600, 0).UTC(), Seconds: 5 * 60, Peak: 5, Estimated: true}
	check(first, second)

	// Measuring begins during the second hour, and two nodes save the same minutes.
	_, err := db.Propose(t.Context(), catalogtest.SQLCommand{SQL: `
		INSERT INTO watch_time VALUES ('b', 61, 9, 100, 'Jazz'), ('b', 62, 2, 50, 'Jazz');
		INSERT INTO attendance VALUES ('b', 61, 9), ('b', 62, 2);
		UPDATE watch_time SET seconds = max(seconds, 70);
		DELETE FROM watch_time`})
	assert.NoError(t, err)
	check(first, second, Listened{Hour: second.Hour, Show: "Jazz", Seconds: 170, Peak: 9})
}

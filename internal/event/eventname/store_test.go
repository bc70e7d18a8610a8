package eventname

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/collections"
	"shoal/internal/event/talks"
	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/withdrawalstest"
)

var update = flag.Bool("update", false, "record missing corpus files")

func registerEarlier(reg *state.Registry) {
	catalogtest.Register(reg, catalog.RegisterWithheld, talks.Register, talks.RegisterDetails, talks.RegisterParts)
}

func register(reg *state.Registry) {
	registerEarlier(reg)
	Register(reg)
}

func may(day int) time.Time { return time.Date(2030, time.May, day, 10, 0, 0, 0, time.UTC) }

// venue has one channel with the room "hall".
type venue struct {
	*Store
	t      *testing.T
	db     *fsmtest.State
	lastID int
}

func newVenue(t *testing.T, db *fsmtest.State) *venue {
	v := &venue{Store: New(db, db), t: t, db: db, lastID: 1}
	v.sql(catalogtest.User(1, "ada").SQL)
	v.sql(catalogtest.Video(1, "hall", 1).SQL + `; UPDATE video SET is_live = 1`)
	return v
}

func (v *venue) sql(statements string) {
	v.t.Helper()
	_, err := v.db.Propose(v.t.Context(), catalogtest.SQLCommand{SQL: statements})
	assert.NoError(v.t, err)
}

// plan gives the room a program with one talk, and starts that talk.
func (v *venue) plan(day int) {
	v.sql(fmt.Sprintf(`INSERT OR REPLACE INTO talk_program VALUES (1, 1, '[{"id": "%[1]d", "start": %[2]q}]');
		INSERT INTO talk_mark VALUES (1, %[1]d, 0, '%[1]d', 'Talk', 0)`, day, may(day).Format(time.RFC3339)))
}

func (v *venue) importAs(day int, name string) error {
	return v.NameRooms(v.t.Context(), 1, []string{"hall"}, recurrence.Period{Start: may(day), End: may(day)}, name)
}

// record adds a replay of the current talk.
func (v *venue) record(uuid string, day int, privacy catalog.Privacy) {
	v.lastID++
	v.sql(catalogtest.Video(int64(v.lastID), uuid, 1).SQL + fmt.Sprintf(`;
		UPDATE video SET original = %[3]d, privacy = %[4]d WHERE id = %[1]d;
		INSERT INTO session VALUES (%[1]d, 's%[1]d', 1, 1, 1, 1, 0, '%[2]s', '');
		INSERT INTO talk_replay VALUES (%[1]d, 'Hall')`, v.lastID, uuid, may(day).UnixMilli(), privacy))
}

func (v *venue) rename(uuid, name string) error {
	video := catalog.Video{UUID: uuid}
	video.Channel.ID = 1
	return v.Name(v.t.Context(), &video, name)
}

func (v *venue) expect(want string) {
	v.t.Helper()
	all, err := v.members(v.t.Context(), 1)
	assert.NoError(v.t, err)
	var names []string
	for _, m := range all {
		names = append(names, m.uuid+"="+m.name)
	}
	if got := strings.Join(names, ", "); got != want {
		v.t.Errorf("got  %s\nwant %s", got, want)
	}
}

func (v *venue) expectOfRoom(day int, want string) {
	v.t.Helper()
	got, err := v.OfRoom(v.t.Context(), 1, may(day))
	assert.NoError(v.t, err)
	if got != want {
		v.t.Errorf("the event on May %d is %q, want %q", day, got, want)
	}
}

func TestCorpus(t *testing.T) {
	fsmtest.CorpusOf(t, "testdata", *update, register, Register, fsmtest.Script{Name: "names-1", Run: twoEvents})
}

func TestTwoEvents(t *testing.T) { twoEvents(t, fsmtest.New(t, register)) }

// twoEvents uses one room twice.
func twoEvents(t *testing.T, db *fsmtest.State) {
	v := newVenue(t, db)
	v.plan(1)
	v.record("opening", 1, catalog.Public)
	assert.NoError(t, v.importAs(1, "Spring Conf"))
	v.record("closing", 2, catalog.Private)
	v.expect("hall=Spring Conf, opening=Spring Conf, closing=Spring Conf")
	assert.NoError(t, v.rename("opening", "Spring Days"))
	v.expect("hall=Spring Days, opening=Spring Days, closing=Spring Days")
	v.expectOfRoom(1, "Spring Days")

	// A program that is entered by hand does not inherit the name.
	v.plan(20)
	v.record("reunion", 20, catalog.Public)
	v.expectOfRoom(20, "")
	v.expect("opening=Spring Days, closing=Spring Days, hall=Spring Days, reunion=")
	assert.NoError(t, v.rename("hall", "Reunion"))
	v.expectOfRoom(20, "Reunion")

	v.sql(`DELETE FROM video WHERE id = 1`)
	assert.NoError(t, v.rename("closing", ""))
	v.expect("opening=, closing=, reunion=Reunion")
}

func TestRestrictedTalkJoinsNoEvents(t *testing.T) {
	v := newVenue(t, fsmtest.New(t, register))
	v.plan(1)
	v.record("monday", 1, catalog.Public)
	v.record("wednesday", 3, catalog.Private)
	v.record("friday", 5, catalog.Public)
	assert.NoError(t, v.rename("monday", "Course"))
	v.expect("hall=, monday=Course, wednesday=Course, friday=")

	assert.NoError(t, v.rename("friday", "Secret"))
	v.sql(`UPDATE video SET privacy = 2 WHERE uuid = 'friday'`)
	listed, err := collections.New(v.db).List(t.Context(), collections.Filter{})
	assert.NoError(t, err)
	if len(listed) != 1 || listed[0].EventName != "Course" {
		t.Errorf("a guest gets %d collections, the first of which is %+v", len(listed), listed[0])
	}
}

func TestOtherRoomsFollowOnlyPublicRoom(t *testing.T) {
	for privacy, want := range map[catalog.Privacy]string{catalog.Public: "hall=Conf, annex=Conf", catalog.Private: "hall=Conf, annex="} {
		v := newVenue(t, fsmtest.New(t, register))
		v.plan(1)
		v.sql(catalogtest.Video(2, "annex", 1).SQL + fmt.Sprintf(`; UPDATE video SET privacy = %d WHERE id = 1;
			INSERT INTO talk_program SELECT 2, 1, talks FROM talk_program`, privacy))
		assert.NoError(t, v.importAs(1, "Conf"))
		v.expect(want)
	}
}

// A board renames the event offline, while someone else does so on its server.
func TestConflictKeepsWithdrawal(t *testing.T) {
	v := newVenue(t, fsmtest.New(t, register))
	v.plan(1)
	assert.NoError(t, v.importAs(1, "Acme Boat Days 2030"))
	queued := setName{Name: "Boat Days", Videos: []namedVideo{{UUID: "hall", Old: "Acme Boat Days"}, {UUID: "gone"}}}
	_, err := v.db.Propose(t.Context(), queued)
	assert.NoError(t, err)
	v.expect("hall=Boat Days 2030")
}

func TestRestore(t *testing.T) {
	restored := withdrawalstest.Scenario{
		Register: register,
		Kinds:    func(db *fsmtest.State) []withdrawals.Kind { return []withdrawals.Kind{New(db, db).Withdrawals()} },
		Before: func(db *fsmtest.State) error {
			v := newVenue(t, db)
			v.plan(1)
			v.record("opening", 1, catalog.Public)
			return v.importAs(1, "Acme Days")
		},
		After: func(db *fsmtest.State) error {
			return (&venue{Store: New(db, db), t: t}).rename("opening", "Boat Days")
		},
	}.Restore(t)
	(&venue{Store: New(restored, restored), t: t}).expect("hall=Boat Days, opening=Boat Days")
}

func TestDuringUpgrade(t *testing.T) {
	v := newVenue(t, fsmtest.New(t, registerEarlier))
	v.plan(1)
	v.expectOfRoom(1, "")
	if err := v.importAs(1, "Conf"); !errors.Is(err, state.ErrNotYet) {
		t.Errorf("got %v, want ErrNotYet", err)
	}
}

// An import names the talks that its room has recorded, also those that were cut on the timeline.
func TestImportNamesPartsOfPrivateRoom(t *testing.T) {
	v := newVenue(t, fsmtest.New(t, register))
	v.plan(1)
	v.record("opening", 1, catalog.Public)
	v.sql(catalogtest.Video(3, "part", 1).SQL + fmt.Sprintf(`;
		UPDATE video SET original = %d WHERE id = 3;
		UPDATE video SET privacy = 3 WHERE id = 1;
		INSERT INTO recording VALUES ('copy', 3, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1);
		INSERT INTO replay_part VALUES ('copy', 's2', '{"talk": "1"}');
		INSERT INTO talk_replay VALUES (3, 'Hall')`, may(1).UnixMilli()))
	assert.NoError(t, v.importAs(1, "Conf"))
	v.expect("hall=Conf, opening=Conf, part=Conf")
}

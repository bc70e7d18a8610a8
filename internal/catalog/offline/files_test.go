package offline

import (
	"bytes"
	"os"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestJournalSurvivesPowerCuts(t *testing.T) {
	record := func(content []byte, n int) []byte { return bytes.Split(content, []byte("\n"))[n] }
	for name, c := range map[string]struct {
		damage func(v *venue, journal []byte)
		want   string
	}{
		"intact": {func(*venue, []byte) {}, "a=1 b=1 c=1 d=1"},
		"torn last record": {func(_ *venue, journal []byte) {
			clear(record(journal, 3)[50:])
		}, "a=1 b=1 d=1"},
		"torn start of the last record": {func(_ *venue, journal []byte) {
			start := bytes.LastIndexByte(journal, '\n')
			clear(journal[start : start+50])
		}, "a=1 b=1 d=1"},
		"flipped bit": {func(_ *venue, journal []byte) {
			record(journal, 2)[50] ^= 1
		}, "a=1 c=1 d=1"},
		"snapshot written": {func(v *venue, _ []byte) { v.Close() }, "a=1 b=1 c=1 d=1"},
		"partly cleared": {func(v *venue, journal []byte) {
			v.Close()
			journal[0] = 0
		}, "a=1 b=1 c=1 d=1"},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVenue(t)
			for _, name := range []string{"a", "b", "c"} {
				v.set(v.local(), name, 1)
			}
			path := v.files.journal.path
			journal, err := os.ReadFile(path)
			assert.NoError(v.t, err)
			c.damage(v, journal)
			assert.NoError(v.t, os.WriteFile(path, journal, 0o600))
			v.restart()
			v.set(v.local(), "d", 1)
			v.restart()
			v.reconnect()
			v.wantSettings("committed", v.remote(), c.want)
			v.restart()
			if v.Pending() {
				t.Error("committed changes are pending after a restart")
			}
		})
	}
}

// An update that is rolled back reads only the snapshot.
func TestCloseLeavesEverythingInTheSnapshot(t *testing.T) {
	v := newVenue(t)
	v.set(v.local(), "pull", 1)
	v.Close()
	assert.NoError(v.t, os.Remove(v.files.journal.path))
	v.restart()
	v.wantSettings("restarted", v.local(), "pull=1")
}

// A power cut during an update's trial rolls it back without a clean stop.
func TestSnapshotIsCompleteBeforeMigration(t *testing.T) {
	reg := state.NewRegistry()
	registerEvent(reg)
	versions := reg.Versions()
	versions.Commands = state.CommandSet050
	v := newVenueOn(t, fsmtest.NewAt(t, registerEvent, versions))
	v.set(v.local(), "pull", 1)
	assert.NoError(v.t, os.Remove(v.files.journal.path))
	v.restart()
	v.wantSettings("restarted", v.local(), "pull=1")
}

// A board that has joined a restored server starts without any state.
func TestQueueWaitsForStateToCatchUp(t *testing.T) {
	v := newEvent(t, true)
	assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Private))
	caughtUp := v.db
	v.db = fsmtest.NewAt(t, registerEvent, state.Versions{Commands: 1, Schemas: map[string]int{"catalog": 1}})
	v.quorum = true
	v.restart()
	if err := v.queue.commit(t.Context(), false); !state.IsTemporary(err) {
		t.Errorf("committing too early: %v", err)
	}
	v.db = caughtUp
	v.restart()
	v.reconnect()
	if got, err := v.majority.Video(t.Context(), v.stream.UUID); err != nil || got.Privacy != catalog.Private {
		t.Errorf("the privacy is %v: %v", got.Privacy, err)
	}
}

func FuzzDecodeRecords(f *testing.F) {
	f.Add([]byte("\n00000000 \nx"), []byte(`{"batch":{}}`))
	f.Fuzz(func(t *testing.T, before, text []byte) {
		text = bytes.ReplaceAll(text, []byte("\n"), nil)
		records, _ := decodeRecords(append(before, encodeRecord(text)...))
		if len(records) == 0 || !bytes.Equal(records[len(records)-1], text) {
			t.Errorf("the record %q is lost after %q", text, before)
		}
	})
}

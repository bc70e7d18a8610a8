package offline

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

// switches is a setting in which turning something off is a withdrawal.
type switches map[string]bool

// switchRules declares the switches that a board turns off.
type switchRules struct {
	A bool `json:"a" narrow:"prefer=false"`
	B bool `json:"b" narrow:"prefer=false"`
}

func (v *venue) modify(name string, value any) {
	v.t.Helper()
	assert.NoError(v.t, streamconfig.Modify(v.asUser(), v.local(), v.stream.LiveID(), name, func(*any, bool) (*any, bool, error) {
		if value == nil {
			return nil, false, nil
		}
		return &value, false, nil
	}))
}

// newMixedEvent is like newEvent, with a server that runs Shoal 0.5.0.
func newMixedEvent(t *testing.T, permanent bool) *venue {
	return newEventAt(t, state.CommandSet050, permanent)
}

func newEventAt(t *testing.T, commandSet int, permanent bool) *venue {
	reg := state.NewRegistry()
	registerEvent(reg)
	versions := reg.Versions()
	versions.Commands = commandSet
	delete(versions.Schemas, stagedTable)
	v := newEventOn(t, fsmtest.NewAt(t, registerEvent, versions), permanent)
	v.onPropose = func(c state.Command) error {
		if reg.Since(c.Kind()) > commandSet {
			t.Errorf("the server cannot apply %s", c.Kind())
		}
		return nil
	}
	return v
}

func (v *venue) flip(to switches) {
	v.t.Helper()
	store := streamconfig.New(v.queue, v.queue, streamconfig.Declare[switchRules]("restream"))
	_, err := streamconfig.Update(v.asUser(), store, v.stream.LiveID(), "restream", func(s *switches, _ bool) bool {
		*s = to
		return true
	})
	assert.NoError(v.t, err)
}

func TestWithdrawalOutlivesItsEdit(t *testing.T) {
	t.Run("upgraded", func(t *testing.T) { newEvent(t, true).checkWithdrawalOutlivesEdit() })
	t.Run("mixed", func(t *testing.T) { newMixedEvent(t, true).checkWithdrawalOutlivesEdit() })
	t.Run("0.4.0", func(t *testing.T) { newEventAt(t, state.CommandSet040, true).checkWithdrawalOutlivesEdit() })
}

func (v *venue) checkWithdrawalOutlivesEdit() {
	t := v.t
	v.set(v.remote(), "restream", switches{"a": true, "b": false})
	v.set(v.remote(), "pull", 1)
	v.set(v.remote(), streamconfig.BreakSetting, "old")
	v.flip(switches{"a": false, "b": true})
	v.modify("pull", nil)
	v.modify(streamconfig.BreakSetting, "new")

	v.set(v.remote(), "restream", switches{"a": true, "b": false, "c": true})
	v.set(v.remote(), "pull", 2)
	assert.NoError(v.t, v.remote().Delete(t.Context(), v.stream.LiveID(), streamconfig.BreakSetting))
	const want = `break="new" restream={"a":false,"b":false,"c":true}`
	v.wantSettings("caught up", v.local(), want)
	v.reconnect()
	v.wantSettings("committed", v.remote(), want)
}

// The board's queue is full. Its line fails again right after the merge, and a second board finishes.
func TestWithdrawalReachesOlderServer(t *testing.T) {
	v := newMixedEvent(t, true)
	hall := v.addHall()
	v.set(v.remote(), "restream", switches{"a": true})
	defer func(old budget) { singleBudget = old }(singleBudget)
	singleBudget.main.bytes = 1
	v.flip(switches{"a": false})
	v.set(v.remote(), "restream", switches{"a": true, "b": true})
	wantRestream := func(when string, in *streamconfig.Store, want switches) {
		got, err := streamconfig.Get[switches](t.Context(), in, v.stream.LiveID(), "restream")
		if err != nil || !maps.Equal(*got, want) {
			t.Errorf("%s: the targets are %v (%v), want %v", when, got, err, want)
		}
	}

	v.quorum = true
	v.onPropose = func(state.Command) error {
		v.quorum = false
		return nil
	}
	if err := v.Commit(t.Context(), nil); !errors.Is(err, state.ErrNoQuorum) || !v.queue.ChangesVideos() {
		t.Errorf("media may leave the venue before the withdrawal; Commit returns %v", err)
	}
	v.restart()
	wantRestream("on the board", v.local(), switches{"a": false, "b": true})

	hall.onPropose = func(state.Command) error {
		hall.onPropose = nil
		v.set(v.remote(), "restream", switches{"a": true, "c": true})
		return nil
	}
	hall.reconnect()
	wantRestream("on the server", v.remote(), switches{"a": false, "c": true})
}

// editDescription edits a description on the board and on the server, and returns the merged one.
func (v *venue) editDescription(board string, server catalog.VideoChange) string {
	v.t.Helper()
	v.quorum = false
	v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Description: new("Meet at noon. Come to Mill Lane.\nCall Ann.")})
	v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Description: &board})
	v.edit(v.majority, v.stream.UUID, server)
	v.reconnect()
	got, err := v.majority.Video(v.t.Context(), v.stream.UUID)
	assert.NoError(v.t, err)
	return got.Description
}

func TestShortenedDescriptionOutlivesItsEdit(t *testing.T) {
	const board = "Meet at noon. Online.\nCall Ann."
	for _, commandSet := range []int{state.CommandSet040, state.CommandSet050, state.CommandSet060} {
		for want, server := range map[string]catalog.VideoChange{
			board:                     {Name: new("No conflict")},
			"Meet at noon. Call Ann.": {Privacy: new(catalog.Unlisted)},
			"Meet at noon.":           {Privacy: new(catalog.Unlisted), Description: new("Meet at noon. Come to Mill Lane.")},
		} {
			if got := newEventAt(t, commandSet, true).editDescription(board, server); got != want {
				t.Errorf("command set %d: got %q, want %q", commandSet, got, want)
			}
		}
	}
}

// TestEditRestoresNoRemovedText has a server of Shoal 0.6.0. See TestNarrowerDetailsWin for later ones.
func TestEditRestoresNoRemovedText(t *testing.T) {
	for _, tt := range []struct {
		name, board, server, want string
		dropped                   int
	}{
		{name: "emptied", board: "Meet at twelve. Come to Mill Lane.\nCall Ann.", dropped: 1},
		{name: "shortened", board: "Meet at twelve. Come to Mill Lane.\nCall Ann.", server: "Meet at noon.", want: "Meet at noon.", dropped: 1},
		{name: "both shortened", board: "Meet at noon. Come to Mill Lane.", server: "Meet at noon.\nCall Ann.", want: "Meet at noon.", dropped: 1},
		{name: "extended", board: "Meet online.", server: "Meet at noon. Come to Mill Lane.\nCall Ann. Or Bob.", want: "Meet online."},
		{name: "only the reply was lost", board: "Meet online.", server: "Meet online.", want: "Meet online."},
	} {
		v := newEventAt(t, state.CommandSet060, true)
		got := v.editDescription(tt.board, catalog.VideoChange{Description: &tt.server})
		dropped, err := DroppedSince(t.Context(), v.db, time.Time{})
		if got != tt.want || len(dropped) != tt.dropped {
			t.Errorf("%s: got %q, want %q; the owner is told %+v (%v)", tt.name, got, tt.want, dropped, err)
		}
	}
}

func TestTextCorpus(t *testing.T) {
	script := fsmtest.Script{Name: "texts-10", Run: func(t *testing.T, db *fsmtest.State) {
		v := newEventOn(t, db, true)
		v.editDescription("Meet at noon. Come to Mill Lane.", catalog.VideoChange{Description: new("Meet at noon.\nCall Ann.")})
		v.quorum = false
		v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Support: new("Donate")})
		_, err := db.Propose(t.Context(), v.queue.entries()[0].command)
		assert.NoError(v.t, err)
	}}
	fsmtest.CorpusOf(t, "testdata/texts", *update, registerEvent, catalog.RegisterQueuedEdits, script)
}

func TestDeletedRoomKeepsOfflineReplays(t *testing.T) {
	v := newEvent(t, true)
	first := v.beginOn(v.Catalog)
	renamed, second := v.rollOver(first, "First")
	v.edit(v.Catalog, renamed, catalog.VideoChange{Name: new("Keynote")})
	mistake, third := v.rollOver(second, "Mistake")
	v.delete(v.Catalog, mistake)
	v.finish(third, "Last")
	v.delete(v.majority, v.stream.UUID)
	v.reconnectWith("unknown, deleted, unknown", first, second, third)

	_, err := v.majority.CreateUser(t.Context(), catalog.NewUser{Name: "root", PasswordHash: "x", Role: catalog.Admin})
	assert.NoError(v.t, err)
	var titles []string
	for _, session := range []string{first, third} {
		found := catalog.FoundRecording{Recording: catalog.Recording{Session: session, Duration: time.Minute}}
		replay, err := v.majority.RecoverRecording(t.Context(), found)
		assert.NoError(v.t, err)
		titles = append(titles, replay.Name+" "+privacyNames[replay.Privacy])
	}
	if want := []string{"Keynote private", "Last private"}; !slices.Equal(titles, want) {
		t.Errorf("recovered %q, want %q", titles, want)
	}
	if listed, err := v.majority.RecoveredVideos(t.Context()); len(listed) != 2 {
		t.Errorf("the administrator is told of %q: %v", listed, err)
	}
	dropped, err := DroppedSince(t.Context(), v.db, time.Time{})
	assert.NoError(v.t, err)
	if !slices.ContainsFunc(dropped, func(d Dropped) bool { return strings.Contains(d.Reasons, "kept as a private video") }) {
		t.Errorf("the owner is told %+v", dropped)
	}
}

func TestRoomDeletedOfflineKeepsAwaitedReplay(t *testing.T) {
	v := newEventOn(t, fsmtest.New(t, func(reg *state.Registry) {
		registerEvent(reg)
		catalog.RegisterDeletions(reg)
	}), true)
	session := v.beginOn(v.majority)
	v.giveUp(session, 0)
	v.delete(v.Catalog, v.stream.UUID)
	found := catalog.FoundRecording{Recording: catalog.Recording{Session: session, Duration: 10 * time.Minute}}
	_, err := v.majority.RecoverRecording(t.Context(), found)
	assert.NoError(v.t, err)
	v.reconnectWith("private 10", session)
}

// The board runs this release, and the server Shoal 0.5.0.
func TestOlderServerKeepsOfflineReplays(t *testing.T) {
	v := newMixedEvent(t, true)
	hall := v.addHall()
	session := v.beginOn(v.Catalog)
	v.finish(session, "Talk")
	assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Private))
	if got, want := len(hall.pending.Load().copyOf(v.name).Commands), len(v.queue.entries()); got != want {
		t.Errorf("the second board has %d of %d entries", got, want)
	}
	v.delete(v.majority, v.stream.UUID)
	v.reconnectWith("unknown", session)
}

func TestRemovedDescriptionOutlivesItsEdit(t *testing.T) {
	t.Run("upgraded", func(t *testing.T) { newEvent(t, true).checkRemovedDescription() })
	t.Run("mixed", func(t *testing.T) { newMixedEvent(t, true).checkRemovedDescription() })
}

// The server's edits conflict with the board's, because they change the audience.
func (v *venue) checkRemovedDescription() {
	v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Description: new("A private address")})
	session := v.beginOn(v.majority)
	ownReplay, _ := v.rollOver(session, "Talk")
	v.edit(v.Catalog, ownReplay, catalog.VideoChange{Description: new("A private address")})
	for _, video := range []string{v.stream.UUID, ownReplay} {
		// A form also sends the support text, which was empty already.
		v.edit(v.Catalog, video, catalog.VideoChange{Name: new("Board"), Description: new(""), Support: new("")})
	}
	v.restart()

	v.giveUp(session, time.Minute)
	replay, err := v.majority.VideoOfRecording(v.t.Context(), session)
	assert.NoError(v.t, err)
	videos := map[string]string{"stream": v.stream.UUID, "replay": replay.UUID}
	for _, video := range videos {
		v.edit(v.majority, video, catalog.VideoChange{
			Name:        new("Server"),
			Description: new("A private address, and more"),
			Support:     new("Donate"),
			Privacy:     new(catalog.Unlisted),
		})
	}
	check := func(when string, in *catalog.Catalog) {
		for name, video := range videos {
			got, err := in.Video(v.t.Context(), video)
			assert.NoError(v.t, err)
			if got.Description != "" || got.Name != "Server" || got.Support != "Donate" || got.Privacy != catalog.Unlisted {
				v.t.Errorf("%s: the %s has %q, %q, %q and privacy %v", when, name, got.Name, got.Description, got.Support, got.Privacy)
			}
		}
	}
	check("caught up", v.Catalog)
	v.reconnect()
	check("committed", v.majority)
}

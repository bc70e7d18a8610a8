package offline

import (
	"fmt"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/narrow"
	"shoal/internal/testkit/assert"
)

// mergeDetails edits a stream on the board and on the server, and describes the merged one.
func (v *venue) mergeDetails(board, server catalog.VideoChange) string {
	v.t.Helper()
	v.quorum = false
	v.edit(v.majority, v.stream.UUID, catalog.VideoChange{
		Name:        new("Talk by Ann"),
		Description: new("Ann speaks. At noon."),
		Tags:        &[]string{"ann", "talk"},
	})
	v.edit(v.Catalog, v.stream.UUID, board)
	v.edit(v.majority, v.stream.UUID, server)
	v.reconnect()
	got, err := v.majority.Video(v.t.Context(), v.stream.UUID)
	assert.NoError(v.t, err)
	return fmt.Sprintf("%s | %s | %s | comments %d", got.Name, got.Description, got.Tags, got.Comments)
}

func TestNarrowerDetailsWin(t *testing.T) {
	type change = catalog.VideoChange
	conflict := change{Privacy: new(catalog.Unlisted)}
	for _, tt := range []struct {
		name          string
		board, server change
		want          string
	}{
		{
			name:   "the edit removes a name and makes the text longer",
			board:  change{Name: new("Talk by a guest"), Description: new("A guest speaks about many things. At noon.")},
			server: change{Description: new("Ann speaks. At one.")},
			want:   "Talk by | At one. | [ann talk] | comments 1",
		},
		{
			name:   "the server removes the name",
			board:  change{Name: new("Great talk by Ann"), Tags: &[]string{"ann", "great", "talk"}},
			server: change{Name: new("Talk"), Tags: &[]string{"talk"}},
			want:   "Talk | Ann speaks. At noon. | [talk] | comments 1",
		},
		{
			name:   "both remove words",
			board:  change{Description: new("Ann speaks. At twelve o'clock.")},
			server: change{Description: new("Welcome. At noon.")},
			want:   "Talk by Ann | Welcome. | [ann talk] | comments 1",
		},
		{
			name:   "nothing is left of the title",
			board:  change{Name: new("Keynote"), Tags: &[]string{"talk"}, Comments: new(2)},
			server: conflict,
			want:   "Untitled | Ann speaks. At noon. | [talk] | comments 2",
		},
		{
			name:   "the board's form sends unchanged fields",
			board:  change{Name: new("Keynote"), Description: new("Ann speaks. At noon."), Comments: new(1)},
			server: change{Description: new("At noon."), Comments: new(2)},
			want:   "Keynote | At noon. | [ann talk] | comments 2",
		},
		{
			name:   "both restrict comments",
			board:  change{Comments: new(3)},
			server: change{Comments: new(2)},
			want:   "Talk by Ann | Ann speaks. At noon. | [ann talk] | comments 2",
		},
	} {
		if got := newEvent(t, true).mergeDetails(tt.board, tt.server); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

type delay struct {
	Seconds int `json:"seconds" narrow:"higher"`
}

// setDelay changes the board's delay. It removes the setting for 0 seconds.
func (v *venue) setDelay(seconds int) {
	store := streamconfig.New(v.queue, v.queue, &streamconfig.Declaration{Name: "delay", Rules: narrow.RulesOf[delay](), Restricts: true})
	if seconds == 0 {
		assert.NoError(v.t, store.Delete(v.asUser(), v.stream.LiveID(), "delay"))
		return
	}
	v.set(store, "delay", delay{Seconds: seconds})
}

func TestLongerDelayWins(t *testing.T) {
	for _, tt := range []struct{ old, board, server, want int }{
		{old: 30, board: 60, server: 40, want: 60},
		{old: 30, board: 60, server: 90, want: 90},
		{old: 30, server: 90, want: 90},
		{board: 60, want: 60},
	} {
		v := newEvent(t, true)
		if tt.old > 0 {
			v.set(v.remote(), "delay", delay{Seconds: tt.old})
		}
		v.setDelay(tt.board)
		if tt.server > 0 {
			v.set(v.remote(), "delay", delay{Seconds: tt.server})
		}
		v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
		v.reconnect()
		v.wantSettings(fmt.Sprintf("%+v", tt), v.remote(), fmt.Sprintf(`delay={"seconds":%d}`, tt.want))
	}
}

func (v *venue) turnOnRehearsal() {
	_, err := v.UpdateLive(v.asUser(), v.stream.UUID, catalog.LiveChange{Event: &catalog.EventChange{Rehearsal: new(true)}})
	assert.NoError(v.t, err)
}

func TestRehearsalOutlivesItsEdit(t *testing.T) {
	v := newEvent(t, true)
	v.turnOnRehearsal()
	v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
	v.reconnect()
	event, err := v.majority.Event(t.Context(), v.stream.UUID)
	assert.NoError(t, err)
	if !event.Rehearsal {
		t.Error("the stream would go on the air without Go live")
	}
}

// Shoal 0.6.0 must be able to read the queue after a rollback.
func TestQueueHasNoInactiveCommand(t *testing.T) {
	for _, commandSet := range []int{state.CommandSet050, state.CommandSet060} {
		v := newEventAt(t, commandSet, true)
		v.setDelay(60)
		v.turnOnRehearsal()
		v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Name: new("Keynote")})
		for _, e := range v.queue.entries() {
			for _, kind := range v.queue.Registry.Kinds() {
				if v.queue.Registry.Since(kind) > state.CommandSet060 && strings.Contains(string(e.Command), kind) {
					t.Errorf("command set %d: the queue has %s", commandSet, kind)
				}
			}
		}
	}
}

func TestNarrowingCorpus(t *testing.T) {
	script := fsmtest.Script{Name: "narrowing-11", Run: func(t *testing.T, db *fsmtest.State) {
		v := newEventOn(t, db, true)
		v.setDelay(60)
		v.turnOnRehearsal()
		board := catalog.VideoChange{Name: new("Talk"), Description: new("At noon."), Tags: &[]string{"talk"}, Comments: new(3)}
		v.mergeDetails(board, catalog.VideoChange{Privacy: new(catalog.Unlisted)})

		// The commands also apply outside a merge.
		_, err := v.majority.UpdateLive(t.Context(), v.stream.UUID, catalog.LiveChange{Event: &catalog.EventChange{Rehearsal: new(false)}})
		assert.NoError(t, err)
		v.quorum = false
		v.turnOnRehearsal()
		v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Support: new("Donate")})
		for _, e := range v.queue.entries() {
			_, err := db.Propose(t.Context(), e.command)
			assert.NoError(t, err)
		}
	}}
	fsmtest.CorpusOf(t, "testdata/narrowing", *update, registerEvent, catalog.RegisterNarrowingEdits, script)
}

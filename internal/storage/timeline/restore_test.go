package timeline

import (
	"context"
	"testing"
)

type syncFunc func()

func (f syncFunc) SyncDisk(context.Context) { f() }

func TestEditIsDoneOnceItSurvivesRestore(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 two")
	r.broadcast("9:00-9:20")
	var atSync Progress
	var index uint64
	r.splitter.Restrictions = syncFunc(func() {
		atSync = r.service.Progress(r.stream.UUID)
		index = r.db.Index()
	})
	before := r.db.Index()
	r.apply(parseSlots("9:00-9:10 one, 9:10-9:20 two"))
	if atSync.State != StateRunning {
		t.Errorf("the edit was %q when the restrictions were stored, want %q", atSync.State, StateRunning)
	}
	if index <= before {
		t.Error("the restrictions were stored before the edit was committed")
	}
}

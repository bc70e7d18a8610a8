package alerts

import (
	"errors"
	"log/slog"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/library"
	"shoal/internal/testkit/assert"
)

type splitFailures map[string]error

func (f splitFailures) FailedSplits() map[string]error { return f }

func TestDetectFailedSplit(t *testing.T) {
	const replay, deleted = "11111111-1111-4111-8111-111111111111", "22222222-2222-4222-8222-222222222222"
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
	for _, rows := range []catalogtest.SQLCommand{catalogtest.User(1, "owner"), catalogtest.Video(1, replay, 1)} {
		_, err := db.Propose(t.Context(), rows)
		assert.NoError(t, err)
	}
	cause := errors.New("no space")
	d := Detector{
		Library: library.New(catalog.New(db, db), nil, slog.New(slog.DiscardHandler)),
		Trims:   splitFailures{replay: cause, deleted: cause},
	}
	found := d.failedSplits()
	if len(found) != 1 {
		t.Fatalf("found %+v, want one problem", found)
	}
	if p := found[0]; p.Kind != SplitFailed || p.Subject != replay || p.Detail != cause.Error() {
		t.Errorf("found %+v, want the replay and the cause", p)
	}
}

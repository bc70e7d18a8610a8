package offline

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/late"
	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
)

// The board ends a broadcast and skips another, while the cluster extends the first and skips a third.
func TestCalendarConflict(t *testing.T) {
	type calendar struct {
		Overrides
		TimeZone string
	}
	on := func(day int) recurrence.Period {
		start := time.Date(2027, time.January, day, 10, 0, 0, 0, time.UTC)
		return recurrence.Period{Start: start, End: start.Add(time.Hour)}
	}
	board := Overrides{Skipped: []recurrence.Period{on(1), on(2)}, Ended: on(1).Start.Add(time.Minute)}
	cluster := Overrides{Skipped: []recurrence.Period{on(3)}, Manual: on(1)}
	v := newEvent(t, true)
	v.set(v.remote(), CalendarSetting, calendar{TimeZone: "UTC"})
	entries, err := v.local().List(t.Context(), CalendarSetting)
	assert.NoError(v.t, err)
	replace := func(c calendar) error {
		return v.local().Replace(v.asUser(), v.stream.LiveID(), CalendarSetting, entries[0].JSON, c)
	}
	assert.NoError(v.t, replace(calendar{Overrides: board, TimeZone: "UTC"}))
	if err := replace(calendar{}); !errors.Is(err, streamconfig.ErrConflict) {
		t.Errorf("a change that overlooks a queued one: got %v, want a conflict", err)
	}
	v.set(v.remote(), CalendarSetting, calendar{Overrides: cluster, TimeZone: "Europe/London"})
	v.reconnect()

	got, err := streamconfig.Get[calendar](t.Context(), v.remote(), v.stream.LiveID(), CalendarSetting)
	assert.NoError(v.t, err)
	want := &calendar{Overrides: board, TimeZone: "Europe/London"}
	want.Skipped = []recurrence.Period{on(3), on(1), on(2)}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// releaseRecorder replaces the calendar service, which imports this package.
type releaseRecorder struct {
	Calendar
	released bool
}

func (*releaseRecorder) Has(context.Context, string) (bool, error) { return true, nil }

func (r *releaseRecorder) SetReleased(_ context.Context, _ string, released bool) (bool, error) {
	r.released = released
	return true, nil
}

func TestCalendarKeepsFailedEnd(t *testing.T) {
	v := newEvent(t, true)
	calendar := new(releaseRecorder)
	v.calendar = new(late.Ref[Calendar])
	v.calendar.Bind(calendar)
	assert.NoError(v.t, v.EndFailed(t.Context(), &v.stream, v.user.ID))
	if calendar.released {
		t.Error("a failed End stream has pressed Go live")
	}
}

package calendar

import (
	"reflect"
	"testing"

	"shoal/internal/catalog/streamconfig/streamconfigtest"
	"shoal/internal/sys/recurrence"
)

func TestRemovedTimeWinsConflict(t *testing.T) {
	of := func(times ...recurrence.Rule) (c calendar) {
		c.Times = times
		return c
	}
	sunday := recurrence.Rule{Days: []int{7}, Start: "10:00", End: "11:00"}
	monday := recurrence.Rule{Days: []int{1}, Start: "10:00", End: "11:00"}
	once := recurrence.Rule{Repeat: "once", Date: "2030-05-17", Start: "10:00", End: "11:00"}
	for _, removed := range []recurrence.Rule{sunday, once} {
		got := streamconfigtest.Merge(t, Declaration, of(removed), of(), of(removed, monday)).Times
		if !reflect.DeepEqual(got, []recurrence.Rule{monday}) {
			t.Errorf("after removing %+v: got %+v", removed, got)
		}
	}
}

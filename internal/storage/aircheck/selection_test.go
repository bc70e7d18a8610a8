package aircheck

import (
	"fmt"
	"testing"
	"time"
)

func TestGapsHaveReasons(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	gap := func(start, end int64, reason string) Gap {
		return Gap{Period: Period{Start: at(start), End: at(end)}, Reason: reason}
	}
	s := selection{
		period:  Period{Start: at(100), End: at(1000)},
		missing: []Gap{gap(50, 200, gapDeleted), gap(201, 300, gapDeleted), gap(400, 500, gapUnavailable)},
	}
	got := s.gaps(at(600).Add(recorderLag))
	want := []Gap{gap(100, 300, gapDeleted), gap(300, 400, gapUnrecorded), gap(400, 500, gapUnavailable), gap(500, 600, gapUnrecorded)}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

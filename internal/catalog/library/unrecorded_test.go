package library

import (
	"context"
	"log/slog"
	"testing"

	"shoal/internal/catalog"
)

func TestFailedLookupKeepsTheLastAnswer(t *testing.T) {
	s := &fakeCatalog{video: catalog.Video{UUID: id}}
	l := New(s, s, slog.New(slog.DiscardHandler))
	expect := func(when string, err error, want bool) {
		t.Helper()
		s.index, s.err = s.index+1, err
		if got := l.InUnrecordedTalk(id); got != want {
			t.Errorf("%s: in an unrecorded talk = %v, want %v", when, got, want)
		}
	}
	expect("at first", nil, false)
	expect("during a stall", context.DeadlineExceeded, false)
	resume := l.SuspendRecording(id)
	expect("after the press", nil, true)
	resume()
	expect("before the talk's mark could be read", context.DeadlineExceeded, true)
	expect("after the talk", nil, false)
	expect("during another stall", context.DeadlineExceeded, false)
}

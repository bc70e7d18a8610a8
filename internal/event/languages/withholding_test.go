package languages

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestWithholding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var inTalk bool
		w := &Withholding{InUnrecordedTalk: func(id media.LiveID) bool { return inTalk && id == "hall" }}
		for i, step := range []struct {
			after        time.Duration
			inTalk, want bool
		}{
			{},
			{after: time.Second, inTalk: true, want: true},
			{after: time.Minute, want: true}, // this node has paused, so the talk may have only just ended
			{after: InterpreterLag - time.Millisecond, want: true},
			{after: time.Millisecond},
		} {
			time.Sleep(step.after)
			inTalk = step.inTalk
			if got := w.isActive("hall"); got != step.want || w.isActive("other") {
				t.Errorf("step %d: isActive = %t, and %t for another stream", i, got, w.isActive("other"))
			}
		}
		if from, until := w.Period("hall"); until.Sub(from) != time.Second+time.Minute+InterpreterLag {
			t.Errorf("the period lasts %v", until.Sub(from))
		}
	})
}

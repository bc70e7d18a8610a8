package streammon

import (
	"testing"

	"github.com/google/uuid"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// TestProblemJustBeforeRollover has a problem and a rollover happen between two samples.
func TestProblemJustBeforeRollover(t *testing.T) {
	log := openProblemLog(Options{DataDir: t.TempDir()})
	s := broadcast.Status{Live: broadcast.Live{ID: "stream"}, State: broadcast.Running, Session: uuid.NewString()}
	get := func(media.LiveID) (broadcast.Status, bool) { return s, true }
	log.update([]broadcast.Status{s}, get)
	s.Session = broadcast.NextSession(s.Session)
	s.Vitals.Cleared = []vitals.Problem{{Finding: vitals.Finding{Code: vitals.SourceLost}, Count: 1}}
	log.update([]broadcast.Status{s}, get)
	if before, after := log.entries[0].report, log.entries[1].report; !before.Final || len(before.Problems) != 1 || len(after.Problems) != 0 {
		t.Errorf("got %+v before the rollover and %+v after it", before, after)
	}
}

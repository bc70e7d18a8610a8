package broadcast

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/sys/ballast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestJournalOnFullDisk(t *testing.T) {
	smalldisk.Run(t, ballast.FullSize+1<<20, func(t *testing.T, dir string) {
		assert.NoError(t, ballast.Fill(dir))
		smalldisk.Fill(t, dir)
		entry := journalEntry{OpenBroadcast: OpenBroadcast{Session: "x"}, Over: true}
		assert.NoError(t, newJournal(dir).put(entry))
		restarted := newJournal(dir)
		if err := restarted.load(); err != nil || !restarted.ended("x") {
			t.Errorf("after a restart, the journal has %+v: %v", restarted.list(), err)
		}
	})
}

func TestEndSurvivesUnwritableJournal(t *testing.T) {
	open := []OpenBroadcast{{Session: "x"}}
	for name, hasOtherDisk := range map[string]bool{"other disk": true, "disk returns": false} {
		dir, spare := filepath.Join(t.TempDir(), "missing"), ""
		if hasOtherDisk {
			spare = t.TempDir()
		}
		j := newJournal(dir).withSpare(spare)
		if j.put(journalEntry{OpenBroadcast: open[0], Opened: true, Over: true}) == nil {
			t.Fatal("the journal was written")
		}
		assert.NoError(t, os.Mkdir(dir, 0o700))
		if !hasOtherDisk {
			j.retrySave()
		}
		restarted := newJournal(dir).withSpare(spare)
		assert.NoError(t, restarted.load())
		assert.NoError(t, restarted.adoptSpare(open))
		if !restarted.ended("x") {
			t.Errorf("%s: the broadcast resumes after a restart", name)
		}
	}
}

package broadcast

import (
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

package broadcast

import (
	"slices"
	"testing"
)

func TestTakePendingEnds(t *testing.T) {
	folder := t.TempDir()
	j := newJournal(folder)
	for session, entry := range map[string]journalEntry{
		"open":  {},
		"empty": {Over: true, Outcome: Outcome{Empty: true}},
		"ended": {Over: true},
		"other": {Over: true},
	} {
		entry.Session = session
		if err := j.put(entry); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := TakePendingEnds(folder, []string{"open", "empty", "ended"}); err != nil || !slices.Equal(got, []string{"ended"}) {
		t.Errorf("TakePendingEnds = %q, %v; want [ended]", got, err)
	}
	if err := j.load(); err != nil || j.ended("ended") || len(j.list()) != 3 {
		t.Errorf("journal = %+v, %v; want all entries but the one taken", j.list(), err)
	}
}

package broadcast

import (
	"slices"
	"testing"
)

func TestPendingEnds(t *testing.T) {
	folder := t.TempDir()
	j := newJournal(folder)
	for session, entry := range map[string]journalEntry{
		"open":  {},
		"empty": {Over: true, Outcome: Outcome{Empty: true}},
		"ended": {Over: true},
	} {
		entry.Session = session
		if err := j.put(entry); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := PendingEnds(folder); err != nil || !slices.Equal(got, []string{"ended"}) {
		t.Errorf("PendingEnds = %q, %v; want [ended]", got, err)
	}
}

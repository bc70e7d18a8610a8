package broadcast

import (
	"errors"
	"slices"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestCommitPendingEnds(t *testing.T) {
	folder := t.TempDir()
	j := newJournal(folder)
	for session, entry := range map[string]journalEntry{
		"open":  {},
		"empty": {Over: true, Outcome: Outcome{Empty: true}},
		"ended": {Over: true},
		"other": {Over: true},
	} {
		entry.Session = session
		assert.NoError(t, j.put(entry))
	}
	for _, result := range []error{errors.New("no quorum"), nil} {
		var got []string
		err := CommitPendingEnds(folder, []string{"open", "empty", "ended"}, func(sessions []string) error {
			if err := j.load(); err != nil || j.ended("ended") || len(j.list()) != 3 {
				t.Errorf("journal = %+v, %v; want all entries but the one being ended", j.list(), err)
			}
			got = sessions
			return result
		})
		if !errors.Is(err, result) || !slices.Equal(got, []string{"ended"}) {
			t.Errorf("ended %q with error %v; want [ended] and %v", got, err, result)
		}
	}
}

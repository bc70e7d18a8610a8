package broadcast

import (
	"path/filepath"
	"slices"
)

// A broadcast that has ended must not resume after a restart, even if the disk with the journal and the
// register accepted no writes at the time. The journal then saves its ended broadcasts on another disk,
// and keeps trying its own.

// withSpare gives j a spare in dir, unless that is empty, and returns j.
func (j *journal) withSpare(dir string) *journal {
	if dir != "" {
		j.spare = &journal{path: filepath.Join(dir, ".ended-broadcasts.json")}
	}
	return j
}

// updateSpare gives the spare the ended broadcasts that the journal's own file may lack.
func (j *journal) updateSpare(isSaved bool) {
	j.isUnsaved.Store(!isSaved)
	if j.spare == nil {
		return
	}
	var ended []journalEntry
	if !isSaved {
		ended = j.listEnded(allStreams)
	}
	if len(ended) > 0 || len(j.spare.list()) > 0 {
		_ = j.spare.update(func([]journalEntry) []journalEntry { return ended }) // both may be on one disk
	}
}

// retrySave writes the journal again if the last attempt has failed.
func (j *journal) retrySave() {
	if j.isUnsaved.Load() {
		_ = j.update(func(all []journalEntry) []journalEntry { return all }) // the next call tries again
	}
}

// adoptSpare adds the spare's ends of the broadcasts that would otherwise resume. It ignores the others,
// because the disk may come from another node.
func (j *journal) adoptSpare(open []OpenBroadcast) error {
	if j.spare == nil {
		return nil
	}
	if err := j.spare.load(); err != nil {
		return err
	}
	for _, entry := range j.spare.list() {
		own, isJournaled := j.get(entry.Session)
		isOpen := slices.ContainsFunc(open, func(b OpenBroadcast) bool { return b.Session == entry.Session })
		if own.Over || !isJournaled && !isOpen {
			continue
		}
		if err := j.put(entry); err != nil {
			return err
		}
	}
	return nil
}

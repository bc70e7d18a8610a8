package broadcast

import (
	"slices"

	"shoal/internal/sys/damage"
)

// CommitPendingEnds commits the ends of broadcasts that wait in the journal in folder. The journal is
// this node's file of uncommitted starts and ends. open lists the UUIDs of the broadcasts (sessions)
// that are still open in the catalog. Those that have ended according to the journal, and carried
// media, are passed to end. The call can be repeated after an error or a crash.
//
// Their entries first move to a second journal file, with the suffix ".ending", which Shoal 0.3.0
// does not read. After a rollback, that release would otherwise end the sessions again, and delete
// each recording that has no replay yet.
func CommitPendingEnds(folder string, open []string, end func(sessions []string) error) error {
	j, moved := newJournal(folder), newJournal(folder)
	moved.path += ".ending"
	if err := j.load(); err != nil {
		return err
	}
	// Errors from the ".ending" file and from journal writes are ignored, because neither a damaged
	// file nor a full disk may stop the node. Without the file, a finished stream merely waits for
	// its encoder again. The watcher drops any entry that remains in the journal.
	_ = moved.load()
	var sessions []string
	for _, entry := range append(moved.list(), j.listEnded(allStreams)...) {
		if !entry.Outcome.Empty && slices.Contains(open, entry.Session) {
			sessions = append(sessions, entry.Session)
			_ = moved.put(entry)
			_ = j.drop(entry.Session)
		}
	}
	if err := end(sessions); err != nil {
		return err
	}
	_ = damage.RemoveFile(moved.path) // its sessions are no longer open, so a leftover is ignored
	return nil
}

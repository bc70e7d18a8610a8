package broadcast

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"shoal/internal/media"
	"shoal/internal/sys/ballast"
	"shoal/internal/sys/diskio"
)

// journalEntry is a broadcast whose start or end has not been committed to the register, usually
// for lack of quorum.
type journalEntry struct {
	OpenBroadcast
	Opened  bool        `json:"opened"` // the start is committed to the register
	Epoch   media.Epoch `json:"epoch"`  // the broadcast's last epoch on this node
	Over    bool        `json:"over"`   // the broadcast has ended, and Outcome is valid
	Outcome Outcome     `json:"outcome"`
	// Into is set if this broadcast turned out to be part of another broadcast, and holds the other
	// broadcast's UUID. The only remaining work is then to merge the two recordings.
	Into string `json:"into,omitempty"`
}

// journal stores the pending broadcasts in a file, oldest first, so that they survive a restart. It
// is safe for concurrent use.
type journal struct {
	path string // "" keeps the journal only in memory

	saver     diskio.Saver
	isUnsaved atomic.Bool // the last save has failed
	spare     *journal    // may be nil

	mu      sync.Mutex
	entries []journalEntry
}

func newJournal(dir string) *journal {
	if dir == "" {
		return &journal{}
	}
	return &journal{path: filepath.Join(dir, "broadcasts.json")}
}

// load reads the journal that a previous process left.
func (j *journal) load() error {
	if j.path == "" {
		return nil
	}
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var all []journalEntry
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return fmt.Errorf("read journal of uncommitted broadcasts: %w. Move %s away to start without them; their recordings are kept",
			err, j.path)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = all
	return nil
}

// put adds or replaces a broadcast's entry. On success the entry is on disk.
func (j *journal) put(entry journalEntry) error {
	return j.update(func(all []journalEntry) []journalEntry {
		if i := indexOfSession(all, entry.Session); i >= 0 {
			all[i] = entry
			return all
		}
		return append(all, entry)
	})
}

// drop removes a broadcast's entry, if there is one.
func (j *journal) drop(session string) error {
	if _, ok := j.get(session); !ok {
		return nil
	}
	return j.update(func(all []journalEntry) []journalEntry {
		return slices.DeleteFunc(all, func(entry journalEntry) bool { return entry.Session == session })
	})
}

// update replaces the entries with the result of f. If the disk fails or hangs, it returns an error,
// and the change still applies until the next restart.
func (j *journal) update(f func([]journalEntry) []journalEntry) error {
	j.mu.Lock()
	j.entries = f(j.entries)
	j.mu.Unlock()
	if j.path == "" {
		return nil
	}
	err := j.saver.Save(j.save)
	j.updateSpare(err == nil)
	if err != nil {
		return fmt.Errorf("write journal of uncommitted broadcasts: %w", err)
	}
	return nil
}

func (j *journal) save() error {
	text, err := json.Marshal(j.list())
	if err != nil {
		return err
	}
	return ballast.WriteFile(j.path, text)
}

// list returns a copy of all entries, oldest first.
func (j *journal) list() []journalEntry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries)
}

// allStreams takes the place of a stream's ID in listEnded and commitJournal.
const allStreams media.LiveID = ""

// listEnded returns the ended broadcasts of a stream, or of allStreams.
func (j *journal) listEnded(id media.LiveID) []journalEntry {
	return slices.DeleteFunc(j.list(), func(entry journalEntry) bool { return !entry.Over || id != allStreams && entry.Live.ID != id })
}

func (j *journal) get(session string) (journalEntry, bool) {
	all := j.list()
	if i := indexOfSession(all, session); i >= 0 {
		return all[i], true
	}
	return journalEntry{}, false
}

// ended reports whether the journal records a broadcast as ended.
func (j *journal) ended(session string) bool {
	entry, ok := j.get(session)
	return ok && entry.Over
}

func indexOfSession(all []journalEntry, session string) int {
	return slices.IndexFunc(all, func(entry journalEntry) bool { return entry.Session == session })
}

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

	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// pending is a broadcast of which the register is yet to be told something: it began without a majority of the nodes, or its end
// could not be written.
type pending struct {
	Open
	Opened  bool        `json:"opened"` // the register knows that it began
	Epoch   media.Epoch `json:"epoch"`  // the last one that it was in here
	Over    bool        `json:"over"`   // it has ended: what follows counts
	Outcome Outcome     `json:"outcome"`
	// Into is the broadcast that this one turned out to be a part of: all that is left to do is to add the recording to its.
	Into string `json:"into,omitempty"`
}

// journal keeps what is pending in a file, the oldest first, so that nothing of it is lost with the process. Safe for
// concurrent use.
type journal struct {
	path string // "" to keep it in memory

	writing sync.Mutex // held for a change, with its way to the disk
	mu      sync.Mutex
	all     []pending
}

func newJournal(folder string) *journal {
	if folder == "" {
		return &journal{}
	}
	return &journal{path: filepath.Join(folder, "broadcasts.json")}
}

// load reads what a process before this one has left.
func (j *journal) load() error {
	if j.path == "" {
		return nil
	}
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var all []pending
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return fmt.Errorf("read journal of uncommitted broadcasts: %w. Move %s away to start without them; their recordings are kept", err, j.path)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.all = all
	return nil
}

// put notes a broadcast, in the place of what was noted of it before. When it returns nil it is on disk.
func (j *journal) put(p pending) error {
	return j.change(func(all []pending) []pending {
		if i := at(all, p.Session); i >= 0 {
			all[i] = p
			return all
		}
		return append(all, p)
	})
}

// drop forgets a broadcast.
func (j *journal) drop(session string) error {
	if _, ok := j.get(session); !ok {
		return nil
	}
	return j.change(func(all []pending) []pending {
		return slices.DeleteFunc(all, func(p pending) bool { return p.Session == session })
	})
}

func (j *journal) change(f func([]pending) []pending) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	all := f(j.list())
	if j.path != "" {
		text, err := json.Marshal(all)
		if err == nil {
			err = atomicfile.Write(j.path, text, 0o600)
		}
		if err != nil {
			return fmt.Errorf("write journal of uncommitted broadcasts: %w", err)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.all = all
	return nil
}

// list gives all, the oldest first.
func (j *journal) list() []pending {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.all)
}

// over lists those that have ended; of all lives for "".
func (j *journal) over(id media.LiveID) []pending {
	return slices.DeleteFunc(j.list(), func(p pending) bool { return !p.Over || id != "" && p.Live.ID != id })
}

func (j *journal) get(session string) (pending, bool) {
	all := j.list()
	if i := at(all, session); i >= 0 {
		return all[i], true
	}
	return pending{}, false
}

// ended says whether a broadcast has ended, though the register may not know it.
func (j *journal) ended(session string) bool {
	p, ok := j.get(session)
	return ok && p.Over
}

func at(all []pending, session string) int {
	return slices.IndexFunc(all, func(p pending) bool { return p.Session == session })
}

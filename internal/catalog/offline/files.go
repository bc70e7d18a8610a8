package offline

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"shoal/internal/sys/damage"
)

// The changes that wait for quorum are logins, presses of Go live (releases), this node's queue of
// commands (a batch), and copies of other nodes' queues. This file stores them. The journal's
// reserve is disk space that it has allocated in advance, so that urgent changes can be saved on a
// full disk.

// files keeps the changes on the disk: in a snapshot, which every release reads, and in a journal of
// what has changed since. The snapshot is rarely written, because a long event's queue has megabytes.
// It is safe for concurrent use.
type files struct {
	path string // of the snapshot; "" keeps the changes in memory

	mu      sync.Mutex // held during writes
	journal journal
	saved   *changes
}

// record is a journal's record. Applying the whole journal to a newer snapshot does no harm.
type record struct {
	Logins   *[]login   `json:"logins,omitempty"`   // nil if unchanged
	Releases *[]release `json:"releases,omitempty"` // nil if unchanged
	Batch    tail       `json:"batch"`
	Copies   []tail     `json:"copies,omitempty"`
}

// tail updates an earlier version of a queue.
type tail struct {
	// Batch has only the entries that the earlier version lacks.
	Batch batch `json:"batch"`
	// First is the sequence number of the queue's first entry, or 0 if Batch is the whole queue.
	First int64 `json:"first,omitempty"`
}

// tailAfter returns the entries of b that follow an earlier version, which has the given queue ID
// and last sequence number. If that version belongs to another queue, or b is empty, it returns all
// of b.
func (b batch) tailAfter(queue string, lastSeq int64) tail {
	if queue != b.Queue || len(b.Commands) == 0 {
		return tail{Batch: b}
	}
	first := b.Commands[0].Seq
	b.Commands = entriesFrom(b.Commands, lastSeq+1)
	return tail{Batch: b, First: first}
}

// applyTo returns the version of a queue that t describes.
func (t tail) applyTo(old batch) batch {
	b := t.Batch
	if t.First != 0 && old.Queue == b.Queue {
		// Keep the old entries that are still in the queue, and append those that old lacks.
		b.Commands = append(entriesFrom(old.Commands, t.First), entriesFrom(b.Commands, old.lastSeq()+1)...)
	}
	return b
}

// newRecord returns the journal record that turns old into next.
func newRecord(old, next *changes) record {
	r := record{Batch: next.Batch.tailAfter(old.Batch.Queue, old.Batch.lastSeq())}
	r.Batch.Batch.Running = nil // no broadcast survives a restart
	if !slices.Equal(old.Logins, next.Logins) {
		// Copy into a non-nil slice, because JSON null would be read back as "unchanged".
		r.Logins = new(append([]login{}, next.Logins...))
	}
	// release.equal ignores By and Access, but a change to them must be saved too.
	isSame := func(a, b release) bool { return a.equal(b) && a.By == b.By && a.Access == b.Access }
	if !slices.EqualFunc(old.Releases, next.Releases, isSame) {
		r.Releases = new(append([]release{}, next.Releases...))
	}
	for _, b := range next.Copies {
		earlier := old.copyOf(b.Node)
		r.Copies = append(r.Copies, b.tailAfter(earlier.Queue, earlier.lastSeq()))
	}
	return r
}

func (r *record) applyTo(c *changes) {
	if r.Logins != nil {
		c.Logins = *r.Logins
	}
	if r.Releases != nil {
		c.Releases = *r.Releases
	}
	c.Batch = r.Batch.applyTo(c.Batch)
	var copies []batch
	for _, t := range r.Copies {
		copies = append(copies, t.applyTo(c.copyOf(t.Batch.Node)))
	}
	c.Copies = copies
}

// load reads the files at path. What is unreadable is only logged, because the organizer can repeat
// these changes.
func (f *files) load(path string, log *slog.Logger) *changes {
	f.path, f.saved = path, new(changes)
	if path == "" {
		return f.saved
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, f.saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("ignoring unreadable changes made without quorum", "file", path, "error", err)
		f.saved = new(changes)
	}
	f.journal = journal{path: strings.TrimSuffix(path, filepath.Ext(path)) + ".journal", allocate: allocate}
	records, damaged, err := f.journal.load()
	for _, text := range records {
		var r record
		if json.Unmarshal(text, &r) != nil {
			damaged++
			continue
		}
		r.applyTo(f.saved)
	}
	if err != nil {
		log.Warn("ignoring unreadable changes made without quorum", "file", f.journal.path, "records", damaged, "error", err)
	} else if damaged > 0 {
		log.Warn("ignoring unreadable changes made without quorum", "file", f.journal.path, "records", damaged)
	}
	return f.saved
}

// room returns the bytes that a record may use, after trying to allocate the given number.
func (f *files) room(want int) int64 {
	if f.path == "" {
		return reserveBytes + int64(want) // memory always has room
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.journal.room(int64(want))
}

// save writes the difference between the saved changes and those that current returns. The priority
// p decides how much of the reserve it may use. If no changes are left, it deletes the snapshot and
// clears the journal instead.
func (f *files) save(current func() *changes, p priority) error {
	if f.path == "" {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *current()
	if next.empty() {
		return f.writeSnapshot(&next)
	}
	// Try to save everything without using the reserve. If the disk is too full for that, an urgent
	// change uses the reserve, but leaves out what can wait.
	err := f.append(&next, ordinary)
	if errors.Is(err, errDiskFull) && p != ordinary {
		next.Copies = f.saved.Copies // the other boards have their own reserves
		// Of the changes to logins, only a logout is urgent.
		mayBeLogout := p == ending
		if !mayBeLogout {
			next.Logins = f.saved.Logins
		}
		err = f.append(&next, p)
	}
	// Compact the journal once it is much larger than the changes that it describes.
	if err == nil && f.journal.end > reserveBytes+2*next.size() {
		_ = f.writeSnapshot(&next) // if this fails, the journal still has everything
	}
	return err
}

// append writes a journal record of the difference between the saved changes and next, if any.
func (f *files) append(next *changes, p priority) error {
	text, err := json.Marshal(newRecord(f.saved, next))
	if err != nil {
		return err
	}
	// A record is never empty, so compare it with the record that describes no change.
	unchanged, err := json.Marshal(newRecord(f.saved, f.saved))
	if err != nil {
		return err
	}
	if bytes.Equal(text, unchanged) {
		return nil
	}
	size := int64(len(text))
	if !p.fitsOnDisk(size, f.journal.room(size)) {
		return errDiskFull
	}
	if err := f.journal.append(text); err != nil {
		return err
	}
	f.saved = next
	return nil
}

// compact moves the journal's records to the snapshot.
func (f *files) compact(current func() *changes) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.journal.end == 0 {
		return nil
	}
	return f.writeSnapshot(current())
}

// writeSnapshot replaces the snapshot with c, or deletes it if c is empty, and then clears the
// journal.
func (f *files) writeSnapshot(c *changes) error {
	if c.empty() { // unlike a write, this works on a full disk
		if err := damage.RemoveFile(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	} else {
		text, err := json.Marshal(c)
		if err == nil {
			err = damage.WriteFile(f.path, text)
		}
		if err != nil {
			return err
		}
	}
	f.saved = c
	return f.journal.clear()
}

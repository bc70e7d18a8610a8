package clock

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
)

// The interval between saves starts at firstSaveInterval and doubles up to maxSaveInterval. Saving
// often at first ensures that ages still increase on a machine that always loses power soon after
// it starts.
const (
	firstSaveInterval = 5 * time.Minute
	maxSaveInterval   = time.Hour
)

// Ages measures how long items, such as recordings, have existed, so that they can be deleted by
// age. An age is never too high, whatever the wall clock does. It counts the time that this node
// has been running. The time that the node was switched off counts only if the clock was confirmed
// (see Clock.Confirmed) both before and after that period. The ages are stored in a file. Without
// that file, as after a restore, they start at 0. They never come from an item's date, which a wrong
// clock may have written.
//
// Only AgeNow may be called concurrently with the other methods.
type Ages struct {
	mu           sync.Mutex // held by AgeNow, and to change entries or countedAt
	path         string
	clock        *Clock
	entries      map[string]age
	isNew        bool // there is no file yet
	storedCount  int  // entries in the file
	dirty        bool // there are unsaved changes that the wall clock could not reconstruct
	countedAt    time.Time
	savedAt      time.Time
	saveInterval time.Duration
}

// age is one item's entry in the file.
type age struct {
	Elapsed time.Duration `json:"elapsed"`
	// Existed is a Unix time at which the item is known to have existed, or 0.
	Existed int64 `json:"existed,omitempty"`
}

// OpenAges reads the ages that are stored at path.
func OpenAges(path string, c *Clock) *Ages {
	now := time.Now()
	a := &Ages{path: path, clock: c, countedAt: now, savedAt: now, saveInterval: firstSaveInterval}
	data, err := os.ReadFile(path)
	a.isNew = errors.Is(err, fs.ErrNotExist)
	if err != nil {
		return a
	}
	// A damaged file is ignored, so all ages start again at 0. That can only delay a deletion.
	if !damage.Intact(data) || json.Unmarshal(data, &a.entries) != nil {
		a.entries = nil
	}
	a.storedCount = len(a.entries)
	return a
}

// IsNew reports whether nothing has ever been saved.
func (a *Ages) IsNew() bool { return a.isNew }

// Update replaces the set of items, and periodically saves the ages. A new item starts at age 0.
func (a *Ages) Update(keys map[string]bool) error {
	a.advance()
	isFirstUpdate := a.isNew && a.entries == nil
	a.mu.Lock()
	if a.entries == nil {
		a.entries = make(map[string]age, len(keys))
	}
	for key := range a.entries {
		if !keys[key] {
			delete(a.entries, key)
			a.dirty = true
		}
	}
	for key := range keys {
		if _, known := a.entries[key]; !known {
			a.entries[key], a.dirty = age{}, true
		}
	}
	a.mu.Unlock()
	if isFirstUpdate {
		// Write the file even if there are no items. If the node is downgraded to release 0.6.0 or
		// earlier and finds no file, it computes ages from the items' dates, which may be wrong.
		return a.write()
	}
	if !a.dirty || time.Since(a.savedAt) < a.saveInterval {
		return nil
	}
	a.saveInterval = min(2*a.saveInterval, maxSaveInterval)
	return a.Save()
}

// Age returns an item's age at the last Update, or 0 if it is unknown.
func (a *Ages) Age(key string) time.Duration { return a.entries[key].Elapsed }

// AgeNow is like Age, and adds the running time since that Update.
func (a *Ages) AgeNow(key string) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	entry, isKnown := a.entries[key]
	if !isKnown {
		return 0
	}
	return entry.Elapsed + time.Since(a.countedAt)
}

// Save stores the ages, unless both the set of items and the file are empty.
func (a *Ages) Save() error {
	a.advance()
	a.savedAt = time.Now()
	if len(a.entries) == 0 && a.storedCount == 0 {
		return nil
	}
	return a.write()
}

// advance adds the running time since its last call to every age. If the clock is confirmed, it
// also adds the time that the node was switched off.
func (a *Ages) advance() {
	wall, confirmed := a.clock.Confirmed()
	a.mu.Lock()
	defer a.mu.Unlock()
	elapsed := time.Since(a.countedAt)
	a.countedAt = a.countedAt.Add(elapsed)
	for key, entry := range a.entries {
		entry.Elapsed += elapsed
		// The new age needs no saving if it can be recomputed from Existed and a confirmed clock.
		canBeRecomputed := confirmed && entry.Existed != 0
		a.dirty = a.dirty || !canBeRecomputed
		switch {
		case confirmed && entry.Existed == 0:
			// Round up to the next second, so that an age derived from this time is never too high.
			entry.Existed = wall.Add(-entry.Elapsed).Unix() + 1
		case confirmed:
			// The time since Existed also covers the periods in which the node was switched off.
			entry.Elapsed = max(entry.Elapsed, wall.Sub(time.Unix(entry.Existed, 0)))
		}
		a.entries[key] = entry
	}
}

func (a *Ages) write() error {
	if err := atomicfile.WriteFunc(a.path, 0o600, damage.WithChecksum(a.encode)); err != nil {
		return fmt.Errorf("save ages: %w", err)
	}
	a.isNew, a.dirty, a.storedCount = false, false, len(a.entries)
	return nil
}

// encode writes the entries as one JSON object, an entry at a time. Marshaling the whole map would
// take several times as much memory as the map itself.
func (a *Ages) encode(w io.Writer) error {
	buf := bufio.NewWriter(w) // Flush reports write errors
	_ = buf.WriteByte('{')
	separator := ""
	for key, entry := range a.entries {
		name, nameErr := json.Marshal(key)
		value, valueErr := json.Marshal(entry)
		if err := errors.Join(nameErr, valueErr); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(buf, "%s%s:%s", separator, name, value)
		separator = ","
	}
	_ = buf.WriteByte('}')
	return buf.Flush()
}

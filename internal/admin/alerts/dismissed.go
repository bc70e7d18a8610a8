package alerts

import (
	"encoding/json"
	"os"
	"slices"
	"sync"

	"shoal/internal/sys/atomicfile"
)

const maxDismissed = 250

// dismissals holds the keys of the events that an administrator has dismissed, oldest first.
type dismissals struct {
	file   string
	saveMu sync.Mutex // orders the writes

	mu   sync.Mutex
	keys []string // replaced, never modified
}

// loadDismissals treats a missing or damaged file as empty, so the events are listed again.
func loadDismissals(file string) *dismissals {
	d := &dismissals{file: file}
	if text, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(text, &d.keys)
	}
	return d
}

func (d *dismissals) list() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clip(d.keys)
}

// add dismisses an event. It remembers the key even if saving fails.
func (d *dismissals) add(key string) error {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	keys := d.list()
	if slices.Contains(keys, key) {
		return nil
	}
	// Drop the oldest keys, so that at most maxDismissed remain with the new one.
	keys = append(keys[max(0, len(keys)-maxDismissed+1):], key)
	d.mu.Lock()
	d.keys = keys
	d.mu.Unlock()
	text, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	return atomicfile.Write(d.file, text, 0o600)
}

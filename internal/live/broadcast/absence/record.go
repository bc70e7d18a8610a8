package absence

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"shoal/internal/sys/atomicfile"
)

// Source says what a broadcast's source was last seen doing. The values are stored.
type Source string

// The states of a source.
const (
	Sending Source = "sending" // it was not seen to leave
	Stopped Source = "stopped" // it announced its stop
	Lost    Source = "lost"    // it disconnected or fell silent without notice
)

// Record is the last that a node knew of an open broadcast's source.
type Record struct {
	At     Moment `json:"at"`
	Source Source `json:"source"`
	// Absent is how long the source had been gone at that moment.
	Absent time.Duration `json:"absent,omitempty"`
	// Epoch is the stream's media.Epoch.N, which increases each time a node accepts a source for
	// it. The record is outdated once the stream has a higher one.
	Epoch uint64 `json:"epoch,omitempty"`
}

// Records maps the UUIDs of open broadcasts to their records.
type Records map[string]Record

// Load reads the file that Save wrote. A missing file has no records.
func Load(path string) (Records, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var records Records
	if err := json.Unmarshal(text, &records); err != nil {
		return nil, err
	}
	return records, nil
}

// Save replaces the file at path. If that fails, as on a full disk, it removes the file, because an
// outdated record would make a short outage look long.
func (r Records) Save(path string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(path, text, 0o600); err != nil {
		_ = os.Remove(path)
		return err
	}
	return nil
}

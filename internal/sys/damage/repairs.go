package damage

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"shoal/internal/sys/atomicfile"
)

const (
	historyFile = "repairs.json"
	maxHistory  = 20
)

// Source names what a file was repaired from. The values are stored.
type Source string

// The sources of a repair.
const (
	FromCopy     Source = "copy"     // a second copy, such as the log's other meta page
	FromDatabase Source = "database" // the intact database
	FromLog      Source = "log"      // the Raft log
	FromCluster  Source = "cluster"  // the other nodes
	Recreated    Source = "new"      // nothing: the node started without the file
)

// Repair is a completed repair.
type Repair struct {
	// Number increases with each repair in a data directory. Record sets it.
	Number int `json:"number"`
	// Time is the system's time, which may be wrong on a board without a clock. Record sets it.
	Time   time.Time `json:"time"`
	Part   Part      `json:"part"`
	File   string    `json:"file"` // relative to the data directory
	Source Source    `json:"source"`
	// Kept is the directory with the damaged files, relative to the data directory, or "".
	Kept string `json:"kept,omitempty"`
	// Unverified is set if the node cannot prove that it still has its last change.
	Unverified bool `json:"unverified,omitempty"`
}

// historyMu serializes changes to the history, which happen during start-up.
var historyMu sync.Mutex

// Record adds a repair to the history of a data directory, which keeps the latest 20.
func Record(dataDir string, r Repair) error {
	historyMu.Lock()
	defer historyMu.Unlock()
	all := Repairs(dataDir)
	r.Number, r.Time = 1, time.Now().UTC()
	if len(all) > 0 {
		r.Number = all[len(all)-1].Number + 1
	}
	all = append(all, r)
	raw, err := json.Marshal(all[max(0, len(all)-maxHistory):])
	if err == nil {
		err = atomicfile.Write(filepath.Join(dataDir, historyFile), raw, 0o600)
	}
	if err != nil {
		return fmt.Errorf("record repair: %w", err)
	}
	return nil
}

// Repairs returns the history of a data directory, oldest first. An unreadable history is empty.
func Repairs(dataDir string) []Repair {
	var all []Repair
	raw, err := os.ReadFile(filepath.Join(dataDir, historyFile))
	if err != nil {
		return nil
	}
	if json.Unmarshal(raw, &all) != nil {
		return nil
	}
	return all
}

package hallcheck

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"shoal/internal/sys/atomicfile"
)

// Budget limits the viewers on the venue's local network (the hall). The organizer sets it from the
// estimate of a hall check.
type Budget struct {
	Phones  int64 `json:"phones" rule:"required,min=1,max=1000000"`
	BitRate int64 `json:"bitRate" rule:"required,min=16000,max=100000000" doc:"For each phone, in bit/s."`
}

// BudgetFile stores the budget on this node only, because the cluster's server on the Internet does
// not use the hall's Wi-Fi, and may be unreachable.
type BudgetFile struct {
	path    string
	writing sync.Mutex // orders the writers; readers do not wait
	budget  atomic.Pointer[Budget]
}

// OpenBudget reads the budget from a data directory. A damaged file counts as none.
func OpenBudget(dir string, log *slog.Logger) *BudgetFile {
	f := &BudgetFile{path: filepath.Join(dir, "hall-budget.json")}
	var budget *Budget
	data, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(data, &budget)
	}
	if err == nil {
		f.budget.Store(budget)
	} else if !errors.Is(err, fs.ErrNotExist) {
		log.Warn("failed to read the hall's budget", "error", err)
	}
	return f
}

// BitRate returns what the hall's viewers may use together, in bit/s, or 0 if there is no budget.
func (f *BudgetFile) BitRate() int64 {
	if b := f.budget.Load(); b != nil {
		return b.Phones * b.BitRate
	}
	return 0
}

// Phones returns how many viewers the hall may have, or 0 if there is no budget.
func (f *BudgetFile) Phones() int {
	if b := f.budget.Load(); b != nil {
		return int(b.Phones)
	}
	return 0
}

// Remove removes the budget, if there is one.
func (f *BudgetFile) Remove() error { return f.set(nil) }

// set stores a budget, or none if it is nil.
func (f *BudgetFile) set(budget *Budget) error {
	data, err := json.Marshal(budget)
	if err != nil {
		return err
	}
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := atomicfile.Write(f.path, data, 0o600); err != nil {
		return err
	}
	f.budget.Store(budget)
	return nil
}

package hallcheck

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

const (
	// budgetLifetime is how long a budget outlasts its last broadcast. It covers a hall that is used
	// every other week. The network alone does not show a move, because the router may travel too.
	budgetLifetime = 15 * 24 * time.Hour
	// renewInterval limits how often a broadcast rewrites the file.
	renewInterval         = time.Hour
	budgetRefreshInterval = 10 * time.Second
)

// Budget limits the viewers on the venue's local network (the hall). The organizer sets it from the
// estimate of a hall check.
type Budget struct {
	Phones  int64 `json:"phones" rule:"required,min=1,max=1000000"`
	BitRate int64 `json:"bitRate" rule:"required,min=16000,max=100000000" doc:"For each phone, in bit/s."`
}

// savedBudget is the content of the file. Up to 0.7.0, it has only the Budget.
type savedBudget struct {
	Budget
	Networks []Network `json:"networks,omitempty"`
	LastUsed time.Time `json:"lastUsed,omitzero"` // zero until the clock is confirmed
}

func (b *savedBudget) appliesOn(networks []Network) bool {
	isHall := func(n Network) bool { return slices.ContainsFunc(b.Networks, n.mayBe) }
	return len(b.Networks) == 0 || slices.ContainsFunc(networks, isHall)
}

// BudgetOptions configures a BudgetFile. All fields are required.
type BudgetOptions struct {
	Dir      string // the data directory
	Networks func() []Network
	Clock    func() (now time.Time, isConfirmed bool)
	Log      *slog.Logger
}

// BudgetFile stores the budget on this node only, because the cluster's server on the Internet does
// not use the hall's Wi-Fi, and may be unreachable. The budget applies only on the hall's network,
// and only until budgetLifetime has passed without a broadcast there.
type BudgetFile struct {
	o      BudgetOptions
	active atomic.Pointer[Budget] // nil while the budget does not apply
	added  chan struct{}          // wakes watch

	writing sync.Mutex // orders the writers; readers do not wait
	saved   *savedBudget
}

// OpenBudget reads the budget. A damaged file counts as none.
func OpenBudget(o BudgetOptions) *BudgetFile {
	f := &BudgetFile{o: o, added: make(chan struct{}, 1)}
	var saved *savedBudget
	data, err := os.ReadFile(f.path())
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err == nil {
		f.saved = saved
	} else if !errors.Is(err, fs.ErrNotExist) {
		o.Log.Warn("failed to read the hall's budget", "error", err)
	}
	f.refresh(func() bool { return false })
	return f
}

func (f *BudgetFile) path() string { return filepath.Join(f.o.Dir, "hall-budget.json") }

// BitRate returns what the hall's viewers may use together, in bit/s, or 0 if there is no budget.
func (f *BudgetFile) BitRate() int64 {
	if b := f.active.Load(); b != nil {
		return b.Phones * b.BitRate
	}
	return 0
}

// Phones returns how many viewers the hall may have, or 0 if there is no budget.
func (f *BudgetFile) Phones() int {
	if b := f.active.Load(); b != nil {
		return int(b.Phones)
	}
	return 0
}

// Remove removes the budget, if there is one.
func (f *BudgetFile) Remove() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.store(nil)
}

// set stores a budget for the hall in which the node has the given address.
func (f *BudgetFile) set(budget Budget, reachedAt netip.Addr) error {
	saved := &savedBudget{Budget: budget, Networks: hallNetworks(f.o.Networks(), reachedAt)}
	if now, isConfirmed := f.o.Clock(); isConfirmed {
		saved.LastUsed = now
	}
	defer retry.Wake(f.added)
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.store(saved)
}

// store saves and applies a budget, or none if it is nil. The caller holds f.writing.
func (f *BudgetFile) store(saved *savedBudget) error {
	data, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(f.path(), data, 0o600); err != nil {
		return err
	}
	f.saved = saved
	if saved == nil {
		f.active.Store(nil)
	} else {
		f.active.Store(&saved.Budget)
	}
	return nil
}

// watch follows the network and the date until ctx ends.
func (f *BudgetFile) watch(ctx context.Context, isOnAir func() bool) {
	hasBudget := func() bool {
		f.writing.Lock()
		defer f.writing.Unlock()
		return f.saved != nil
	}
	for range retry.WhileBusy(ctx, budgetRefreshInterval, hasBudget, f.added) {
		f.refresh(isOnAir)
	}
}

// refresh decides whether the budget applies here and now.
func (f *BudgetFile) refresh(isOnAir func() bool) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.saved == nil {
		return
	}
	next, networks := *f.saved, f.o.Networks()
	now, isConfirmed := f.o.Clock()
	isDated := isConfirmed && !next.LastUsed.IsZero()
	if !next.appliesOn(networks) || isDated && now.Sub(next.LastUsed) > budgetLifetime {
		f.active.Store(nil)
		return
	}
	f.active.Store(&f.saved.Budget)
	// Complete a budget that lacks its network or its date, and renew one that is in use.
	if len(next.Networks) == 0 {
		next.Networks = hallNetworks(networks, netip.Addr{})
	}
	if isConfirmed && (!isDated || isOnAir() && now.Sub(next.LastUsed) > renewInterval) {
		next.LastUsed = now
	}
	if len(next.Networks) == len(f.saved.Networks) && next.LastUsed.Equal(f.saved.LastUsed) {
		return
	}
	if err := f.store(&next); err != nil {
		f.saved = &next // so that a full disk is not tried again at once
		f.o.Log.Warn("failed to update the hall's budget", "error", err)
	}
}

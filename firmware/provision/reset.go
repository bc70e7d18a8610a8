package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// keptOnReset lists the new settings, and the files that describe the board and not its owner.
var keptOnReset = []string{stateFile, systemDir + "/rauc", systemDir + "/clock"}

// factoryReset erases the node's data, its configuration and the helper's state, except for st,
// which holds only what the setup file contained. After a power cut st.Resetting is still set, so
// the next boot completes the reset before the node starts.
func (s *System) factoryReset(ctx context.Context, st state) error {
	var errs []error
	for _, dir := range []string{nodeDataDir, configDir, systemDir} {
		// The directories themselves stay, because they are mounted or linked elsewhere.
		files, err := os.ReadDir(s.path(dir))
		errs = append(errs, err)
		for _, f := range files {
			if name := filepath.Join(dir, f.Name()); !slices.Contains(keptOnReset, name) {
				errs = append(errs, os.RemoveAll(s.path(name)))
			}
		}
	}
	fresh, err := os.ReadFile(s.path(freshConfig))
	if err == nil {
		err = s.installNodeConfig(ctx, fresh, false)
	}
	syscall.Sync()
	// The flag is cleared even after an error. Otherwise the next boot would erase new data.
	st.Resetting = false
	if err := errors.Join(append(errs, err, s.saveState(st))...); err != nil {
		return fmt.Errorf("the factory reset is incomplete; request it again or flash the card: %w", err)
	}
	s.note("Factory reset completed.")
	return nil
}

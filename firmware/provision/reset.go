package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// keptOnReset lists the paths that survive a factory reset. They hold the new settings from the
// setup file, the update state and the saved clock. None of them holds the previous owner's data.
var keptOnReset = []string{stateFile, systemDir + "/rauc", systemDir + "/clock"}

// factoryReset erases the node's data, its configuration and the helper's state. It keeps st, which
// holds only the values from the setup file. After a power cut st.Resetting is still set, so the
// next boot completes the reset before the node starts.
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
	fresh, err := os.ReadFile(s.path(defaultConfigFile))
	if err == nil {
		err = s.installNodeConfig(ctx, fresh)
	}
	if st.ResetDisk {
		diskErr := s.resetDisk(ctx)
		st.ResetDisk = diskErr != nil // after a failure, the next reset tries the disk again
		errs = append(errs, diskErr)
	}
	syscall.Sync()
	// Resetting is cleared even after an error. Otherwise the next boot would repeat the reset, and
	// erase the data that was created in the meantime.
	st.Resetting, st.ResetSlot = false, ""
	st.DiskMarked = false // the marker was erased with the node's data
	// If the running system is an update that can still be rolled back, record its slot (root
	// partition). The previous release cannot open the data that this release will create.
	// loadState therefore requests the reset again if the board boots the other slot.
	if slot, onTrial := s.runningSlot(); onTrial {
		st.ResetSlot = slot
	}
	if err := errors.Join(append(errs, err, s.saveState(st))...); err != nil {
		return fmt.Errorf("the factory reset is incomplete; request it again or flash the card: %w", err)
	}
	s.logToCard("Factory reset completed.")
	return nil
}

// trialCommittedFile is created by package update when an updated system has passed its trial boot.
const trialCommittedFile = "/run/shoal-trial-committed"

// runningSlot returns the name of the running slot (root partition, see package update), or "" if
// it is unknown. The onTrial result is true if the slot holds an unconfirmed update, so that the
// board can still roll back to the other slot.
func (s *System) runningSlot() (slot string, onTrial bool) {
	cmdline, _ := os.ReadFile(s.path("/proc/cmdline"))
	for arg := range strings.FieldsSeq(string(cmdline)) {
		if name, ok := strings.CutPrefix(arg, "rauc.slot="); ok {
			slot = name
		}
		onTrial = onTrial || arg == "shoal.trial=1"
	}
	_, err := os.Stat(s.path(trialCommittedFile))
	isCommitted := err == nil
	return slot, onTrial && !isCommitted
}

// finishReset clears ResetSlot once the update during which the board was reset can no longer be
// rolled back. Otherwise the next update, which also boots the other slot, would repeat the reset.
func (s *Service) finishReset() error {
	if s.state.ResetSlot == "" {
		return nil
	}
	if _, onTrial := s.sys.runningSlot(); onTrial {
		return nil
	}
	next := s.state
	next.ResetSlot = ""
	if err := s.sys.saveState(next); err != nil {
		return err
	}
	s.state = next
	return nil
}

package update

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/atomicfile"
)

const recordFile = "attempt.json"

// record is the stored form of the last update attempt. A board has two root partitions (slots),
// and the running one installs an update into the other. The new slot then boots on trial, and is
// either committed or rolled back. The helpers in both slots use the same file.
type record struct {
	Attempt
	Slot string `json:"slot"` // the slot that ran the installation
	Boot string `json:"boot"` // ID of the boot during which State was entered
	// Network is the board's connectivity when the installation began.
	Network connectivity `json:"network,omitempty"`
	// EarlierRollbacks holds the versions that were rolled back before this attempt.
	EarlierRollbacks []string `json:"earlierRollbacks,omitempty"`
}

// rollbacks returns the versions of the latest rollbacks, including this attempt's. r may be nil.
func (r *record) rollbacks() []string {
	const limit = 20
	if r == nil {
		return nil
	}
	all := slices.Clone(r.EarlierRollbacks)
	if r.State == RolledBack && !slices.Contains(all, r.Version) {
		all = append(all, r.Version)
	}
	return all[max(0, len(all)-limit):]
}

func (in *Installer) lastRecord() *record {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.last
}

func (in *Installer) saveRecord(r record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(in.opts.Dir, recordFile), text, 0o600)
}

// setState moves the last attempt to a state, and ends the reservation of the bundle file and the
// slots. A full disk must not prevent a commit or a rollback, so a failure to store the state is
// only logged.
func (in *Installer) setState(state State, cause *helper.Error) {
	r := *in.lastRecord()
	r.State, r.Error, r.Time, r.Boot = state, cause, time.Now(), in.system.bootID
	if err := in.saveRecord(r); err != nil {
		in.opts.Log.Error("failed to record update state", "error", err)
	}
	// If this change has confirmed slot B, an old boot script must no longer be able to start slot
	// A.
	in.protectSlotB()
	in.mu.Lock()
	in.last, in.reserved = &r, false
	in.mu.Unlock()
	if cause != nil {
		in.opts.Log.Error("update failed", "version", r.Version, "state", state, "error", cause)
		return
	}
	in.opts.Log.Info("update state changed", "version", r.Version, "state", state)
}

// loadRecord reads the last attempt, if there is one.
func (in *Installer) loadRecord() {
	var r record
	text, err := os.ReadFile(filepath.Join(in.opts.Dir, recordFile))
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil {
		in.last = &r
	} else if !errors.Is(err, fs.ErrNotExist) {
		in.opts.Log.Warn("ignoring unreadable update record", "error", err)
	}
}

// recoverAttempt determines the state of the last attempt after a reboot or a restart of the
// helper, from its record and the slot that is running.
func (in *Installer) recoverAttempt() {
	var last record
	if in.last != nil {
		last = *in.last
	}
	sys := in.system
	// The new slot is the one that did not run the installation. last.Slot is empty if the update
	// was installed without the helper, and the running version must then be the update's.
	isNewSlotRunning := last.Slot != sys.slot && (last.Slot != "" || last.Version == sys.version)
	switch {
	case sys.onTrial && last.State == RolledBack && last.Boot == sys.bootID:
		// A rollback is in progress, and runTrial finishes it.
	case sys.onTrial:
		// The running slot is on trial. The record belongs to some other installation if it was
		// made by this same slot (a slot only installs into the other one), or if it describes a
		// finished attempt for another version.
		isOtherInstallation := last.Slot == sys.slot || (!last.State.Active() && last.Version != sys.version)
		if in.last == nil || isOtherInstallation {
			// No record describes the installation of the running slot, so it was installed without
			// the helper, for example with rauc over SSH. Start a record for it.
			in.last = &record{Attempt: Attempt{Version: sys.version}, EarlierRollbacks: in.last.rollbacks()}
		}
		in.setState(Trial, nil)
	case !last.State.Active(): // the attempt has already ended
	case isNewSlotRunning:
		// The new slot is no longer on trial, so the power was lost between marking it good and
		// recording that.
		in.setState(Committed, nil)
	case last.State == Installing:
		in.setState(Interrupted, Errorf(CodeInterrupted,
			"The installation was interrupted by a power cut or a restart. The previous version is unchanged."))
	case last.State == Trial:
		in.setState(RolledBack, Errorf(CodeTrialInterrupted,
			"The board restarted before the new version was confirmed, and returned to the previous version."))
	case last.Boot == sys.bootID:
		// The update was installed and waited for a reboot. The boot ID is unchanged, so it still
		// waits.
		in.setState(Installed, nil) // only the helper has restarted
	default:
		// The update was installed and the board has rebooted, yet the old slot is running.
		in.setState(RolledBack, Errorf(CodeBootFailed,
			"The new version did not start, and the board returned to the previous version."))
	}
}

// removeLeftovers deletes bundles and temporary files.
func (in *Installer) removeLeftovers() {
	entries, err := os.ReadDir(in.opts.Dir)
	for _, e := range entries {
		if e.Name() != recordFile {
			err = errors.Join(err, os.RemoveAll(filepath.Join(in.opts.Dir, e.Name())))
		}
	}
	if err != nil {
		in.opts.Log.Warn("failed to remove update files", "error", err)
	}
}

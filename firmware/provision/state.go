package provision

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// state is everything that this package stores. It is one file, so a setup file takes effect
// completely or not at all.
type state struct {
	Network Network  `json:"network"`
	SSHKeys []string `json:"sshKeys,omitempty"`
	USBDisk bool     `json:"usbDisk,omitempty"`
	Tasks   Tasks    `json:"tasks"`
	// DiskMarked is the value of USBDisk that markDisk last passed on to the node.
	DiskMarked bool `json:"diskMarked,omitempty"`
	// Resetting is set from the request for a factory reset until the old data is gone.
	Resetting bool `json:"resetting,omitempty"`
	// ResetSlot names the system slot that completed a factory reset while its update could still
	// be rolled back (see package update). The previous release cannot open the data that this
	// release creates after the reset. Resetting therefore stays set in the file until the update
	// is committed, so that the previous release repeats the reset after a rollback.
	ResetSlot string `json:"resetSlot,omitempty"`
	// ResetDisk is set from the request for a factory reset until the backups on the USB disk are
	// erased. If the disk is missing, the next reset tries again.
	ResetDisk bool `json:"resetDisk,omitempty"`
	// HeldSecrets holds the secrets from a setup file that has a mistake, by their key in that
	// file. The file stays on the card to be corrected, with those secrets masked.
	HeldSecrets map[string]string `json:"heldSecrets,omitempty"`
	// Uncleared is the checksum of a setup file that has been applied but still holds its values,
	// after a power cut or on a write-protected card. That file is not applied again.
	Uncleared string `json:"uncleared,omitempty"`
	// UnerasedImager is like Uncleared, for the files of Raspberry Pi Imager.
	UnerasedImager string `json:"unerasedImager,omitempty"`
}

// loadState reads the stored state. If the file is missing or unreadable, it returns the defaults.
// An unreadable file also causes an error.
func (s *System) loadState() (state, error) {
	var st state
	data, err := os.ReadFile(s.path(stateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return st, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &st)
	}
	if err != nil {
		return state{}, fmt.Errorf("read the stored settings: %w", err)
	}
	// The reset must be repeated only if the board has rolled back to the other slot.
	if st.ResetSlot != "" {
		slot, _ := s.runningSlot()
		st.Resetting = slot != "" && slot != st.ResetSlot
	}
	return st, nil
}

func (s *System) saveState(st state) error {
	// Keep Resetting set in the file while a rollback would have to repeat the reset; see
	// ResetSlot.
	st.Resetting = st.Resetting || st.ResetSlot != ""
	data, err := json.MarshalIndent(st, "", "\t")
	if err == nil {
		_, err = s.writeFile(stateFile, data, 0o600)
	}
	return err
}

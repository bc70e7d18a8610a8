// Package update installs signed system images (RAUC bundles) on the appliance.
//
// The card has two root partitions, slots A and B. A bundle is written to the slot that is not
// running. That slot then boots on trial. It is committed (made permanent) once the node has stayed
// healthy for a while. Otherwise the board rolls back to the previous slot.
//
// Installer runs as root in shoal-helper, and the node calls it through Client. During a rollout
// the two sides, and different nodes, run different versions, so the JSON types may only gain
// fields.
package update

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/firmware/helper"
)

// MaxBundleSize is the size limit of a bundle, in bytes.
const MaxBundleSize = 1 << 30

// Codes of a *helper.Error. They are also error codes of the REST API.
const (
	CodeNotBundle        = "update_not_bundle"
	CodeTruncated        = "update_truncated"
	CodeBadSignature     = "update_bad_signature"
	CodeWrongBoard       = "update_wrong_board"
	CodeTooLarge         = "update_too_large"
	CodeNoSpace          = "update_no_space"
	CodeBusy             = "update_busy"
	CodeNoBundle         = "update_no_bundle"
	CodeInstallFailed    = "update_install_failed"
	CodeInterrupted      = "update_interrupted"
	CodeBootFailed       = "update_boot_failed"
	CodeUnhealthy        = "update_unhealthy"
	CodeTrialInterrupted = "update_trial_interrupted"
)

var (
	// ErrBusy is returned while a transfer or an update is in progress.
	ErrBusy = Errorf(CodeBusy, "An update is already in progress. Wait for it to finish.")
	// ErrNoBundle is returned if the requested bundle is not stored.
	ErrNoBundle = Errorf(CodeNoBundle, "The bundle is no longer stored. A restart removes it; upload it again.")
)

// Errorf returns an error with a code.
func Errorf(code, format string, args ...any) *helper.Error {
	return &helper.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Bundle describes a bundle whose signature has been verified.
type Bundle struct {
	Version string `json:"version"`
	Board   string `json:"board"` // the board type that the bundle is built for
	Size    int64  `json:"size"`  // bytes
	SHA256  string `json:"sha256"`
}

// State is the stage or the outcome of an Attempt.
type State string

// The stages of an attempt, in order, and its outcomes.
const (
	Installing State = "installing"
	Installed  State = "installed" // the next boot starts the new slot
	Rebooting  State = "rebooting"
	Trial      State = "trial"

	Committed   State = "committed"
	RolledBack  State = "rolled_back"
	Interrupted State = "interrupted"
	Failed      State = "failed"
	Canceled    State = "canceled"
)

// Active reports whether s is a stage rather than an outcome.
func (s State) Active() bool {
	return s == Installing || s == Installed || s == Rebooting || s == Trial
}

// Attempt is one installation of a bundle on one board.
type Attempt struct {
	ID       string        `json:"id"` // chosen by the caller of Install
	Version  string        `json:"version"`
	Previous string        `json:"previous"` // the version that ran the installation
	State    State         `json:"state"`
	Percent  int           `json:"percent"` // progress of the installation
	Time     time.Time     `json:"time"`    // when State was entered
	Error    *helper.Error `json:"error,omitempty"`
}

// Status describes a board's running slot and its updates.
type Status struct {
	Board   string `json:"board"` // board type, as in Bundle.Board
	Version string `json:"version"`
	Slot    string `json:"slot"` // the running slot: "A" or "B"
	// Trial is true until the running slot is committed. The previous slot must be able to open
	// everything that is written during the trial.
	Trial  bool     `json:"trial"`
	Bundle *Bundle  `json:"bundle,omitempty"` // stored and ready to install
	Last   *Attempt `json:"last,omitempty"`
	// RolledBack lists the versions that the board has rolled back, separated by spaces.
	RolledBack string `json:"rolledBack,omitempty"`
}

// HasRolledBack reports whether the board has rolled a version back.
func (s Status) HasRolledBack(version string) bool {
	return slices.Contains(strings.Fields(s.RolledBack), version)
}

// Busy reports whether the board is being updated.
func (s Status) Busy() bool { return s.Trial || s.Last != nil && s.Last.State.Active() }

// Health is the node's report on itself during a trial.
type Health struct {
	// Instance changes whenever the node starts, so that a crash loop does not count as healthy.
	Instance string `json:"instance"`
	Problem  string `json:"problem"` // empty if the node is healthy
}

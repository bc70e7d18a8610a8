package update

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/sys/retry"
)

// rebootTimeout is how long the helper waits for a shutdown after "systemctl reboot" has reported a
// failure. The failure may be spurious, because the shutdown itself can kill systemctl.
const rebootTimeout = 2 * time.Minute

// Options configures an Installer.
type Options struct {
	Dir  string // persistent directory for the bundle and the last attempt; New creates it
	Root string // contains dev, etc, proc and run: "/" except in tests
	Run  helper.Runner
	// Follow is like Run, but copies the program's output to w as it appears.
	Follow func(ctx context.Context, w io.Writer, name string, args ...string) error
	// A slot on trial is committed once the node has been healthy for TrialSettle. The slot is
	// rolled back if it is not committed within TrialTimeout of the start of Run.
	TrialTimeout, TrialSettle time.Duration
	Log                       *slog.Logger
	// Interfaces is provision.ListInterfaces. If it is nil, a trial does not check the network.
	Interfaces func() ([]provision.Interface, error)
}

// Installer installs system updates. It runs as root in shoal-helper, and the node calls it. An
// update (a bundle) is written by the RAUC tool to the slot, root partition A or B, that is not
// running. That slot then boots "on trial", until it is either committed or rolled back.
//
// The node's calls only queue jobs. Run executes the jobs that change the slots, one at a time, so
// a caller that disconnects cannot interrupt them.
type Installer struct {
	opts   Options
	system system
	jobs   chan func(context.Context)
	health chan Health

	mu       sync.Mutex
	onTrial  bool    // starts as system.onTrial, but is cleared when the running slot is committed
	reserved bool    // a transfer or a job is using the bundle file or the slots
	bundle   *Bundle // the stored bundle, or nil
	last     *record // the last attempt; replaced instead of modified
}

// New returns an Installer. It removes the files of an earlier process, determines the outcome of
// the last update attempt and repairs the boot state.
func New(o Options) (*Installer, error) {
	if o.TrialSettle < 0 || o.TrialTimeout <= o.TrialSettle {
		return nil, fmt.Errorf("trial timeout %v must be longer than the settle time %v", o.TrialTimeout, o.TrialSettle)
	}
	sys, err := readSystem(o.Root)
	if err != nil {
		return nil, err
	}
	in := &Installer{
		opts: o, system: sys, onTrial: sys.onTrial,
		jobs: make(chan func(context.Context), 1), health: make(chan Health, 1),
	}
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, err
	}
	in.loadRecord()
	if err := in.leaveWrongSlot(); err != nil {
		return nil, err
	}
	if r := in.last; r != nil && r.State == Installing && r.Boot == sys.bootID {
		// Only the helper has restarted, not the board. RAUC's service may still be using the
		// bundle and the boot state, so skip the cleanup below and let endInstall wait for that
		// service.
		in.reserved = true
		in.jobs <- func(ctx context.Context) {
			in.endInstall(ctx, Interrupted, Errorf(CodeInterrupted,
				"The installation was interrupted by a restart. The previous version is unchanged."))
		}
		return in, nil
	}
	in.removeLeftovers()
	in.syncBootState()
	in.recoverAttempt()
	in.protectSlotB()
	return in, nil
}

// Register adds the update calls to the helper's mux.
func (in *Installer) Register(mux *http.ServeMux) {
	type none struct{}
	helper.Handle(mux, callStatus, func(context.Context, none) (Status, error) { return in.status(), nil })
	helper.Handle(mux, callCheck, func(_ context.Context, r checkRequest) (none, error) { return none{}, in.checkTransfer(r) })
	helper.HandleStream(mux, callReceive, in.receive)
	helper.HandleStream(mux, callExport, in.export)
	helper.Handle(mux, callDiscard, func(context.Context, none) (none, error) { return none{}, in.discard() })
	helper.Handle(mux, callInstall, func(_ context.Context, r installRequest) (none, error) { return none{}, in.startInstall(r) })
	helper.Handle(mux, callReboot, func(context.Context, none) (none, error) { return none{}, in.queueIfInstalled(in.reboot) })
	helper.Handle(mux, callCancel, func(context.Context, none) (none, error) { return none{}, in.queueIfInstalled(in.cancel) })
	helper.Handle(mux, callHealth, func(_ context.Context, h Health) (none, error) {
		select {
		case in.health <- h:
		default: // no trial is reading the reports
		}
		return none{}, nil
	})
}

// Run first conducts the trial if this is a trial boot. It then installs bundles until ctx ends.
func (in *Installer) Run(ctx context.Context) error {
	if in.system.onTrial {
		if err := in.runTrial(ctx); err != nil {
			return err
		}
	}
	for {
		select {
		case job := <-in.jobs:
			job(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

func (in *Installer) status() Status {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.statusLocked()
}

func (in *Installer) statusLocked() Status {
	s := Status{Board: in.system.board, Version: in.system.version, Slot: in.system.slot, Trial: in.onTrial, Bundle: in.bundle}
	if in.last != nil {
		s.Last = &in.last.Attempt
		s.RolledBack = strings.Join(in.last.rollbacks(), " ")
	}
	return s
}

// startInstall records a new attempt and queues its installation for Run.
func (in *Installer) startInstall(r installRequest) error {
	if r.ID == "" || len(r.ID) > 64 {
		return Errorf(helper.CodeInvalid, "the attempt's ID must have 1 to 64 bytes")
	}
	network := in.currentConnectivity()
	in.mu.Lock()
	var err error
	switch {
	case in.reserved || in.statusLocked().Busy():
		// A trial counts as busy, because the inactive slot is then the only good one.
		err = ErrBusy
	case in.bundle == nil || in.bundle.SHA256 != r.SHA256:
		err = ErrNoBundle
	default:
		in.last = &record{
			Attempt: Attempt{ID: r.ID, Version: in.bundle.Version, Previous: in.system.version, State: Installing, Time: time.Now()},
			Slot:    in.system.slot, Boot: in.system.bootID, Network: network, EarlierRollbacks: in.last.rollbacks(),
		}
		in.reserved, in.bundle = true, nil
	}
	in.mu.Unlock()
	if err == nil {
		in.jobs <- in.install // never blocks, because the reservation excludes other jobs
	}
	return err
}

// install is the job that writes the stored bundle to the inactive slot.
func (in *Installer) install(ctx context.Context) {
	// Without the record, a rollback could not be distinguished from an update that never started.
	err := in.saveRecord(*in.lastRecord())
	if err == nil {
		in.syncBootState()
		err = raucInstall(ctx, in.opts.Follow, in.bundlePath(), func(percent int) {
			in.mu.Lock()
			defer in.mu.Unlock()
			r := *in.last
			r.Percent = percent
			in.last = &r
		})
	}
	if err != nil {
		in.endInstall(ctx, Failed, Errorf(CodeInstallFailed, "The installation failed: %v", err))
		return
	}
	in.endInstall(ctx, Installed, nil)
}

// endInstall records the outcome of an installation, removes the bundle and repairs the boot state.
//
// The rauc command is only a client of RAUC's service, which continues to install if the client is
// killed. For any state but Installed, endInstall therefore waits for the service to stop. If the
// service has activated the new slot after all, it records Installed instead of the given failure.
func (in *Installer) endInstall(ctx context.Context, state State, cause *helper.Error) {
	if state != Installed {
		if err := raucWait(ctx, in.opts.Run); err != nil && ctx.Err() == nil {
			in.opts.Log.Error("failed to query RAUC", "error", err)
		}
		other := otherSlot(in.system.slot)
		// RAUC has finished after all if the other slot boots next and has not been committed yet.
		// A committed slot has the attempt count goodSlot.
		if boot, _ := in.readBootState(); boot.nextSlot() == other && boot.attemptsLeft(other) != goodSlot {
			state, cause = Installed, nil
		}
	}
	if ctx.Err() != nil {
		return // the next process determines the outcome
	}
	in.removeLeftovers()
	in.syncBootState()
	in.setState(state, cause)
}

// queueIfInstalled queues a job for Run. It fails unless an update has been installed and is
// waiting for a reboot.
func (in *Installer) queueIfInstalled(job func(context.Context)) error {
	in.mu.Lock()
	installed, reserved := in.last != nil && in.last.State == Installed, in.reserved
	if installed {
		in.reserved = true // until the job calls setState
	}
	in.mu.Unlock()
	switch {
	case !installed:
		return Errorf(helper.CodeInvalid, "no installed update is waiting for a reboot")
	case reserved:
		return ErrBusy
	}
	in.jobs <- job
	return nil
}

// reboot is the job that restarts the board. If the board does not restart, it disables the new
// slot and marks the attempt as failed.
func (in *Installer) reboot(ctx context.Context) {
	in.setState(Rebooting, nil)
	_, err := in.opts.Run(ctx, "systemctl", "reboot")
	if err == nil {
		return
	}
	// The shutdown itself may have killed systemctl, and would then end ctx. The reboot has really
	// failed only if the helper is still running after rebootTimeout.
	if retry.Sleep(ctx, rebootTimeout) == nil {
		markErr := in.markSlot(ctx, "mark-bad", "other")
		in.setState(Failed, Errorf(CodeInstallFailed, "The board could not reboot: %v", errors.Join(err, markErr)))
	}
}

// cancel marks the installed slot bad, so that it never boots.
func (in *Installer) cancel(ctx context.Context) {
	if err := in.markSlot(ctx, "mark-bad", "other"); err != nil {
		in.setState(Failed, Errorf(CodeInstallFailed, "The update could not be canceled and will start at the next boot: %v", err))
		return
	}
	in.setState(Canceled, nil)
}

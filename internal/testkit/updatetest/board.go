// Package updatetest tests the appliance's system updates. It runs the real update service on a
// simulated device.
//
// RAUC, the A/B update tool, builds and verifies the update bundles. The two system partitions
// (slots), the boot loader and reboots are simulated, so no test changes the machine that it runs
// on.
package updatetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/firmware/update"
	"shoal/internal/testkit/assert"
)

// Board is a simulated board with two system slots, A and B. It runs the helper, the system
// service that installs updates. Set its fields before Boot, and call its methods from the test's
// goroutine.
type Board struct {
	Socket string // path of the helper's socket
	Dir    string // the helper's persistent directory
	// TrialTimeout and TrialSettle are passed to update.Options. A trial boot is committed once the
	// node has been healthy for TrialSettle, and is rolled back after TrialTimeout. TrialTimeout
	// defaults to an hour.
	TrialTimeout, TrialSettle time.Duration
	// Intercept, if set, runs before each command, such as "rauc status mark-good" or "rauc
	// install". It can block the command or make it fail.
	Intercept func(ctx context.Context, command string) error
	// NoBootStateCopy makes the boot loader keep no copy of its state, as on SD cards of
	// release 9f09750f.
	NoBootStateCopy bool
	// Interfaces is passed to update.Options. If it is nil, the helper neither records nor checks
	// the network, like that of release 0.3.0.
	Interfaces func() ([]provision.Interface, error)
	// HasNeighbor simulates another device that exchanges packets with the board.
	HasNeighbor bool
	// Reboots receives a value when the helper requests a reboot. The test then calls Boot.
	Reboots chan struct{}

	tb         testing.TB
	name, root string
	keyring    string
	stop       func()

	// State of the simulated RAUC service, which survives a restart of the helper but not a power
	// cut.
	power      context.Context
	cutPower   context.CancelFunc
	service    sync.WaitGroup
	installing atomic.Bool

	mu       sync.Mutex
	versions map[string]string // by slot
	booted   string
}

// NewBoard returns a board that is switched off. It has the given version in slot A, and trusts the
// bundles that s signs.
func (s *Signer) NewBoard(name, version string) *Board {
	s.tb.Helper()
	root, err := os.MkdirTemp("", "board") // TempDir can be too long for a socket
	assert.NoError(s.tb, err)
	b := &Board{
		Socket: filepath.Join(root, "helper.sock"), Dir: filepath.Join(root, "data"), TrialTimeout: time.Hour,
		Reboots: make(chan struct{}, 1), tb: s.tb, name: name, root: root, keyring: s.cert, stop: func() {},
		versions: map[string]string{}, cutPower: func() {},
	}
	write(s.tb, filepath.Join(root, disk), nil)
	b.writeState(stateOffset, bootState{"BOOT_ORDER": "A", "BOOT_A_LEFT": attemptsGood, "BOOT_B_LEFT": attemptsBad})
	b.writeSlot("A", version)
	s.tb.Cleanup(func() {
		b.powerOff()
		_ = os.RemoveAll(root)
	})
	return b
}

// Client returns a client of the board's helper.
func (b *Board) Client() update.Client { return update.Client{Helper: helper.NewClient(b.Socket)} }

// Boot cuts the power if the board is on, boots it and starts the helper.
func (b *Board) Boot() {
	b.tb.Helper()
	b.BootWithoutHelper()
	b.StartHelper()
}

// BootWithoutHelper is like Boot, but simulates a system that fails before the helper starts.
func (b *Board) BootWithoutHelper() {
	b.tb.Helper()
	b.powerOff()
	b.power, b.cutPower = context.WithCancel(context.Background())
	cmdline := b.chooseSlot()
	assert.NoError(b.tb, os.RemoveAll(filepath.Join(b.root, "run")))
	assert.NoError(b.tb, os.Mkdir(filepath.Join(b.root, "run"), 0o700))
	write(b.tb, filepath.Join(b.root, "proc/cmdline"), []byte(cmdline+"\n"))
	write(b.tb, filepath.Join(b.root, "proc/sys/kernel/random/boot_id"), []byte(rand.Text()+"\n"))
	write(b.tb, filepath.Join(b.root, "etc/os-release"),
		fmt.Appendf(nil, "ID=debian\nIMAGE_ID=shoal-%s\nIMAGE_VERSION=%q\n", b.name, b.versions[b.booted]))
}

// StartHelper starts or restarts the helper without a reboot, and waits until it responds or has
// requested a reboot into the other slot.
func (b *Board) StartHelper() {
	b.tb.Helper()
	b.StopHelper()
	installer, err := update.New(update.Options{
		Dir: b.Dir, Root: b.root, Run: b.run, Follow: b.install, TrialTimeout: b.TrialTimeout, TrialSettle: b.TrialSettle,
		Log: slog.New(slog.NewTextHandler(b.tb.Output(), nil)), Interfaces: b.Interfaces,
	})
	if errors.Is(err, update.ErrWrongSlot) {
		return // the helper has requested a reboot into the other slot
	}
	assert.NoError(b.tb, err)
	mux := http.NewServeMux()
	installer.Register(mux)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, run := range []func(context.Context) error{
		installer.Run, func(ctx context.Context) error { return helper.Serve(ctx, b.Socket, mux) },
	} {
		wg.Go(func() {
			if err := run(ctx); err != nil {
				b.tb.Errorf("helper: %v", err)
			}
		})
	}
	b.stop = func() { cancel(); wg.Wait() }
	b.Await("the helper responds", func(update.Status) bool { return true })
}

// StopHelper stops the helper if it is running.
func (b *Board) StopHelper() { b.stop() }

// Store sends a bundle to the helper and returns its checksum.
func (b *Board) Store(bundle []byte) string {
	b.tb.Helper()
	stored, err := b.Client().Receive(b.tb.Context(), int64(len(bundle)), bytes.NewReader(bundle))
	assert.NoError(b.tb, err)
	return stored.SHA256
}

// Install installs a bundle, so that the next boot is a trial boot of the new version.
func (b *Board) Install(bundle []byte) {
	b.tb.Helper()
	assert.NoError(b.tb, b.Client().Install(b.tb.Context(), "test", b.Store(bundle)))
	b.AwaitState(update.Installed)
}

// Await returns the helper's first status for which the given function returns true.
func (b *Board) Await(what string, done func(update.Status) bool) update.Status {
	b.tb.Helper()
	var s update.Status
	var err error
	isDone := func() bool {
		s, err = b.Client().Status(b.tb.Context())
		return err == nil && done(s)
	}
	eventually := assert.Poller{Timeout: time.Minute, Interval: 5 * time.Millisecond}
	if !eventually.Wait(isDone) {
		b.tb.Fatalf("timed out waiting until %s: status %+v, last attempt %+v, error %v", what, s, s.Last, err)
	}
	return s
}

// AwaitState waits until the last attempt is in the given state.
func (b *Board) AwaitState(state update.State) update.Status {
	b.tb.Helper()
	return b.Await("the state is "+string(state), func(s update.Status) bool { return s.Last != nil && s.Last.State == state })
}

// AwaitReboot waits until the helper requests a reboot.
func (b *Board) AwaitReboot() {
	b.tb.Helper()
	select {
	case <-b.Reboots:
	case <-time.After(time.Minute):
		b.tb.Fatal("the helper did not request a reboot")
	}
}

func (b *Board) intercept(ctx context.Context, command string) error {
	if b.Intercept == nil {
		return nil
	}
	return b.Intercept(ctx, command)
}

// run is the helper's command runner. It runs "rauc info" for real and simulates the other
// commands.
func (b *Board) run(ctx context.Context, name string, args ...string) ([]byte, error) {
	if name == "rauc" && args[0] == "info" {
		return helper.Run(ctx, name, append(args, "--keyring", b.keyring)...)
	}
	command := name + " " + strings.Join(args, " ")
	if err := b.intercept(ctx, command); err != nil {
		return nil, err
	}
	switch command {
	case "rauc status mark-good":
		return nil, b.mark(b.booted, attemptsGood)
	case "rauc status mark-bad":
		return nil, b.mark(b.booted, attemptsBad)
	case "rauc status mark-bad other":
		return nil, b.mark(otherSlot[b.booted], attemptsBad)
	case "busctl get-property de.pengutronix.rauc / de.pengutronix.rauc.Installer Operation":
		if b.installing.Load() {
			return []byte(`s "installing"`), nil
		}
		return []byte(`s "idle"`), nil
	case "ip neighbor show nud reachable":
		if b.HasNeighbor {
			return []byte("10.42.0.23 dev wlan0 lladdr 02:00:00:00:01:00 REACHABLE\n"), nil
		}
	case "systemctl reboot":
		select {
		case b.Reboots <- struct{}{}:
		default:
		}
	default:
		b.tb.Errorf("unexpected command %q", command)
	}
	return nil, nil
}

// install simulates the command "rauc install", and prints lines in its format. As with the real one,
// cancelling ctx kills only the command, while the installation continues in RAUC's service.
func (b *Board) install(ctx context.Context, w io.Writer, _ string, args ...string) error {
	// args[1] is the bundle's path. The real rauc verifies it and reports its version.
	out, err := b.run(ctx, "rauc", "info", "--output-format=json", args[1])
	var info struct{ Version string }
	if err = errors.Join(err, json.Unmarshal(out, &info)); err == nil {
		done := make(chan error, 1)
		b.installing.Store(true)
		b.service.Go(func() {
			err := b.serveInstall(info.Version)
			b.installing.Store(false)
			done <- err
		})
		fmt.Fprint(w, "installing\n  0% Installing\n 46% Copying image to rootfs.1\n")
		select {
		case err = <-done:
		case <-ctx.Done():
			return errors.New("signal: killed")
		}
	}
	if err != nil {
		fmt.Fprintf(w, "100%% Installing failed.\nLastError: %v\nidle\nInstalling `%s` failed\n", err, args[1])
		return errors.New("exit status 1")
	}
	fmt.Fprintf(w, "100%% Installing done.\nidle\nInstalling `%s` succeeded\n", args[1])
	return nil
}

// serveInstall is the part of an installation that RAUC's service performs. It marks the other slot
// as bad while writing it, and then as newly installed.
func (b *Board) serveInstall(version string) error {
	slot := otherSlot[b.booted]
	if err := b.mark(slot, attemptsBad); err != nil {
		return err
	}
	if err := b.intercept(b.power, "rauc install"); err != nil {
		return err
	}
	b.writeSlot(slot, version)
	return b.mark(slot, attemptsNew)
}

func (b *Board) powerOff() {
	b.StopHelper()
	b.cutPower()
	b.service.Wait()
}

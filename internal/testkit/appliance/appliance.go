// Package appliance runs the services of shoal-helper, the root process that manages the
// appliance's hardware and network, inside a test. They work in a temporary directory and record
// system commands instead of running them.
package appliance

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/firmware/board"
	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/testkit/assert"
)

// Journal is the output of the helper's journalctl.
const Journal = "2026-05-01T10:00:00.000000+00:00 shoal kernel: Undervoltage detected!\n"

// Helper is a running shoal-helper on a simulated Raspberry Pi with Ethernet and Wi-Fi.
type Helper struct {
	Socket       string
	Root         string      // stands in for "/"
	Synchronized atomic.Bool // whether the clock is reported as synchronized
	// Stop stops the helper and waits for it. It also runs when the test ends.
	Stop func()

	tb       testing.TB
	system   *provision.System
	usb      atomic.Pointer[usbDisk]
	mu       sync.Mutex
	commands []string
}

// Start runs a helper until the test ends. It returns once the helper responds to requests.
func Start(tb testing.TB) *Helper {
	tb.Helper()
	root, err := os.MkdirTemp("", "board") // tb.TempDir can be too long for a socket path
	assert.NoError(tb, err)
	tb.Cleanup(func() { _ = os.RemoveAll(root) })
	h := &Helper{Socket: filepath.Join(root, "s"), Root: root, tb: tb}
	for name, content := range map[string]string{
		"data/system/clock":                      "",
		"etc/os-release":                         "PRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\nIMAGE_ID=shoal-pi\nIMAGE_VERSION=1.2.0",
		"proc/uptime":                            "93784.10 300000.00",
		"proc/sys/kernel/osrelease":              "6.12.48+deb13-arm64",
		"sys/block/mmcblk0/device/type":          "SD",
		"sys/block/mmcblk0/stat":                 "9000 10 500000 700 300 20 25000 900 0 1000 1600",
		"sys/class/hwmon/hwmon0/name":            "rpi_volt",
		"sys/class/hwmon/hwmon0/in0_lcrit_alarm": "0",
		"sys/class/thermal/thermal_zone0/temp":   "61250",
		"sys/firmware/devicetree/base/model":     "Raspberry Pi 4 Model B Rev 1.4\x00",
	} {
		h.Write(name, content)
	}
	h.serve()
	return h
}

func (h *Helper) serve() {
	log := slog.New(slog.NewTextHandler(h.tb.Output(), nil))
	synchronized := func() *bool { return new(h.Synchronized.Load()) }
	mux := http.NewServeMux()
	board.Service{
		Machine: board.Machine{Root: os.DirFS(h.Root), Synchronized: synchronized}, Run: h.run, Log: log,
		Clock: &board.Clock{File: filepath.Join(h.Root, "data/system/clock"), Run: h.run, Synchronized: synchronized, Log: log},
	}.Register(mux)
	h.system = &provision.System{Root: h.Root, Run: h.run, Interfaces: interfaces, Log: log}
	network := provision.NewService(h.system, provision.DefaultTiming())
	network.Register(mux)

	ctx, cancel := context.WithCancel(context.Background())
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return network.Run(ctx) })
	g.Go(func() error { return helper.Serve(ctx, h.Socket, mux) })
	h.Stop = sync.OnceFunc(func() {
		cancel()
		if err := g.Wait(); err != nil {
			h.tb.Errorf("run helper: %v", err)
		}
	})
	h.tb.Cleanup(h.Stop)
	// Wait until the helper responds.
	for ctx.Err() == nil && helper.NewClient(h.Socket).Call(ctx, board.CallReport, nil, nil) != nil {
		time.Sleep(time.Millisecond)
	}
}

func interfaces() ([]provision.Interface, error) {
	return []provision.Interface{
		{Name: "eth0", Connected: true, MAC: "02:00:00:00:00:01", Addresses: []string{"192.0.2.10/24"}},
		{Name: "wlan0", Wireless: true, MAC: "02:00:00:00:00:02"},
	}, nil
}

// run replaces the execution of system commands. It records each one, and simulates journalctl and
// the disk commands.
func (h *Helper) run(ctx context.Context, name string, args ...string) ([]byte, error) {
	h.mu.Lock()
	h.commands = append(h.commands, name+" "+strings.Join(args, " "))
	h.mu.Unlock()
	if name == "journalctl" {
		return []byte(Journal), nil
	}
	return h.runDiskCommand(ctx, name, args)
}

// Commands returns the recorded command lines that begin with prefix.
func (h *Helper) Commands(prefix string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.commands), func(c string) bool { return !strings.HasPrefix(c, prefix) })
}

// Write replaces a file under Root, such as a sensor's file in sysfs.
func (h *Helper) Write(name, content string) {
	h.tb.Helper()
	path := filepath.Join(h.Root, name)
	assert.NoError(h.tb, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.NoError(h.tb, os.WriteFile(path, []byte(content), 0o600))
}

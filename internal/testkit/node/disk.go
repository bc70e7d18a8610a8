//go:build linux

package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/testenv"
)

// Disk is an ext4 file system for a node's data, backed by a sparse file on a loop device.
type Disk struct {
	Data string // a directory on the disk, for Options.Data

	tb     testing.TB
	root   string // where it is mounted
	frozen atomic.Bool
}

// cleanupScript is a shell script that thaws and unmounts the disk when its input closes, even if
// the test process is killed. Without it, the mount would outlive the test, and processes blocked
// on a frozen disk could not be killed.
const cleanupScript = `cat; fsfreeze -u "$1"; umount "$1" || umount -l "$1"`

// NewDisk creates a disk of the given size, at least about 30 MB, until the test ends. Start nodes
// afterwards, so that they stop before it is removed. It requires root.
func NewDisk(tb testing.TB, bytes int64) *Disk {
	tb.Helper()
	testenv.Root(tb, "a disk", testenv.LoopDevices)
	image := filepath.Join(tb.TempDir(), "disk.ext4")
	d := &Disk{tb: tb, root: tb.TempDir()}
	d.Data = filepath.Join(d.root, "data")
	err := os.WriteFile(image, nil, 0o600)
	if err == nil {
		err = os.Truncate(image, bytes)
	}
	if err != nil {
		tb.Fatalf("make a disk: %v", err)
	}
	d.run("mkfs.ext4", "-q", "-F", "-m", "0", image)
	d.startCleanupScript()
	d.run("mount", "-o", "loop", image, d.root)
	if err := os.Mkdir(d.Data, 0o700); err != nil {
		tb.Fatalf("make a data folder on the disk: %v", err)
	}
	return d
}

// startCleanupScript runs cleanupScript until the test ends.
func (d *Disk) startCleanupScript() {
	d.tb.Helper()
	// "guard" is the script's $0, and the mount point is its $1.
	c := exec.Command("sh", "-c", cleanupScript, "guard", d.root)
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // keep Ctrl-C from reaching it
	in, err := c.StdinPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		d.tb.Fatalf("start the disk's cleanup script: %v", err)
	}
	d.tb.Cleanup(func() {
		_ = in.Close()
		if err := c.Wait(); err != nil {
			d.tb.Errorf("unmount the disk at %s: %v", d.root, err)
		}
	})
}

func (d *Disk) run(name string, args ...string) {
	d.tb.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.tb.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
}

// Freeze blocks all writes until Thaw, like a stalled SD card. When the test ends, the disk is
// thawed before the nodes started so far are stopped.
func (d *Disk) Freeze() {
	d.tb.Helper()
	d.tb.Cleanup(d.Thaw)
	d.frozen.Store(true)
	d.run("fsfreeze", "-f", d.root)
}

// Thaw undoes Freeze.
func (d *Disk) Thaw() {
	d.tb.Helper()
	if d.frozen.Swap(false) {
		d.run("fsfreeze", "-u", d.root)
	}
}

// filler is the file that Fill creates.
const filler = "filler"

// Fill uses up all free space on the disk.
func (d *Disk) Fill() {
	d.tb.Helper()
	f, err := os.Create(filepath.Join(d.root, filler))
	if err != nil {
		d.tb.Fatalf("fill the disk: %v", err)
	}
	defer func() { _ = f.Close() }()
	// Allocate until the disk is full, then repeat with smaller steps to use up the rest.
	for step := int64(64 << 20); step >= 4<<10; step /= 2 {
		for err = nil; err == nil; {
			at, _ := f.Seek(0, io.SeekEnd)
			err = unix.Fallocate(int(f.Fd()), 0, at, step)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			d.tb.Fatalf("fill the disk: %v", err)
		}
	}
	if free := d.free(); free > 64<<10 {
		d.tb.Fatalf("%d bytes of the disk are still free", free)
	}
}

// Unfill undoes Fill.
func (d *Disk) Unfill() {
	d.tb.Helper()
	if err := os.Remove(filepath.Join(d.root, filler)); err != nil {
		d.tb.Fatalf("make room on the disk: %v", err)
	}
}

func (d *Disk) free() int64 {
	var s unix.Statfs_t
	if err := unix.Statfs(d.root, &s); err != nil {
		d.tb.Fatalf("read the disk's free space: %v", err)
	}
	return int64(s.Bavail) * int64(s.Bsize)
}

package smalldisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/testenv"
)

// The ioctl EXT4_IOC_SHUTDOWN, and its flag for dropping everything that has not been written.
const (
	ext4Shutdown   = 0x8004587d
	ext4NoLogFlush = 2
)

const loopControl = "/dev/loop-control"

// Isolate runs a top-level test again in a child process with its own mount namespace, and reports
// whether the caller is that child. In the parent, the test must return.
func Isolate(t *testing.T) bool {
	t.Helper()
	testenv.Root(t, "a disk", testenv.LoopDevices)
	return inChild(t, unix.CLONE_NEWNS)
}

// IsolateOffline is like Isolate, but the child also has its own network, with only a loopback interface.
func IsolateOffline(t *testing.T) bool {
	t.Helper()
	testenv.Root(t, "a disk and a network", testenv.LoopDevices)
	if !inChild(t, unix.CLONE_NEWNS|unix.CLONE_NEWNET) {
		return false
	}
	if out, err := testenv.Command(t, "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Fatalf("enable the loopback interface: %v\n%s", err, out)
	}
	return true
}

// Disk is a removable disk: an ext4 file system on a loop device.
type Disk struct {
	t     testing.TB
	image string
	loop  *os.File // nil while the disk is unplugged
	dir   string   // where Plug mounted it
}

// NewDisk formats a disk of the given size, which is not plugged in yet. Call Isolate first.
func NewDisk(t testing.TB, bytes int64) *Disk {
	t.Helper()
	d := &Disk{t: t, image: filepath.Join(t.TempDir(), "disk.img")}
	d.check(errors.Join(os.WriteFile(d.image, nil, 0o600), os.Truncate(d.image, bytes)))
	mkfs := exec.Command(testenv.Program(t, "mkfs.ext4"), "-q", "-F", "-m", "0", "-b", "4096", "-E", "lazy_journal_init=1", d.image)
	if out, err := mkfs.CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v\n%s", err, out)
	}
	t.Cleanup(d.Unplug)
	return d
}

func (d *Disk) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("loop disk: %v", err)
	}
}

// Connect plugs the disk in without mounting it, and returns the path of its device.
func (d *Disk) Connect() string {
	d.t.Helper()
	d.Unplug()
	control, err := os.Open(loopControl)
	d.check(err)
	defer control.Close()
	image, err := os.OpenFile(d.image, os.O_RDWR, 0)
	d.check(err)
	defer image.Close()
	for {
		number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		d.check(err)
		loop, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", number), os.O_RDWR, 0)
		d.check(err)
		// The kernel releases the device after its last use, even if the test is killed.
		config := &unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
		err = unix.IoctlLoopConfigure(int(loop.Fd()), config)
		if err == nil {
			d.loop = loop
			return loop.Name()
		}
		_ = loop.Close()
		if !errors.Is(err, unix.EBUSY) { // EBUSY: another process was faster
			d.check(err)
		}
	}
}

// Plug mounts the disk at dir, which it creates if necessary. It unplugs the disk first.
func (d *Disk) Plug(dir string) {
	d.t.Helper()
	device := d.Connect()
	d.check(os.MkdirAll(dir, 0o750))
	d.check(unix.Mount(device, dir, "ext4", unix.MS_NOATIME, "noinit_itable"))
	d.dir = dir
	d.t.Cleanup(d.Unplug) // before a temporary directory that contains dir is removed
}

// FailSilently makes the device reject reads and writes. The file system notices only when it next
// uses the device, and answers from its cache until then.
func (d *Disk) FailSilently() {
	d.t.Helper()
	// Shrink the device to one sector, so that nearly every access is beyond its end.
	d.check(unix.IoctlLoopSetStatus64(int(d.loop.Fd()), &unix.LoopInfo64{Sizelimit: 512, Flags: unix.LO_FLAGS_AUTOCLEAR}))
}

// Fail does what the kernel does when a USB disk drops out: the file system stays mounted, but
// returns I/O errors, also for open files. Data that was not synced is lost.
func (d *Disk) Fail() {
	d.t.Helper()
	if d.dir != "" {
		root, err := os.Open(d.dir)
		d.check(err)
		defer root.Close()
		d.check(unix.IoctlSetPointerInt(int(root.Fd()), ext4Shutdown, ext4NoLogFlush))
	}
	d.FailSilently()
}

// SetReadOnly remounts the disk read-only. No file may be open for writing.
func (d *Disk) SetReadOnly() {
	d.t.Helper()
	d.check(unix.Mount("", d.dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
}

// Abort does what ext4 does after a write error: the disk stays readable, but refuses writes, also to
// open files, until Remount.
func (d *Disk) Abort() {
	d.t.Helper()
	root, err := os.Open(d.dir)
	d.check(err)
	defer root.Close()
	d.check(unix.Syncfs(int(root.Fd())))
	d.check(unix.Mount("", d.dir, "", unix.MS_REMOUNT|unix.MS_NOATIME, "errors=remount-ro,abort"))
}

// Remount repairs the disk after Abort. The mount point is empty for a moment. No file may be open.
func (d *Disk) Remount() {
	d.t.Helper()
	d.check(unix.Unmount(d.dir, 0))
	d.check(unix.Mount(d.loop.Name(), d.dir, "ext4", unix.MS_NOATIME, "noinit_itable"))
}

// Freeze makes every write to the disk hang until thaw is called or the test ends. Reads still work.
// A process cannot exit while one of its writes hangs, so another process thaws the disk, after five
// minutes at the latest.
func (d *Disk) Freeze() (thaw func()) {
	d.t.Helper()
	fsfreeze := testenv.Program(d.t, "fsfreeze")
	if d.dir == "" {
		d.t.Fatal("loop disk: not plugged in")
	}
	// The script waits in cat until its input is closed or the time is up, and then thaws the disk.
	thawer := exec.Command("sh", "-c", `timeout 300 cat; "$0" --unfreeze "$1"`, fsfreeze, d.dir)
	hold, err := thawer.StdinPipe()
	d.check(err)
	d.check(thawer.Start())
	thaw = sync.OnceFunc(func() {
		d.check(hold.Close())
		d.check(thawer.Wait())
	})
	d.t.Cleanup(thaw)
	d.check(exec.Command(fsfreeze, "--freeze", d.dir).Run())
	return thaw
}

// Unplug is like Fail, and also leaves the mount point empty. It does nothing if the disk is not
// plugged in.
func (d *Disk) Unplug() {
	d.t.Helper()
	if d.loop == nil {
		return
	}
	d.Fail()
	if d.dir != "" {
		d.check(unix.Unmount(d.dir, unix.MNT_DETACH))
	}
	d.check(d.loop.Close())
	d.loop, d.dir = nil, ""
}

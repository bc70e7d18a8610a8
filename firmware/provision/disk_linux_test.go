package provision

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/firmware/helper"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
	"shoal/internal/testkit/testenv"
)

// startConfined starts a process with the kind of mount namespace that systemd gives the node, and
// returns the path through which its view of dir can be reached.
func startConfined(t *testing.T, dir string) string {
	service := exec.CommandContext(t.Context(), testenv.Program(t, "unshare"), "--mount", "--propagation", "slave",
		"sh", "-c", `mount --rbind "$0" "$0" && echo && exec sleep 600`, dir)
	ready, err := service.StdoutPipe()
	if err == nil {
		err = service.Start()
	}
	if err == nil {
		t.Cleanup(func() { _ = service.Wait() })
		_, err = io.ReadFull(ready, make([]byte, 1))
	}
	assert.NoError(t, err)
	return fmt.Sprintf("/proc/%d/root%s", service.Process.Pid, dir)
}

func TestRunningNodeSeesRepluggedDisk(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	b, disk := newBoard(t), smalldisk.NewDisk(t, 32<<20)
	assert.NoError(b.t, unix.Mount(b.Root, b.Root, "", unix.MS_BIND, ""))
	t.Cleanup(func() { assert.NoError(b.t, detachMount(b.Root)) })
	assert.NoError(b.t, unix.Mount("", b.Root, "", unix.MS_SHARED, ""))
	assert.NoError(b.t, unix.Mount(b.path(nodeDataDir), b.path(filepath.Dir(recordingsDir)), "", unix.MS_BIND, "")) // as in fstab
	b.bind, b.Run = nil, func(ctx context.Context, name string, args ...string) ([]byte, error) {
		if name == "lsblk" || name == "chown" { // there is no USB bus, and no user "shoal"
			return b.run(ctx, name, args...)
		}
		return helper.Run(ctx, testenv.Program(t, name), args...)
	}
	unplug := func() {
		disk.Unplug()
		assert.NoError(b.t, os.RemoveAll(b.path("/sys/dev/block")))
	}
	plug := func() {
		device := disk.Connect()
		number, err := os.ReadFile("/sys/block/" + filepath.Base(device) + "/dev")
		assert.NoError(b.t, err)
		b.write("/sys/dev/block/"+strings.TrimSpace(string(number)), "")
		b.connect("", func() string { return strings.Replace(prepared, "/dev/sdd", device, 1) })
	}

	plug()
	b.write(diskRequestFile, diskUse)
	assert.NoError(b.t, b.MountDisk(t.Context(), 0))
	seen := startConfined(t, b.path(filepath.Dir(recordingsDir))) + "/recordings"
	recording, err := os.Create(seen + "/first")
	assert.NoError(b.t, err)
	defer recording.Close()
	assert.NoError(b.t, recording.Sync())
	refresh := func(connect, wantDisk bool) {
		t.Helper()
		assert.NoError(b.t, b.RefreshDisk(t.Context(), connect))
		f, err := os.OpenFile(seen+"/first", os.O_WRONLY|os.O_SYNC, 0)
		if err == nil {
			defer f.Close()
			_, err = f.WriteString("media")
		}
		if wantDisk && err != nil || !wantDisk && !os.IsNotExist(err) {
			t.Fatalf("write as the node: %v, want a working disk: %t", err, wantDisk)
		}
	}
	refresh(true, true) // udev also reports the disk that was there at boot

	unplug()
	refresh(false, false)
	b.write(recordingsDir+"/"+firstRecording+"/media", "on the card")
	plug()
	refresh(true, true)
	b.wantFile(spoolDir+"/"+firstRecording+"/media", "on the card")

	unplug()
	plug()
	refresh(true, true) // the new device's unit runs first
	refresh(false, true)
}

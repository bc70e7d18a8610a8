package appliance

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"shoal/firmware/helper"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// DataDir returns the node's data directory, in which the helper mounts a USB disk.
func (h *Helper) DataDir() string { return filepath.Join(h.Root, "var/lib/shoal") }

// ConnectUSB presents a loop device of package smalldisk as the only USB disk. The programs that
// list, format, check and mount that device then really run.
func (h *Helper) ConnectUSB(device string) {
	h.tb.Helper()
	link := filepath.Join(h.Root, device)
	assert.NoError(h.tb, os.MkdirAll(filepath.Dir(link), 0o700))
	assert.NoError(h.tb, os.Symlink(device, link))
	programs := map[string]string{}
	for _, name := range []string{"lsblk", "blkid", "wipefs", "mkfs.ext4", "e2fsck", "mount", "umount"} {
		programs[name] = testenv.Program(h.tb, name)
	}
	h.usb.Store(&usbDisk{device: device, programs: programs})
}

type usbDisk struct {
	device   string
	programs map[string]string // paths by name
}

// list runs lsblk. It reads the label with blkid, because lsblk would need udev for that. It
// also changes the output to report the loop device as a USB disk.
func (d *usbDisk) list(ctx context.Context, args []string) ([]byte, error) {
	out, err := helper.Run(ctx, d.programs["lsblk"], append(args, d.device)...)
	label, _ := helper.Run(ctx, d.programs["blkid"], "-p", "-o", "value", "-s", "LABEL", d.device) // fails on a blank disk
	out = bytes.Replace(out, []byte(`"label": null`), fmt.Appendf(nil, `"label": %q`, bytes.TrimSpace(label)), 1)
	return bytes.Replace(out, []byte(`"tran": null`), []byte(`"tran": "usb"`), 1), err
}

// runDiskCommand runs a command if it concerns the USB disk, and ignores any other.
func (h *Helper) runDiskCommand(ctx context.Context, name string, args []string) ([]byte, error) {
	usb := h.usb.Load()
	switch {
	case usb == nil && name == "lsblk":
		return []byte(`{"blockdevices": []}`), nil
	case usb == nil:
		return nil, nil
	case name == "lsblk":
		return usb.list(ctx, args)
	case name == "systemctl" && slices.Contains(args, "shoal-usb-hotplug@"+filepath.Base(usb.device)+".service"):
		_ = h.system.RefreshDisk(ctx, true) // the unit ignores a failure too
		return nil, nil
	case slices.Contains(args, usb.device), name == "umount" && strings.HasPrefix(args[0], h.Root):
		return helper.Run(ctx, usb.programs[name], args...)
	}
	return nil, nil
}

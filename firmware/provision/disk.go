package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"time"

	"shoal/internal/sys/retry"
)

const (
	diskLabel     = "shoal-recordings"
	diskMount     = "/run/shoal-disk"
	recordingsDir = "/var/lib/shoal/recordings"

	diskUnusedMessage = "The USB disk is not in use, so new recordings go to the card: %v"

	diskPollInterval = time.Second
	// diskSettleDelay gives a second, slower disk time to appear before the first disk is erased.
	diskSettleDelay = 10 * time.Second
)

// blockDevice is an entry in the output of lsblk.
type blockDevice struct {
	Path       string        `json:"path"`
	Transport  string        `json:"tran"`
	Size       int64         `json:"size"`
	Label      string        `json:"label"`
	Mountpoint string        `json:"mountpoint"`
	Partitions []blockDevice `json:"children"`

	// These fields tell disks apart, for administrators and for Disk.ID.
	Model  string `json:"model"`
	Serial string `json:"serial"`
	Type   string `json:"fstype"`
	UUID   string `json:"uuid"`
}

func (d blockDevice) mounted() bool {
	return d.Mountpoint != "" || slices.ContainsFunc(d.Partitions, blockDevice.mounted)
}

// MountDisk mounts the USB disk over the node's recordings directory. It must finish before the
// node starts. It does nothing unless Boot has written diskRequestFile, which holds diskUse or
// diskFormat. For diskFormat, it first erases and formats the disk.
//
// It waits up to timeout for the disk to appear, or four times as long if the disk is to be
// formatted. If no disk appears, or anything fails, the node records to the SD card, and the log on
// the card says why.
func (s *System) MountDisk(ctx context.Context, timeout time.Duration) error {
	request, err := os.ReadFile(s.path(diskRequestFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		// Replace a request to format the disk with a request to use it, so that a restart of the
		// unit does not format the disk again.
		err = s.writeOrRemove(diskRequestFile, diskUse, 0o600)
	}
	var device string
	if err == nil && string(request) == diskFormat {
		// Wait longer than usual, because this is the only chance to format the disk. If an already
		// formatted disk appears late, RefreshDisk still mounts it, but RefreshDisk never formats.
		device, err = s.formatDisk(ctx, 4*timeout)
	} else if err == nil {
		device, err = s.findDisk(ctx, timeout)
	}
	if err == nil {
		err = s.mountRecordings(ctx, device)
	}
	if err != nil {
		s.logToCard(diskUnusedMessage, err)
	}
	return err
}

// unmountedUSBDisks lists the USB disks that have a medium and are not mounted, which excludes the
// boot disk.
func (s *System) unmountedUSBDisks(ctx context.Context) ([]blockDevice, error) {
	devices, err := s.allUSBDisks(ctx)
	return slices.DeleteFunc(devices, blockDevice.mounted), err
}

// allUSBDisks lists the USB disks that have a medium.
func (s *System) allUSBDisks(ctx context.Context) ([]blockDevice, error) {
	out, err := s.runWithTimeout(ctx, "lsblk", "--json", "--bytes", "--tree",
		"--output", "PATH,TRAN,SIZE,LABEL,MOUNTPOINT,MODEL,SERIAL,FSTYPE,UUID")
	if err != nil {
		return nil, err
	}
	var list struct {
		Devices []blockDevice `json:"blockdevices"`
	}
	if err := json.Unmarshal(out, &list); err != nil {
		return nil, fmt.Errorf("list disks: %w", err)
	}
	return slices.DeleteFunc(list.Devices, func(d blockDevice) bool { return d.Transport != "usb" || d.Size == 0 }), nil
}

// awaitDevices polls the unmounted USB disks, and passes each to choose, which returns the wanted
// devices among that disk and its partitions. It returns as soon as a poll finds a wanted device.
// If the timeout passes or ctx ends first, it returns no devices and no error.
func (s *System) awaitDevices(
	ctx context.Context,
	timeout time.Duration,
	choose func(blockDevice) []blockDevice,
) (found []blockDevice, err error) {
	for deadline := time.Now().Add(timeout); ; {
		disks, err := s.unmountedUSBDisks(ctx)
		for _, d := range disks {
			found = append(found, choose(d)...)
		}
		if err != nil {
			return found, err
		}
		if len(found) > 0 || !time.Now().Before(deadline) || retry.Sleep(ctx, diskPollInterval) != nil {
			return found, nil
		}
	}
}

// findDisk returns the path of the one USB disk or partition that has diskLabel.
func (s *System) findDisk(ctx context.Context, timeout time.Duration) (string, error) {
	found, err := s.awaitDevices(ctx, timeout, func(d blockDevice) []blockDevice {
		return slices.DeleteFunc(append(d.Partitions, d), func(d blockDevice) bool { return d.Label != diskLabel })
	})
	switch {
	case err != nil:
		return "", err
	case len(found) != 1:
		return "", fmt.Errorf(`found %d disks labeled %s; connect exactly one, or prepare a new disk with "usb_disk: format"`,
			len(found), diskLabel)
	}
	return found[0].Path, nil
}

// formatDisk erases and formats the USB disk, and returns its path. It fails unless there is
// exactly one USB disk.
func (s *System) formatDisk(ctx context.Context, timeout time.Duration) (string, error) {
	disks, err := s.awaitDevices(ctx, timeout, func(d blockDevice) []blockDevice { return []blockDevice{d} })
	// Wait and list the disks again, so that nothing is erased if a second, slower disk appears.
	if len(disks) == 1 && retry.Sleep(ctx, diskSettleDelay) == nil {
		disks, err = s.unmountedUSBDisks(ctx)
	}
	if err = errors.Join(err, ctx.Err()); err != nil {
		return "", err
	}
	if len(disks) != 1 {
		return "", fmt.Errorf(`found %d USB disks, so nothing was formatted; connect exactly one and enter "usb_disk: format" again`,
			len(disks))
	}
	return disks[0].Path, s.eraseDisk(ctx, disks[0].Path, disks[0].Size)
}

// eraseDisk replaces everything on a disk of the given size, in bytes, with an empty file system.
func (s *System) eraseDisk(ctx context.Context, device string, size int64) error {
	if _, err := s.runWithTimeout(ctx, "wipefs", "--all", device); err != nil {
		return err
	}
	// "-m 0" reserves no space for root. "-i 262144" creates one inode per 256 KiB: recordings are
	// large files, so few inodes suffice and formatting is faster.
	if _, err := s.Run(ctx, "mkfs.ext4", "-F", "-q", "-L", diskLabel, "-m", "0", "-i", "262144", device); err != nil {
		return err
	}
	s.logToCard("Formatted the USB disk (%d GB) for recordings.", size/1e9)
	return nil
}

// mountRecordings checks the device's file system, and mounts its recordings directory over the
// node's.
func (s *System) mountRecordings(ctx context.Context, device string) error {
	// withDisk unmounts diskMount when it returns, but the mount that bindRecordings has added keeps
	// the file system mounted.
	return s.withDisk(ctx, device, func() error { return s.bindRecordings(ctx) })
}

// withDisk checks the device's file system, and mounts it at diskMount while use runs.
func (s *System) withDisk(ctx context.Context, device string, use func() error) error {
	// e2fsck exits with 1 or 2 after it has repaired the file system.
	if _, err := s.Run(ctx, "e2fsck", "-p", device); err != nil {
		exit, ok := errors.AsType[*exec.ExitError](err)
		wasRepaired := ok && (exit.ExitCode() == 1 || exit.ExitCode() == 2)
		if !wasRepaired {
			return err
		}
	}
	if err := os.MkdirAll(s.path(diskMount), 0o700); err != nil {
		return err
	}
	const options = "noatime,nodev,nosuid,noexec,errors=remount-ro"
	if _, err := s.runWithTimeout(ctx, "mount", "-t", "ext4", "-o", options, device, s.path(diskMount)); err != nil {
		return err
	}
	defer func() {
		if _, err := s.runWithTimeout(context.WithoutCancel(ctx), "umount", s.path(diskMount)); err != nil {
			s.Log.Warn("failed to unmount the USB disk's root", "error", err)
		}
	}()
	return use()
}

// bindRecordings mounts the USB disk's recordings directory over the node's recordings directory on
// the SD card. That would hide the recordings on the card, so they are moved to spoolDir, another
// directory there. This function creates the three directories and gives them to the user "shoal".
// coverCard then does the moving and the mounting.
func (s *System) bindRecordings(ctx context.Context) error {
	onCard, onDisk := s.path(recordingsDir), s.path(diskMount, "recordings")
	for _, dir := range []string{onCard, s.path(spoolDir), onDisk} {
		if err := os.Mkdir(dir, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		// The unprivileged node owns the parent of onCard, and could have replaced the directory
		// with a symbolic link.
		info, err := os.Lstat(dir)
		if err != nil {
			return errors.Join(fmt.Errorf("%s is not a directory", dir), err)
		}
		if !info.IsDir() {
			return fmt.Errorf("%s is not a directory", dir)
		}
	}
	if _, err := s.runWithTimeout(ctx, "chown", "-h", "shoal:shoal", onCard, s.path(spoolDir)); err != nil {
		return err
	}
	// The disk may come from a board on which the user "shoal" has a different ID.
	if _, err := s.Run(ctx, "chown", "-R", "-h", "shoal:shoal", onDisk); err != nil {
		return err
	}
	return s.coverCard(onDisk)
}

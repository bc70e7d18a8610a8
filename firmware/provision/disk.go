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
	"strings"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

const (
	diskLabel     = "shoal-recordings"
	diskMount     = "/run/shoal-disk"
	recordingsDir = "/var/lib/shoal/recordings"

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
}

func (d blockDevice) mounted() bool {
	return d.Mountpoint != "" || slices.ContainsFunc(d.Partitions, blockDevice.mounted)
}

// MountDisk mounts the USB disk over the node's recordings directory, if Boot requested it. It
// first moves the existing recordings from the card to the disk. It must finish before the node
// starts. If no disk appears within the given time, or anything fails, the node records to the card
// and the card's log says why.
func (s *System) MountDisk(ctx context.Context, timeout time.Duration) error {
	request, err := os.ReadFile(s.path(diskRequestFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		// Remove the file, so that a restart of the unit does not repeat the request.
		err = os.Remove(s.path(diskRequestFile))
	}
	var device string
	if err == nil && string(request) == diskFormat {
		device, err = s.formatDisk(ctx, timeout)
	} else if err == nil {
		device, err = s.findDisk(ctx, timeout)
	}
	if err == nil {
		err = s.mountDisk(ctx, device)
	}
	if err != nil {
		s.logToCard("The USB disk is not in use, so new recordings go to the card: %v", err)
	}
	return err
}

// usbDisks lists the USB disks that have a medium and are not mounted, which excludes the boot
// disk.
func (s *System) usbDisks(ctx context.Context) ([]blockDevice, error) {
	out, err := s.runWithTimeout(ctx, "lsblk", "--json", "--bytes", "--tree", "--output", "PATH,TRAN,SIZE,LABEL,MOUNTPOINT")
	if err != nil {
		return nil, err
	}
	var list struct {
		Devices []blockDevice `json:"blockdevices"`
	}
	if err := json.Unmarshal(out, &list); err != nil {
		return nil, fmt.Errorf("list disks: %w", err)
	}
	return slices.DeleteFunc(list.Devices, func(d blockDevice) bool { return d.Transport != "usb" || d.Size == 0 || d.mounted() }), nil
}

// awaitDevices polls the USB disks until the choose function selects a device or the given time has
// passed.
func (s *System) awaitDevices(ctx context.Context, timeout time.Duration, choose func(blockDevice) []blockDevice) (found []blockDevice, err error) {
	for deadline := time.Now().Add(timeout); ; {
		disks, err := s.usbDisks(ctx)
		for _, d := range disks {
			found = append(found, choose(d)...)
		}
		if err != nil || len(found) > 0 || !time.Now().Before(deadline) || retry.Sleep(ctx, diskPollInterval) != nil {
			return found, err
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
		return "", fmt.Errorf(`found %d disks labeled %s; connect exactly one, or prepare a new disk with "usb_disk: format"`, len(found), diskLabel)
	}
	return found[0].Path, nil
}

// formatDisk erases and formats the USB disk, and returns its path. It fails unless there is
// exactly one USB disk.
func (s *System) formatDisk(ctx context.Context, timeout time.Duration) (string, error) {
	disks, err := s.awaitDevices(ctx, timeout, func(d blockDevice) []blockDevice { return []blockDevice{d} })
	if len(disks) == 1 && retry.Sleep(ctx, diskSettleDelay) == nil {
		disks, err = s.usbDisks(ctx)
	}
	if err = errors.Join(err, ctx.Err()); err != nil {
		return "", err
	}
	if len(disks) != 1 {
		return "", fmt.Errorf(`found %d USB disks, so nothing was formatted; connect exactly one and enter "usb_disk: format" again`, len(disks))
	}
	device := disks[0].Path
	if _, err := s.runWithTimeout(ctx, "wipefs", "--all", device); err != nil {
		return "", err
	}
	// Recordings are large files, so few inodes suffice and formatting is faster.
	if _, err := s.Run(ctx, "mkfs.ext4", "-F", "-q", "-L", diskLabel, "-m", "0", "-i", "262144", device); err != nil {
		return "", err
	}
	s.logToCard("Formatted the USB disk (%d GB) for recordings.", disks[0].Size/1e9)
	return device, nil
}

// mountDisk checks the device's file system, moves the card's recordings to it, and mounts the
// device's recordings directory over the node's recordings directory.
func (s *System) mountDisk(ctx context.Context, device string) (err error) {
	// e2fsck exits with 1 or 2 after it has repaired the file system.
	if _, err := s.Run(ctx, "e2fsck", "-p", device); err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 && exit.ExitCode() != 2 {
			return err
		}
	}
	if err := os.MkdirAll(s.path(diskMount), 0o700); err != nil {
		return err
	}
	if _, err := s.runWithTimeout(ctx, "mount", "-t", "ext4", "-o", "noatime,nodev,nosuid,noexec", device, s.path(diskMount)); err != nil {
		return err
	}
	// The temporary mount can be removed at the end, because the bind mount keeps the file system
	// mounted.
	defer func() {
		if _, err := s.runWithTimeout(ctx, "umount", s.path(diskMount)); err != nil {
			s.Log.Warn("failed to unmount the USB disk's root", "error", err)
		}
	}()
	onCard, onDisk := s.path(recordingsDir), s.path(diskMount, "recordings")
	for _, dir := range []string{onCard, onDisk} {
		if err := os.Mkdir(dir, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		// The unprivileged node owns the parent of onCard, and could have replaced the directory
		// with a symbolic link.
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			return errors.Join(fmt.Errorf("%s is not a directory", dir), err)
		}
	}
	if _, err := s.runWithTimeout(ctx, "chown", "shoal:shoal", onCard); err != nil {
		return err
	}
	// The disk may come from a board on which the user "shoal" has a different ID.
	if _, err := s.Run(ctx, "chown", "-R", "-h", "shoal:shoal", onDisk); err != nil {
		return err
	}
	if err := s.moveRecordings(ctx, onCard, onDisk); err != nil {
		return fmt.Errorf("move the card's recordings to the disk (if it is full, delete some replays): %w", err)
	}
	_, err = s.runWithTimeout(ctx, "mount", "--bind", onDisk, onCard)
	return err
}

// moveRecordings moves all recordings from the card to the disk, because the mount would hide them.
// Nothing is deleted until everything is safely on the disk, so it can be interrupted at any point.
func (s *System) moveRecordings(ctx context.Context, from, to string) error {
	files, err := os.ReadDir(from)
	if err != nil || len(files) == 0 {
		return err
	}
	s.Log.Info("moving recordings to the USB disk", "recordings", len(files))
	for _, f := range files {
		// Hidden directories hold deleted recordings and partial replicas.
		if !strings.HasPrefix(f.Name(), ".") {
			if err := s.copyRecording(ctx, from+"/"+f.Name(), to+"/"+f.Name()); err != nil {
				return err
			}
		}
	}
	for _, f := range files {
		// Rename the recording first, so that a half-deleted recording is not mistaken for a
		// complete one.
		path := from + "/" + f.Name()
		if trash := from + "/.trash-" + f.Name(); !strings.HasPrefix(f.Name(), ".") && os.Rename(path, trash) == nil {
			path = trash
		}
		if err := os.RemoveAll(path); err != nil {
			s.Log.Warn("failed to remove a moved recording from the card", "error", err)
		}
	}
	s.logToCard("Moved the recordings from the card to the USB disk.")
	return nil
}

// copyRecording copies a recording through a staging directory, so that the destination appears
// only when it is complete. It never overwrites a different recording of the same name.
func (s *System) copyRecording(ctx context.Context, src, dst string) error {
	if _, err := os.Lstat(dst); err == nil {
		if _, err := s.Run(ctx, "diff", "-rq", "--no-dereference", src, dst); err == nil {
			return nil // copied before an interruption
		}
		// The broadcast continued on the card while the disk was absent. Keep both versions.
		dir, err := os.MkdirTemp(s.path(diskMount), "from-card-")
		if err != nil {
			return err
		}
		dst = dir + dst[strings.LastIndexByte(dst, '/'):]
		s.logToCard("A recording differs between the card and the USB disk. The card's version is in %s on the disk.", strings.TrimPrefix(dst, s.path(diskMount)))
	}
	staging := s.path(diskMount, ".incoming")
	defer os.RemoveAll(staging)
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	if _, err := s.Run(ctx, "cp", "-a", src, staging); err != nil {
		return err
	}
	if _, err := s.Run(ctx, "sync", "--file-system", staging); err != nil {
		return err
	}
	if err := os.Rename(staging, dst); err != nil {
		return err
	}
	return atomicfile.Sync(dst[:strings.LastIndexByte(dst, '/')])
}

package provision

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"shoal/internal/sys/diskio"
	"shoal/internal/sys/retry"
)

const (
	testBlockBytes = 64 << 10
	// labelTimeout is how long udev may take to notice a new file system.
	labelTimeout = 30 * time.Second
)

// testAndFormat tests a disk, formats it, and returns once listDisks shows it as Prepared. It
// refuses a disk with Shoal's label (diskLabel), which may hold recordings. A disk that fails the
// test gets no file system, so no recordings are moved to it.
func (s *System) testAndFormat(ctx context.Context, disk Disk) error {
	// Check the label again with blkid, which reads the disk itself. The list of disks comes from
	// lsblk, which reports only what udev has seen so far. The error is ignored, because blkid
	// fails for a blank disk.
	label, _ := s.runWithTimeout(ctx, "blkid", "-p", "-o", "value", "-s", "LABEL", disk.Device)
	if string(bytes.TrimSpace(label)) == diskLabel {
		return errors.New("the disk may hold recordings, so it was not erased")
	}
	if err := testDevice(s.path(disk.Device), disk.Bytes); err != nil {
		return fmt.Errorf("test the disk: %w", err)
	}
	if err := s.eraseDisk(ctx, disk.Device, disk.Bytes); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, labelTimeout)
	defer cancel()
	for range retry.Poll(ctx, diskPollInterval) {
		disks, _ := s.listDisks(ctx)
		if slices.ContainsFunc(disks, func(d Disk) bool { return d.Prepared }) {
			return nil
		}
	}
	return errors.New("the disk disappeared after it was formatted")
}

// testDevice overwrites some blocks of a device, and reads them back. They are at the end and at
// powers of two, where a stick that overstates its size tends to drop writes or wrap around.
func testDevice(path string, size int64) error {
	// With O_EXCL, Linux refuses a device that is mounted.
	device, err := os.OpenFile(path, os.O_RDWR|os.O_EXCL, 0)
	if err != nil {
		return err
	}
	defer device.Close()
	// Test the last block, and the blocks at 1 MiB, 2 MiB, 4 MiB and so on that do not overlap it.
	offsets := []int64{size - testBlockBytes}
	for offset := int64(1 << 20); offset <= size-2*testBlockBytes; offset *= 2 {
		offsets = append(offsets, offset)
	}
	written := map[int64][]byte{}
	for _, offset := range offsets {
		block := make([]byte, testBlockBytes)
		rand.Read(block)
		if _, err := device.WriteAt(block, offset); err != nil {
			return err
		}
		written[offset] = block
	}
	if err := device.Sync(); err != nil {
		return err
	}
	// Drop the cached pages, so that the blocks are read from the device.
	diskio.Evict(device)
	block := make([]byte, testBlockBytes)
	for offset, want := range written {
		if _, err := device.ReadAt(block, offset); err != nil {
			return err
		}
		if !bytes.Equal(block, want) {
			return errors.New("it does not return what was written to it")
		}
	}
	return nil
}

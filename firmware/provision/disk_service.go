package provision

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"shoal/firmware/helper"
)

// Calls for setting up a USB disk while the node runs.
const (
	CallDiskList  = "disk/list"  // returns a DiskStatus
	CallDiskSetUp = "disk/setup" // takes a DiskRequest, and returns once the work has begun
)

// Disk is a connected USB disk.
type Disk struct {
	ID       string   `json:"id" doc:"Changes if the disk is replaced or formatted."`
	Model    string   `json:"model"`
	Bytes    int64    `json:"bytes"`
	Volumes  []string `json:"volumes" doc:"The label, or else the type, of each file system on it."`
	Prepared bool     `json:"prepared" doc:"Shoal has formatted it, so it may hold recordings."`
	InUse    bool     `json:"inUse"`
	Device   string   `json:"device" doc:"The path of the disk, or of its prepared partition."`
}

// DiskStatus lists the USB disks, and reports on the latest DiskRequest.
type DiskStatus struct {
	Disks []Disk `json:"disks"`
	Busy  bool   `json:"busy" doc:"A disk is being set up."`
	Error string `json:"error" doc:"Why the latest setup failed."`
}

// DiskRequest asks to store recordings on a disk.
type DiskRequest struct {
	ID    string `json:"id" rule:"required,max=64"`
	Erase bool   `json:"erase" doc:"Erase everything on the disk. Required for a disk that is not prepared, and refused for one that is."`
}

// diskJob is the setup of a disk, which can take minutes.
type diskJob struct {
	requests chan DiskRequest // has a buffer of one, which suffices because busy rejects a second request

	mu      sync.Mutex
	busy    bool
	failure string
}

// listDisks returns the USB disks, except those that the system has mounted for itself.
func (s *System) listDisks(ctx context.Context) ([]Disk, error) {
	devices, err := s.allUSBDisks(ctx)
	disks := []Disk{}
	for _, d := range devices {
		// The ID is a hash of everything that lsblk reports about the disk. A request with an old ID
		// therefore cannot erase a disk that has since been replaced or formatted.
		sum := sha256.Sum256(fmt.Append(nil, d))
		disk := Disk{
			ID:      fmt.Sprintf("%x", sum[:16]),
			Model:   strings.TrimSpace(d.Model),
			Bytes:   d.Size,
			Volumes: []string{},
			Device:  d.Path,
		}
		for _, volume := range append(d.Partitions, d) {
			if volume.Label == diskLabel {
				disk.Prepared = true
				disk.InUse = disk.InUse || volume.mounted()
				disk.Device = volume.Path
			}
			if name := cmp.Or(volume.Label, volume.Type); name != "" {
				disk.Volumes = append(disk.Volumes, name)
			}
		}
		if disk.InUse || !d.mounted() {
			disks = append(disks, disk)
		}
	}
	return disks, err
}

// chooseDisk returns the requested disk, unless using it could erase or hide recordings.
func (s *System) chooseDisk(ctx context.Context, r DiskRequest) (Disk, error) {
	disks, err := s.listDisks(ctx)
	if err != nil {
		return Disk{}, err
	}
	i := slices.IndexFunc(disks, func(d Disk) bool { return d.ID == r.ID })
	var refusal string
	switch {
	case i < 0:
		refusal = "The disk was unplugged or has changed."
	case disks[i].InUse:
		refusal = "The disk is already in use."
	case slices.ContainsFunc(disks, func(d Disk) bool { return d.Prepared && d.ID != r.ID }):
		refusal = "Another recordings disk is connected."
	case disks[i].Prepared && r.Erase:
		refusal = "The disk may hold recordings, so it cannot be erased here."
	case !disks[i].Prepared && !r.Erase:
		refusal = "The disk must be erased first."
	default:
		return disks[i], nil
	}
	return Disk{}, &helper.Error{Code: CodeInvalid, Message: refusal}
}

func (s *Service) diskStatus(ctx context.Context, _ struct{}) (status DiskStatus, err error) {
	s.disk.mu.Lock()
	status.Busy, status.Error = s.disk.busy, s.disk.failure
	s.disk.mu.Unlock()
	status.Disks, err = s.sys.listDisks(ctx)
	return status, err
}

// requestDisk answers CallDiskSetUp. It checks the request and queues it for runDiskJobs.
func (s *Service) requestDisk(ctx context.Context, r DiskRequest) (none struct{}, err error) {
	if _, err := s.sys.chooseDisk(ctx, r); err != nil {
		return none, err
	}
	s.disk.mu.Lock()
	wasBusy := s.disk.busy
	s.disk.busy, s.disk.failure = true, ""
	s.disk.mu.Unlock()
	if wasBusy {
		return none, &helper.Error{Code: CodeInvalid, Message: "A disk is already being set up."}
	}
	s.disk.requests <- r
	return none, nil
}

// runDiskJobs sets up the requested disks until ctx ends.
func (s *Service) runDiskJobs(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-s.disk.requests:
			var failure string
			if err := s.setUpDisk(ctx, r); err != nil {
				s.sys.Log.Error("failed to set up the USB disk", "error", err)
				failure = err.Error()
			}
			s.disk.mu.Lock()
			s.disk.busy, s.disk.failure = false, failure
			s.disk.mu.Unlock()
		}
	}
}

// setUpDisk formats a disk if requested, and has it mounted now and at each boot. The sandbox of
// shoal-helper forbids mounting, so it starts the systemd unit that normally mounts a disk when one
// is plugged in.
func (s *Service) setUpDisk(ctx context.Context, r DiskRequest) error {
	disk, err := s.sys.chooseDisk(ctx, r)
	if err != nil {
		return err
	}
	if r.Erase {
		if err := s.sys.testAndFormat(ctx, disk); err != nil {
			return err
		}
	}
	wasExpected, err := s.expectDisk(ctx, true)
	if err == nil {
		err = s.sys.startDiskUnit(ctx, disk.Device)
	}
	// If the setup has failed and left no disk mounted, restore the earlier setting, so that later
	// boots do not wait for this disk.
	mayStillMount := ctx.Err() != nil // the wait was canceled, but the unit keeps running
	if err != nil && !wasExpected && !mayStillMount && !s.sys.diskMounted() {
		_, undoErr := s.expectDisk(ctx, false)
		return errors.Join(err, undoErr)
	}
	return err
}

// expectDisk stores whether the board uses a USB disk, and returns the previous value. It also
// writes or removes diskRequestFile, without which RefreshDisk mounts nothing.
func (s *Service) expectDisk(ctx context.Context, expected bool) (previous bool, err error) {
	// Only the goroutine of Service.Run may use s.state.
	return callInRun(ctx, s, func() (bool, error) {
		previous := s.state.USBDisk
		next := s.state
		next.USBDisk = expected
		// DiskMarked is the value of USBDisk that the node has been told; at boot, markDisk passes on
		// a difference. There is nothing to pass on here, because the running node notices the disk.
		next.DiskMarked = expected
		if err := s.sys.saveState(next); err != nil {
			return previous, err
		}
		s.state = next
		var request string // empty removes the file
		if expected {
			request = diskUse
		}
		return previous, s.sys.writeOrRemove(diskRequestFile, request, 0o600)
	})
}

// startDiskUnit makes systemd call RefreshDisk, and waits for the result.
func (s *System) startDiskUnit(ctx context.Context, device string) error {
	unit := "shoal-usb-hotplug@" + filepath.Base(device) + ".service"
	// udev may have started the unit already, and "start" then only waits for that attempt. The
	// unit stays active even if the attempt has failed, so a second one needs "restart".
	for _, verb := range []string{"start", "restart"} {
		if _, err := s.Run(ctx, "systemctl", verb, unit); err != nil {
			return err
		}
		if s.diskMounted() {
			return nil
		}
	}
	return errors.New("the disk's file system could not be checked or mounted; the board's log has the cause")
}

// diskMounted reports whether the recordings directory is on another device than the card.
func (s *System) diskMounted() bool {
	var card, disk unix.Stat_t
	cardErr := unix.Stat(s.path(filepath.Dir(recordingsDir)), &card)
	diskErr := unix.Lstat(s.path(recordingsDir), &disk)
	return cardErr == nil && diskErr == nil && card.Dev != disk.Dev
}

package provision

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"shoal/internal/testkit/assert"
)

func TestDiskRequests(t *testing.T) {
	inUse := strings.Replace(prepared, `"mountpoint":null`, `"mountpoint":"`+recordingsDir+`"`, 1)
	for name, tc := range map[string]struct {
		disks   string // the first one is requested
		later   string
		erase   bool
		refusal string
	}{
		"erase":                  {disks: photos, erase: true},
		"use":                    {disks: prepared + "," + photos},
		"no consent":             {disks: photos, refusal: "must be erased"},
		"erase recordings":       {disks: prepared, erase: true, refusal: "may hold recordings"},
		"erase the disk in use":  {disks: inUse, erase: true, refusal: "already in use"},
		"hide the disk in use":   {disks: photos + "," + inUse, erase: true, refusal: "Another recordings disk"},
		"swapped after the list": {disks: photos, later: strings.Replace(photos, "PHOTOS", "TAXES", 1), erase: true, refusal: "has changed"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBoard(t)
			b.connect("", func() string { return tc.disks })
			disks, err := b.listDisks(t.Context())
			assert.NoError(b.t, err)
			if len(disks) != strings.Count(tc.disks, `"usb"`) {
				t.Fatalf("listed %+v, want neither the boot disk nor an internal one", disks)
			}
			if tc.later != "" {
				tc.disks = tc.later
			}
			_, err = b.chooseDisk(t.Context(), DiskRequest{ID: disks[0].ID, Erase: tc.erase})
			if (err == nil) != (tc.refusal == "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
				t.Errorf("got %v, want the refusal %q", err, tc.refusal)
			}
		})
	}
}

func TestFailedDiskSetupChangesNothing(t *testing.T) {
	for disk, want := range map[string]string{photos: "test the disk", prepared: "could not be checked or mounted"} {
		synctest.Test(t, func(t *testing.T) {
			b := newBoard(t)
			b.connect("", func() string { return disk })
			assert.NoError(b.t, os.MkdirAll(b.path("/dev/sdc"), 0o700)) // cannot be written
			s := NewService(b.System, DefaultTiming())
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			running.Go(func() { _ = s.Run(ctx) })

			disks, err := b.listDisks(ctx)
			assert.NoError(b.t, err)
			_, err = s.requestDisk(ctx, DiskRequest{ID: disks[0].ID, Erase: !disks[0].Prepared})
			assert.NoError(b.t, err)
			synctest.Wait()
			status, err := s.diskStatus(ctx, struct{}{})
			assert.NoError(b.t, err)
			if status.Busy || !strings.Contains(status.Error, want) {
				t.Errorf("got %+v, want the error %q", status, want)
			}
			b.wantMissing(diskRequestFile)
			if strings.Contains(b.takeCommands(), "mkfs") || b.boot().USBDisk {
				t.Error("the disk was formatted, or is expected at the next boot")
			}
		})
	}
}

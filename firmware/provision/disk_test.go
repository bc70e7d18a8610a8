package provision

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

// Entries in the output of lsblk.
const (
	bootDisk    = `{"path":"/dev/sda","tran":"usb","size":8000000000,"label":null,"mountpoint":null,"children":[{"path":"/dev/sda4","tran":null,"size":7000000000,"label":null,"mountpoint":"/data"}]}`
	internal    = `{"path":"/dev/nvme0n1","tran":"nvme","size":500000000000,"label":null,"mountpoint":null}`
	emptyReader = `{"path":"/dev/sdb","tran":"usb","size":0,"label":null,"mountpoint":null}`
	photos      = `{"path":"/dev/sdc","tran":"usb","size":64000000000,"label":null,"mountpoint":null,"children":[{"path":"/dev/sdc1","tran":null,"size":64000000000,"label":"PHOTOS","mountpoint":null}]}`
	prepared    = `{"path":"/dev/sdd","tran":"usb","size":64000000000,"label":"shoal-recordings","mountpoint":null}`

	bindCommand = "mount --bind " + diskMount + "/recordings " + recordingsDir
)

// connect makes lsblk list the disks. A command that starts with failing fails.
func (b *board) connect(failing string, disks func() string) {
	b.respond = func(command string) (string, error) {
		if strings.HasPrefix(command, "lsblk") {
			return `{"blockdevices":[` + strings.TrimSuffix(strings.Join([]string{bootDisk, internal, emptyReader, disks()}, ","), ",") + `]}`, nil
		}
		if failing != "" && strings.HasPrefix(command, failing) {
			return "", errors.New("no space left on device")
		}
		return "", nil
	}
}

func TestChooseDisk(t *testing.T) {
	for name, tc := range map[string]struct {
		request, disks, later string
		formats, mounts       string
	}{
		"not requested":            {request: "", disks: prepared},
		"prepared disk":            {request: diskUse, disks: photos + "," + prepared, mounts: "/dev/sdd"},
		"slow disk":                {request: diskUse, later: prepared, mounts: "/dev/sdd"},
		"other disk":               {request: diskUse, disks: photos},
		"format":                   {request: diskFormat, disks: photos, formats: "/dev/sdc", mounts: "/dev/sdc"},
		"format without a disk":    {request: diskFormat},
		"format with two disks":    {request: diskFormat, disks: photos + "," + prepared},
		"format with a slow other": {request: diskFormat, disks: photos, later: photos + "," + prepared},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, start := newBoard(t), time.Now()
				assert.NoError(b.t, b.writeOrRemove(diskRequestFile, tc.request, 0o600))
				b.connect("", func() string {
					if tc.later != "" && time.Since(start) > 5*time.Second {
						return tc.later
					}
					return tc.disks
				})
				err := b.MountDisk(t.Context(), 30*time.Second)
				ran := b.takeCommands()
				erased := strings.Contains(ran, "wipefs") || strings.Contains(ran, "mkfs")
				if erased != (tc.formats != "") || erased && !strings.Contains(ran, "262144 "+tc.formats+"\n") {
					t.Errorf("want %q formatted, but ran:\n%s", tc.formats, ran)
				}
				if tc.mounts != "" && (err != nil || !strings.Contains(ran, tc.mounts+" "+diskMount) || !strings.Contains(ran, bindCommand)) ||
					tc.mounts == "" && strings.Contains(ran, "mount -") {
					t.Errorf("want %q mounted, but got error %v and ran:\n%s", tc.mounts, err, ran)
				}
				if tc.request != "" && tc.mounts == "" {
					b.wantFile(logPath, "new recordings go to the card: found")
				}
				if tc.request != "" {
					b.wantFile(diskRequestFile, diskUse)
				}
			})
		})
	}
}

const (
	firstRecording  = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	secondRecording = "0c5f2d9e-1111-4a0a-8f5e-2f6a1c0d9e22"
)

func TestDiskHidesNoRecording(t *testing.T) {
	b := newBoard(t)
	b.write(diskRequestFile, diskUse)
	b.connect("", func() string { return prepared })
	b.write(recordingsDir+"/"+firstRecording+"/media", "first")
	b.write(recordingsDir+"/"+secondRecording+"/start", "second")
	b.bind = func(string, *os.File) error { // the node writes until the last moment
		b.write(recordingsDir+"/"+secondRecording+"/end", "continued")
		return nil
	}
	assert.NoError(b.t, b.MountDisk(t.Context(), 0))
	spool := filepath.Join(filepath.Dir(recordingsDir), blob.SpoolDir)
	b.wantFile(spool+"/"+firstRecording+"/media", "first")
	b.wantFile(spool+"/"+secondRecording+"/start", "second")
	b.wantFile(spool+"/"+secondRecording+"/end", "continued")
	assert.NoError(b.t, os.Remove(b.path(recordingsDir))) // fails unless it is empty

	assert.NoError(b.t, os.Symlink(b.path(systemDir), b.path(recordingsDir)))
	if b.MountDisk(t.Context(), 0) == nil || b.coverCard(b.path(diskMount)) == nil {
		t.Error("the disk was mounted over the target of a link")
	}
}

package recorder

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

const diskSession = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

// diskTest records a stream, in virtual time, to a store on a removable disk.
type diskTest struct {
	*testing.T
	disk             *smalldisk.Disk
	data, mountPoint string
	store            *blob.Store
	source           *testStream
	viewers          [2]*collector
	recorder         *Recorder
}

func runDiskTest(t *testing.T, name string, test func(*diskTest)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			d := &diskTest{T: t, disk: smalldisk.NewDisk(t, 256<<20), data: t.TempDir(), source: newTestStream(t), viewers: both()}
			d.mountPoint = filepath.Join(d.data, "recordings")
			d.plug()
			d.openStore()
			test(d)
		})
	})
}

func (d *diskTest) openStore() {
	var err error
	d.store, err = blob.Open(d.data, blob.Config{}, slog.New(slog.NewTextHandler(d.Output(), nil)), prometheus.NewRegistry())
	assert.NoError(d, err)
}

func (d *diskTest) runStore() { go func() { _ = d.store.Run(d.Context()) }() }

func (d *diskTest) plug() {
	d.Helper()
	d.disk.Unplug()
	if files, _ := os.ReadDir(d.mountPoint); len(files) > 0 {
		d.Errorf("the disk hides %v", files)
	}
	d.disk.Plug(d.mountPoint)
}

func (d *diskTest) record() {
	dir, err := d.store.Begin(diskSession)
	assert.NoError(d, err)
	target := d.store.Target(diskSession)
	d.recorder = start(d, d.source, dir, Config{From: d.source.stream.Position().Segment, Storage: target, Room: target.HasRoom}, nil)
	d.source.begin(demoClip(d))
}

// play sends media, and then checks whether the recorder reports a fault.
func (d *diskTest) play(seconds time.Duration, wantFault bool) {
	d.Helper()
	play(d.source, seconds*time.Second, d.viewers)
	synctest.Wait()
	if err := d.recorder.Progress().Err; (err != nil) != wantFault {
		d.Errorf("fault = %v, want one: %t", err, wantFault)
	}
}

func (d *diskTest) finish() Summary {
	d.Helper()
	d.source.disconnect()
	defer func() { assert.NoError(d, d.store.MarkFinished(diskSession)) }()
	return finish(d, d.recorder)
}

// expectComplete checks that the disk holds all that was served, and the spool nothing.
func (d *diskTest) expectComplete() {
	d.Helper()
	d.plug() // drops what was not synced
	for _, v := range d.viewers {
		v.collect(d.source.stream)
		checkRecorded(d.T, filepath.Join(d.mountPoint, diskSession), v)
	}
	if files, _ := os.ReadDir(filepath.Join(d.data, blob.SpoolDir)); len(files) > 0 {
		d.Errorf("the spool holds %v", files)
	}
}

// expectAccounted checks that the recording is intact, and that each second is recorded or lost.
func (d *diskTest) expectAccounted(s Summary, total, maxLost time.Duration) {
	d.Helper()
	if (s.Duration+s.Lost-total).Abs() > 300*time.Millisecond || s.Lost > maxLost {
		d.Errorf("recorded %v and lost %v, want %v in total and at most %v lost", s.Duration, s.Lost, total, maxLost)
	}
	dir := filepath.Join(d.mountPoint, diskSession)
	rec, err := recording.Open(dir)
	assert.NoError(d, err)
	download, err := rec.MP4(media.Main)
	assert.NoError(d, err)
	// Where one run continues another, the summary counts the overlap of their tracks twice.
	if (download.Duration() - s.Duration).Abs() > 100*time.Millisecond {
		d.Errorf("the download lasts %v, want %v", download.Duration(), s.Duration)
	}
	checkDownload(d.T, dir, download.Duration())
	if report, err := recording.Repair(dir); err != nil || !report.Clean() {
		d.Errorf("Repair() = %+v, %v, want nothing to repair", report, err)
	}
}

func TestDiskReturns(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	runDiskTest(t, "short outage", func(d *diskTest) {
		d.record()
		d.play(17, false)
		d.disk.Fail()
		d.play(5, true)
		d.plug()
		d.play(8, false)
		d.expectAccounted(d.finish(), 30*time.Second, 2*time.Second)
	})
	runDiskTest(t, "replugged at once, within a synced segment", func(d *diskTest) {
		d.record()
		d.play(5, false)
		dir, err := os.Open(d.mountPoint)
		assert.NoError(d, errors.Join(err, unix.Syncfs(int(dir.Fd())), dir.Close()))
		d.plug()
		d.play(7, false)
		d.expectAccounted(d.finish(), 12*time.Second, 2*time.Second)
	})
	runDiskTest(t, "long outage", func(d *diskTest) {
		d.runStore()
		d.record()
		d.play(17, false)
		d.disk.FailSilently()
		d.play(10, true)
		d.disk.Unplug()
		d.play(90, true)
		d.plug()
		d.play(13, false)
		d.expectAccounted(d.finish(), 130*time.Second, 90*time.Second)
	})
	runDiskTest(t, "stream ends without the disk", func(d *diskTest) {
		d.record()
		d.play(5, false)
		d.disk.Unplug()
		d.source.end()
		if _, err := d.recorder.Finish(d.Context()); !errors.Is(err, blob.ErrDiskMissing) {
			d.Errorf("Finish() = %v, want %v", err, blob.ErrDiskMissing)
		}
		d.plug()
	})
	runDiskTest(t, "stream begins without the disk", func(d *diskTest) {
		d.runStore()
		d.disk.Fail()
		d.record()
		d.play(61, false)
		d.plug()
		for range 12 {
			d.play(1, false)
		}
		d.expectAccounted(d.finish(), 73*time.Second, 0)
		d.expectComplete()
	})
	runDiskTest(t, "stream continues after a boot without the disk", func(d *diskTest) {
		d.record()
		d.play(7, false)
		d.finish()
		d.disk.Unplug()
		d.openStore()
		d.record()
		d.play(7, false)
		d.finish()
		d.plug()
		d.openStore()
		d.runStore()
		synctest.Wait()
		d.expectComplete()
	})
}

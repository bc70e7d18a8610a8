//go:build linux

package app_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/smalldisk"
)

const (
	diskBytes    = 256 << 20
	reserveBytes = 16 << 20
)

var smallReserve = []string{"--storage.reserve-bytes", fmt.Sprint(reserveBytes)}

// rootFaults need their own disks, or a network without the Internet.
var rootFaults = []fault{
	{check: "recording", name: "disk freezes", reason: "recording_stalled", flags: smallReserve, arrange: frozenRecording},
	{check: "recording", name: "disk fails", reason: "recording_stopped", flags: smallReserve, arrange: onRecordedStream(failedDisk)},
	{check: "recording", name: "disk fills up", reason: "recording_stopped", flags: smallReserve, arrange: onRecordedStream(fullDisk(0))},
	{check: "language_recording", name: "disk fills up", reason: "language_not_recorded", flags: smallReserve, arrange: unrecordedLanguage},
	{check: "disk", name: "disk fails", reason: "disk_failed", flags: smallReserve, arrange: failedDisk},
	{check: "disk", name: "disk freezes", reason: "disk_failed", flags: smallReserve, arrange: frozenDisk},
	{check: "disk", name: "disk is unplugged", reason: "disk_missing", flags: smallReserve, arrange: unpluggedDisk},
	{check: "disk_space", name: "disk is nearly full", reason: "disk_low", flags: smallReserve, arrange: fullDisk(2 * reserveBytes)},
	{check: "disk_space", name: "disk fills up", reason: "disk_full", flags: smallReserve, arrange: fullDisk(0)},
	{check: "talk_space", name: "disk is nearly full", reason: "disk_filling", flags: smallReserve, arrange: fillingDiskInTalk},
	{check: "database", name: "card fills up", reason: "disk_full", flags: smallReserve, arrange: fullCard},
	{check: "database", name: "card freezes", reason: "data_disk_failed", flags: smallReserve, arrange: frozenCard},
	{check: "past_recordings", name: "disk is gone at the end", reason: "recording_failed", flags: smallReserve, arrange: lostRecording},
	{check: "splits", name: "no room for the second replay", reason: "split_failed", flags: smallReserve, arrange: splitWithoutRoom},
	{check: "internet_names", name: "line is down", reason: "certificate_failed", flags: localHTTPS, arrange: nameWithoutLine},
}

// TestEveryCheckAsRoot is like TestEveryCheck, for the faults that need root.
//
//shoal:test e2e norace
func TestEveryCheckAsRoot(t *testing.T) {
	if smalldisk.IsolateOffline(t) {
		tryFaults(t, remoteSite{}, rootFaults)
	}
}

// plugDisk restarts the node with a recordings disk.
func (s *checkSite) plugDisk() *smalldisk.Disk {
	disk := smalldisk.NewDisk(s.T, diskBytes)
	s.whileOff(func() { disk.Plug(s.disk) })
	return disk
}

// fill leaves only some bytes free on a directory's disk, without writing the rest.
func (s *checkSite) fill(dir string, leftBytes int64) {
	filler, err := os.Create(filepath.Join(dir, "filler"))
	assert.NoError(s, err)
	defer filler.Close()
	var stat unix.Statfs_t
	assert.NoError(s, unix.Statfs(dir, &stat))
	err = unix.Fallocate(int(filler.Fd()), 0, 0, int64(stat.Bavail)*int64(stat.Bsize)-leftBytes)
	if !errors.Is(err, unix.ENOSPC) { // a recording has taken some of the space meanwhile
		assert.NoError(s, err)
	}
}

// fillScene returns a scene in which another program's file takes the space in a directory.
func (s *checkSite) fillScene(dir string, leftBytes int64) scene {
	return scene{
		breakIt: func() { s.fill(dir, leftBytes) },
		repair:  func() { assert.NoError(s, os.Remove(filepath.Join(dir, "filler"))) },
	}
}

// onRecordedStream adds a stream that is being recorded to a disk's scene.
func onRecordedStream(arrange func(*checkSite) scene) func(*checkSite) scene {
	return func(s *checkSite) scene {
		scene := arrange(s)
		scene.stream, _ = s.recordedOnAir()
		return scene
	}
}

func unrecordedLanguage(s *checkSite) scene {
	scene := onRecordedStream(fullDisk(0))(s)
	scene.finding, scene.alarm = "recording_stopped", "recording_stopped"
	key := s.field("key", "PUT", "/lives/"+scene.stream+"/languages", `{"languages":[{"code":"fr","record":true}]}`)
	s.microphoneOn(s.node.Addr("rtmp").String(), key, new(atomic.Bool))
	s.awaitHeard("language_recording")
	return scene
}

func frozenRecording(s *checkSite) scene {
	disk := s.plugDisk()
	stream, _ := s.recordedOnAir()
	var thaw func()
	return scene{stream: stream, breakIt: func() { thaw = disk.Freeze() }, repair: func() { thaw() }}
}

// frozenDisk needs a recording, because only a write shows that a disk hangs.
func frozenDisk(s *checkSite) scene {
	scene := frozenRecording(s)
	scene.stream = ""
	return scene
}

func failedDisk(s *checkSite) scene {
	disk := s.plugDisk()
	return scene{breakIt: disk.Fail, repair: func() { disk.Plug(s.disk) }}
}

func unpluggedDisk(s *checkSite) scene {
	disk := s.plugDisk()
	return scene{breakIt: disk.Unplug, repair: func() { disk.Plug(s.disk) }}
}

func fullDisk(leftBytes int64) func(*checkSite) scene {
	return func(s *checkSite) scene {
		s.plugDisk()
		return s.fillScene(s.disk, leftBytes)
	}
}

func fillingDiskInTalk(s *checkSite) scene {
	scene := fullDisk(2 * reserveBytes)(s)
	scene.stream, _ = s.talkOnAir()
	return scene
}

// moveToCard restarts the node with one disk for its data directory, and another for its recordings.
func (s *checkSite) moveToCard() (card *smalldisk.Disk, mountPoint string) {
	card, mountPoint = smalldisk.NewDisk(s.T, diskBytes), s.TempDir()
	card.Plug(mountPoint)
	s.node.Stop()
	data := filepath.Join(mountPoint, "data")
	assert.NoError(s, os.CopyFS(data, os.DirFS(s.cfg.Data)))
	smalldisk.NewDisk(s.T, diskBytes).Plug(filepath.Join(data, "recordings"))
	s.start(apptest.Config(s.T, append(s.flags, "--data", data)...))
	return card, mountPoint
}

func fullCard(s *checkSite) scene {
	_, mountPoint := s.moveToCard()
	return s.fillScene(mountPoint, 4<<20)
}

// frozenCard attempts a change, because only a write shows that a disk hangs.
func frozenCard(s *checkSite) scene {
	card, _ := s.moveToCard()
	var thaw func()
	var changing sync.WaitGroup
	s.Cleanup(changing.Wait)
	return scene{
		breakIt: func() {
			thaw = card.Freeze()
			changing.Go(func() { _ = s.call("POST", "/../video-channels", `{"name":"more","displayName":"More"}`, nil) })
		},
		repair: func() { thaw() },
	}
}

func lostRecording(s *checkSite) scene {
	disk := s.plugDisk()
	stream, stop := s.recordedOnAir()
	s.awaitSynced(stream)
	return scene{breakIt: func() {
		disk.Unplug()
		stop()
	}}
}

// splitWithoutRoom records a broadcast whose encoder returns with another sample rate.
func splitWithoutRoom(s *checkSite) scene {
	s.plugDisk()
	stream, key := s.newRecordedStream()
	for _, rate := range []string{"48000", "44100"} {
		clip, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(s.T, "-f lavfi -i sine=d=2:r="+rate+" -c:a aac clip.flv")))
		assert.NoError(s, err)
		p := encoder.Publisher{URL: s.rtmpURL(key), Source: encoder.Apply(clip.Loop(), encoder.Until(6*time.Second)), Abort: true}
		assert.NoError(s, p.Run(s.Context()))
	}
	scene := s.fillScene(s.disk, reserveBytes+2<<20) // enough to finish the recording
	fill := scene.breakIt
	scene.breakIt = func() {
		fill()
		s.awaitProblem("disk_low") // the node remembers the free space for a moment
		s.must("POST", "/studio/"+stream+"/end", "", nil)
	}
	return scene
}

var localHTTPS = []string{"--https", "127.0.0.1:0", "--tls.local-ca"}

// nameWithoutLine opens the node to the Internet, which this test's network lacks, and closes it again.
func nameWithoutLine(s *checkSite) scene {
	const path = "/network/internet"
	s.must("PUT", path, `{"name":"mill.example.org","updateUrl":"https://dns.example.org/update?ip={ip}"}`, nil)
	return scene{
		breakIt: func() { s.must("PUT", path, fmt.Sprintf(`{"open":true,"password":%q}`, apptest.RootPassword), nil) },
		repair:  func() { s.must("PUT", path, `{"open":false}`, nil) },
	}
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/ballast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// onSmallDisk runs test on a fake clock, in a process of its own with a disk of the given size.
func onSmallDisk(t *testing.T, bytes int64, test func(t *testing.T, folder string)) {
	t.Helper()
	t.Parallel()
	smalldisk.Run(t, bytes, func(t *testing.T, folder string) {
		synctest.Test(t, func(t *testing.T) { test(t, folder) })
	})
}

func TestChangesAreRefusedBeforeTheDiskIsFull(t *testing.T) {
	onSmallDisk(t, 24<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		set(t, n, "a", "1")
		freeSpace := smalldisk.Fill(t, folder)
		_, err := n.Propose(t.Context(), put{"a", "2"})
		if !errors.Is(err, state.ErrUnavailable) || !errors.Is(err, ErrDiskFull) || !strings.Contains(err.Error(), "Free up disk space") {
			t.Errorf("got %v", err)
		}
		if !n.Status().DiskFull || n.Err() != nil {
			t.Errorf("the status is %+v", n.Status())
		}
		if v := get(t, n, "a"); v != "1" {
			t.Errorf("got %q", v)
		}
		freeSpace()
		set(t, n, "a", "3")
		if n.Status().DiskFull {
			t.Error("the status still reports a full disk")
		}
	})
}

// writeUntilFull writes to a node that does not check free space until a write blocks. It returns
// the last acknowledged value.
func writeUntilFull(t *testing.T, n *Node) (acknowledged int) {
	t.Helper()
	n.reserve = 0
	for i := 1; ; i++ {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		_, err := n.Propose(ctx, put{"a", fmt.Sprintf("%05d %s", i, strings.Repeat("x", 20_000))})
		cancel()
		switch {
		case errors.Is(err, state.ErrUnknownOutcome):
			return i - 1
		case err != nil:
			t.Fatalf("write %d: %v", i, err)
		case i == 10_000:
			t.Fatal("the disk does not fill up")
		}
	}
}

func TestWritesResumeAfterSpaceIsFreed(t *testing.T) {
	onSmallDisk(t, 24<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		for range 3 {
			freeSpace := smalldisk.Fill(t, folder)
			last := writeUntilFull(t, n)
			// New writes fail without waiting.
			began := time.Now()
			if _, err := n.Propose(t.Context(), put{"b", "1"}); !errors.Is(err, state.ErrUnavailable) || !errors.Is(err, ErrDiskFull) {
				t.Errorf("write on a full disk: %v", err)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("the refusal took %v", took)
			}
			if v := get(t, n, "a"); last > 0 && v < fmt.Sprintf("%05d", last) {
				t.Errorf("got %.5s, but %d was acknowledged", v, last)
			}
			freeSpace()
			freedAt := time.Now()
			for {
				_, err := n.Propose(t.Context(), put{"b", "2"})
				if err == nil {
					break
				}
				if !errors.Is(err, state.ErrUnavailable) || time.Since(freedAt) > 2*time.Second {
					t.Fatalf("write %v after space was freed: %v", time.Since(freedAt), err)
				}
				time.Sleep(time.Millisecond)
			}
			// The blocked write was applied, in log order.
			if v := get(t, n, "a"); v < fmt.Sprintf("%05d", last+1) {
				t.Errorf("got %.5s, want %d", v, last+1)
			}
			t.Logf("writes resumed %v after space was freed", time.Since(freedAt))
		}
		hash, _, err := n.Hash(t.Context())
		assert.NoError(t, err)
		closeNode(t, n)
		n = start(t, folder)
		if again, _, err := n.Hash(t.Context()); err != nil || again != hash {
			t.Errorf("the hash was %s and is %s (%v)", hash, again, err)
		}
	})
}

func TestCloseOnFullDisk(t *testing.T) {
	onSmallDisk(t, 24<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		freeSpace := smalldisk.Fill(t, folder)
		last := writeUntilFull(t, n)
		began := time.Now()
		closeNode(t, n)
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("Close took %v", took)
		}
		freeSpace()
		n = start(t, folder)
		if v := get(t, n, "a"); last > 0 && v < fmt.Sprintf("%05d", last) {
			t.Errorf("got %.5s, but %d was acknowledged", v, last)
		}
		set(t, n, "a", "x")
	})
}

// A disk this small has no ballast, like that of a node that has just been upgraded.
func TestStartOnFullDiskWithoutBallast(t *testing.T) {
	onSmallDisk(t, 24<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		set(t, n, "a", "1")
		crashed := filepath.Join(folder, "crashed") // its last change is only in the WAL
		assert.NoError(t, os.CopyFS(filepath.Join(crashed, dirName), os.DirFS(n.dir)))
		closeNode(t, n)
		for _, data := range []string{folder, crashed} {
			freeSpace := smalldisk.Fill(t, folder)
			n = start(t, data)
			if v := get(t, n, "a"); v != "1" {
				t.Errorf("got %q", v)
			}
			freeSpace()
			eventually.True(t, "the disk has space", func() bool { return !n.Status().DiskFull })
			set(t, n, "a", "2")
			closeNode(t, n)
		}
	})
}

func TestEssentialCommandsUseTheBallast(t *testing.T) {
	onSmallDisk(t, 64<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		set(t, n, "a", "1")
		closeNode(t, n)
		freeSpace := smalldisk.Fill(t, folder)
		n = start(t, folder)
		if _, err := n.Propose(t.Context(), put{"a", "2"}); !errors.Is(err, ErrDiskFull) {
			t.Errorf("ordinary command: got %v, want ErrDiskFull", err)
		}
		name, _, _ := strings.Cut(put{}.Kind(), "/")
		n.reg.MarkEssential(name)
		// Another program takes what the start has released.
		smalldisk.Fill(t, n.dir)
		// Together these write more to the WAL than the ballast holds.
		for i := range 1000 {
			set(t, n, "a", fmt.Sprint(i))
		}
		if left := ballast.Size(n.dir); left < ballastStepBytes || left >= ballast.FullSize {
			t.Errorf("ballast has %d bytes left", left)
		}
		freeSpace()
		set(t, n, "a", "3")
		if info, err := os.Stat(filepath.Join(n.dir, ballast.FileName)); err != nil || info.Size() != ballast.FullSize {
			t.Errorf("ballast was not refilled: %v, %v", info, err)
		}
	})
}

// TestElectionOnFullDisk checks that an election waits for space, because Raft would panic on a
// write error.
func TestElectionOnFullDisk(t *testing.T) {
	onSmallDisk(t, 24<<20, func(t *testing.T, folder string) {
		n := start(t, folder)
		freeSpace := smalldisk.Fill(t, folder)
		g := &guardedLog{Store: n.store, n: n, canDefer: func() bool { return false }}
		done := make(chan error, 1)
		big := make([]byte, 2<<20) // more than what was allocated
		go func() { done <- g.Set([]byte("vote"), big) }()
		eventually.True(t, "the log is full", func() bool { return n.Status().DiskFull && n.logFull.Load() })
		freeSpace()
		if err := <-done; err != nil {
			t.Error(err)
		}
		awaitReady(t, n)
		set(t, n, "a", "1")
	})
}

var eventually = assert.Poller{Timeout: 10 * time.Second, Interval: time.Millisecond}

package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestCompactionKeepsEntriesOfDamagedDatabase(t *testing.T) {
	data := t.TempDir()
	n := start(t, data)
	set(t, n, "a", lastValue)
	closeNode(t, n)
	n = openNode(t, data, func(c *raft.Config) { c.TrailingLogs = 1 })
	awaitReady(t, n)
	set(t, n, "b", "1")
	flipText(stateName, lastValue)(t, n.dir)
	flipText(stateName+walSuffix, lastValue)(t, n.dir)
	if err := n.raft.Snapshot().Error(); err == nil {
		t.Error("the log was compacted")
	}
	closeNode(t, n)
	if n = start(t, data); get(t, n, "a") != lastValue || len(damage.Repairs(data)) != 1 {
		t.Errorf("got %q after repairs %+v", get(t, n, "a"), damage.Repairs(data))
	}
}

// A power failure explains the loss of recent frames only.
func TestGapInMembersWAL(t *testing.T) {
	for age, wantStale := range map[time.Duration]bool{30 * time.Second: false, maxWritebackDelay + time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			c := startCluster(t, 1, nil)
			c.add()
			set(t, c.nodes[0], "a", lastValue)
			time.Sleep(age)
			set(t, c.nodes[0], "b", "1")
			c.awaitConverged()
			c.stop(0)
			crashed := copyData(t, c.data[1])
			c.stop(1)
			c.data[1] = crashed
			c.damage(t, 1, flipText(stateName+walSuffix, lastValue))
			c.start(1)
			if got := c.nodes[1].Status().Stale; got != wantStale {
				t.Errorf("gap of age %v: stale = %v", age, got)
			}
			c.start(0)
			set(t, c.nodes[c.leader()], "b", "2")
			c.awaitConverged()
		})
	}
}

func TestStaleStandbyCanBePromoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		c.add()
		set(t, c.nodes[0], "a", lastValue)
		c.awaitConverged()
		c.stop(0)
		c.damage(t, 1, flipText(stateName, lastValue))
		c.start(1)
		if s := c.nodes[1].Status(); !s.Stale || s.Incomplete {
			t.Fatalf("status = %+v, want a stale node with all data", s)
		}
		c.stop(1)
		c.config.Promote = true
		c.start(1)
		awaitReady(t, c.nodes[1])
		if got := get(t, c.nodes[1], "a"); got != lastValue {
			t.Errorf("got %q", got)
		}
		c.awaitRepair(1)
	})
}

func TestRepairOnFullDisk(t *testing.T) {
	onSmallDisk(t, 28<<20, func(t *testing.T, data string) {
		n := start(t, data)
		for i := range 40 {
			set(t, n, fmt.Sprint(i), strings.Repeat("x", 16<<10))
		}
		set(t, n, "a", lastValue)
		closeNode(t, n)
		flipText(stateName, lastValue)(t, n.dir)
		filler := filepath.Join(data, "placeholder")
		assert.NoError(t, os.WriteFile(filler, make([]byte, 300<<10), 0o600))
		free := smalldisk.Fill(t, data)
		for range 2 { // without any space, and with enough to begin
			_, err := Open(Config{Data: data}, registry(), slog.New(slog.DiscardHandler), nil)
			if e, ok := errors.AsType[*damage.Error](err); !ok || !e.DiskFull {
				t.Fatalf("got %v, want damage and a full disk", err)
			}
			assert.NoError(t, os.RemoveAll(filler))
		}
		free()
		if got := get(t, start(t, data), "a"); got != lastValue {
			t.Errorf("got %q", got)
		}
	})
}

func TestUnreadableFileIsRepaired(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	c := newCrashImages(t, true)
	for _, pattern := range []string{logFile, stateName, identityFile, "snapshot-*"} {
		t.Run(pattern, func(t *testing.T) {
			data := copyData(t, c.stopped)
			paths, _ := filepath.Glob(filepath.Join(data, dirName, pattern))
			// Address 0 is never mapped, so reads fail with EIO.
			assert.NoError(t, errors.Join(os.Remove(paths[0]), os.Symlink("/proc/self/mem", paths[0])))
			if refusal := c.open(t, data); refusal != nil || len(damage.Repairs(data)) != 1 {
				t.Errorf("refusal = %v, repairs = %+v", refusal, damage.Repairs(data))
			}
		})
	}
}

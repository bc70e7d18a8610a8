package doctor

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// The speed test is small, to spare SD cards and a running stream.
	blockSize        = 1 << 20
	blockCount       = 16
	speedTestTimeout = 5 * time.Second

	// minWriteSpeed, in bytes/s, is about twice a stream at the default bit rate limit.
	minWriteSpeed = 2_500_000
	// bytesPerHour is the size of a recording at 2 Mbit/s.
	bytesPerHour = 900_000_000
)

// checkDisk checks the file system that holds the recordings, or that will hold them.
func (c *checker) checkDisk() []result {
	// There are two checks: free space and write speed. Only a running node sets skipSpeedTest, and
	// a running node monitors its free space itself. So neither check is needed.
	if c.skipSpeedTest {
		return nil
	}
	dir := filepath.Join(c.cfg.Data, "recordings")
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	// If the directory does not exist yet, use its nearest ancestor that does.
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = unix.Statfs(dir, &stat)
	}
	if err != nil {
		return []result{unwritable(dir, err)}
	}
	free, total := float64(stat.Bavail)*float64(stat.Bsize), float64(stat.Blocks)*float64(stat.Bsize)
	usable := free - max(float64(c.cfg.Storage.Reserve), total*c.cfg.Storage.ReservePercent/100)
	const advice = "Delete recordings under Admin > System > Storage, or use a larger disk."
	switch {
	// A running node already monitors its free space, so only the write speed is reported. That
	// test needs room to write.
	case c.inNode && usable <= 0:
		return nil
	case c.inNode:
		return []result{checkWriteSpeed(dir)}
	case usable <= 0:
		return []result{newResult(levelFailure, "%.1f GB free is below the reserve; nothing is recorded", free/1e9).withAdvice(advice)}
	}
	space := newResult(levelOK, "%.1f GB free, for %.1f hours at 2 Mbit/s", free/1e9, usable/bytesPerHour)
	if usable < 3*bytesPerHour {
		space.level, space.advice = levelWarning, advice
	}
	return []result{space, checkWriteSpeed(dir)}
}

func unwritable(dir string, err error) result {
	return newResult(levelFailure, "cannot write to %s: %v", dir, err).
		withAdvice("Check that data names a writable directory, and run this command as root or as its owner.")
}

// checkWriteSpeed times synced appends, which is how the recorder writes.
func checkWriteSpeed(dir string) result {
	f, err := os.CreateTemp(dir, ".doctor-")
	if err != nil {
		return unwritable(dir, err)
	}
	defer f.Close()
	_ = os.Remove(f.Name()) // now, so that an interrupted run leaves nothing behind
	block := make([]byte, blockSize)
	rand.Read(block) // some file systems compress
	var writeDurations []time.Duration
	start := time.Now()
	for len(writeDurations) < blockCount && time.Since(start) < speedTestTimeout {
		before := time.Now()
		_, err := f.Write(block)
		if err = errors.Join(err, f.Sync()); err != nil {
			return unwritable(dir, err)
		}
		writeDurations = append(writeDurations, time.Since(before))
	}
	speed, slowest := float64(len(writeDurations)*blockSize)/time.Since(start).Seconds(), slices.Max(writeDurations)
	r := newResult(levelOK, "writes %.1f MB/s; the slowest sync took %v", speed/1e6, slowest.Round(time.Millisecond))
	if speed < minWriteSpeed || slowest > 2*time.Second {
		r.level, r.advice = levelWarning, "Recordings may have gaps. Use an A1 or A2 card, or a USB SSD."
	}
	return r
}

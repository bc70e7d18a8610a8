package edge

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"shoal/internal/sys/retry"
)

const (
	defaultDiskCache int64 = 20e9     // bytes
	minDiskCache           = 16 << 20 // bytes
	// diskTTL is how long an unused file stays on disk, which bounds the life of a deleted video.
	diskTTL      = 7 * 24 * time.Hour
	trimInterval = 5 * time.Second
	// scanInterval is long, because a scan wakes a hard disk.
	scanInterval = 24 * time.Hour

	diskOn = "on" // see DiskStatus.State
)

// Disk describes the place for a Proxy's cache of replays, which are files with a whole video.
type Disk struct {
	Dir    string // belongs to the Proxy; empty while the disk is unavailable
	Spare  int64  // free bytes that nothing else needs; negative if there is a shortage
	SDCard bool   // a cache would wear the disk out
}

// DiskStatus describes one node's cache of replays.
type DiskStatus struct {
	State string `json:"state" enum:"on,off,sd_card,full,unavailable" doc:"Origins redirect replays only while this is on."`
	Used  int64  `json:"used" doc:"Bytes."`
	Limit int64  `json:"limit" doc:"Bytes; less than the setting if the disk is short of space."`
}

type diskState struct {
	DiskStatus
	dir string
}

// diskCache is a second cache level for replays, which is consulted when a block (a piece of a
// file) is not in memory. Each version of a file has a directory with one file per block. The
// directory's modification time records its last use. Block 0 is never stored, so every download
// first asks the origin, which confirms that the file is still public.
type diskCache struct {
	opts     *ProxyOptions
	used     atomic.Int64
	failedAt atomic.Pointer[time.Time] // when a write last failed

	scannedAt time.Time // zero until the disk has been scanned; owned by trim
}

// status returns the cache's state. The cache leaves at least as much spare space as it uses, so it
// shrinks before recordings run short.
func (c *diskCache) status(ctx context.Context) diskState {
	s := diskState{DiskStatus: DiskStatus{State: "unavailable", Used: c.used.Load()}}
	setting, err := c.opts.Setting(ctx)
	if err != nil {
		return s
	}
	if c.opts.Disk == nil {
		return s
	}
	disk, limit := c.opts.Disk(), defaultDiskCache
	if setting != nil && setting.DiskCache != nil {
		limit = *setting.DiskCache
	}
	s.dir = disk.Dir
	// The cache may take half of the space that would be spare if the cache were empty.
	allowedBySpace := (disk.Spare + s.Used) / 2
	switch {
	case s.dir == "":
	case disk.SDCard:
		s.State = "sd_card"
	case limit < minDiskCache:
		s.State = "off"
	case allowedBySpace < minDiskCache:
		s.State = "full"
	default:
		s.Limit = min(limit, allowedBySpace)
		// The state stays "unavailable" for a minute after a failed write.
		if !isWithin(c.failedAt.Load(), time.Minute) {
			s.State = diskOn
		}
	}
	return s
}

// locate returns the path of a block and the cache's size limit in bytes. The path is "" if the
// cache has no space or the block does not belong on disk. Only blocks of replays that have a
// validator (a checksum of ETag and Last-Modified) belong there. That rules out block 0, which is
// requested without a version.
func (c *diskCache) locate(ctx context.Context, u *upstream, b block) (path string, limit int64) {
	if b.Version.Validator == 0 || !isReplay(b.Name) { // without a validator, a change would go unnoticed
		return "", 0
	}
	s := c.status(ctx)
	if s.Limit == 0 {
		return "", 0
	}
	sum := sha256.Sum256(fmt.Append(nil, u.Base(), b.Name, b.Version))
	return filepath.Join(s.dir, fmt.Sprintf("%x", sum[:16]), strconv.FormatInt(b.Number, 10)), s.Limit
}

// load returns a block from disk, or else calls fetch and stores the result.
func (c *diskCache) load(ctx context.Context, u *upstream, b block, fetch func() object) object {
	path, limit := c.locate(ctx, u, b)
	if path == "" {
		return fetch()
	}
	// Files are not synced. The checksum at the end finds those that a power cut has damaged.
	data, err := os.ReadFile(path)
	n := min(blockSize, b.Version.Size-b.Number*blockSize) // the last block of a file is shorter
	if err == nil && n > 0 && int64(len(data)) == n+crc32.Size {
		v := b.Version // the file's version, except that Sum becomes this block's checksum
		v.Sum = crc32.ChecksumIEEE(data[:n])
		if v.Sum == binary.BigEndian.Uint32(data[n:]) {
			_ = os.Chtimes(filepath.Dir(path), time.Time{}, time.Now()) // affects only the order of eviction
			return object{Version: v, TTL: blockTTL, data: data[:n]}
		}
	}
	obj := fetch()
	if obj.Failure == nil {
		// Reserve the space first, and give it back if the block does not fit or cannot be written.
		// The new file replaces data, which is a damaged copy or empty.
		growth := int64(len(obj.data) + crc32.Size - len(data))
		if c.used.Add(growth) > limit || !c.write(path, obj) {
			c.used.Add(-growth)
		}
	}
	return obj
}

// write stores a block followed by its checksum, and reports whether that succeeded. It logs a
// failure unless another one occurred in the last minute. A missing directory does not count as a
// failure of the disk, because trim may have just removed it.
func (c *diskCache) write(path string, obj object) bool {
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, binary.BigEndian.AppendUint32(slices.Clip(obj.data), obj.Version.Sum), 0o600)
	}
	if err != nil && !os.IsNotExist(err) {
		previousFailure := c.failedAt.Swap(new(time.Now()))
		if !isWithin(previousFailure, time.Minute) {
			c.opts.Log.Warn("failed to write to the edge's disk cache", "error", err)
		}
	}
	return err == nil
}

// Run keeps the disk cache within its limit until ctx ends.
func (p *Proxy) Run(ctx context.Context) error {
	for range retry.Poll(ctx, trimInterval) {
		p.disk.trim(ctx)
	}
	return nil
}

// trim removes expired files. Once the cache is nine tenths full, it also removes the least recently
// used ones, so that there is room for the writes before the next call.
func (c *diskCache) trim(ctx context.Context) {
	// An empty cache needs no trimming, but the counter is reliable only after the first scan.
	if c.used.Load() == 0 && !c.scannedAt.IsZero() {
		return
	}
	s := c.status(ctx)
	if s.dir == "" {
		c.scannedAt = time.Time{} // another disk may take its place
		return
	}
	highWater, lowWater := s.Limit/10*9, s.Limit/10*8
	if s.Used <= highWater && time.Since(c.scannedAt) < scanInterval {
		return
	}
	used := evictFromDisk(s.dir, highWater, lowWater)
	// Correct the counter by the difference, so that writes during the scan stay counted. If the scan
	// has seen such a block too, the block counts twice until the next scan.
	c.used.Add(used - s.Used)
	c.scannedAt = time.Now()
}

// evictFromDisk removes the expired files. If the cache exceeds highWater, it also removes the least
// recently used ones down to lowWater. It returns the size of the remaining files.
func evictFromDisk(root string, highWater, lowWater int64) int64 {
	files, used := scanDisk(root)
	full := used > highWater
	for _, f := range files {
		needsRoom := full && used > lowWater
		isExpired := time.Since(f.lastUsed) > diskTTL
		if !needsRoom && !isExpired {
			continue
		}
		if err := os.RemoveAll(f.dir); err == nil {
			used -= f.size
		}
	}
	return used
}

type cachedFile struct {
	dir      string
	size     int64
	lastUsed time.Time
}

// scanDisk lists the readable files in the cache, least recently used first, and their total size.
func scanDisk(root string) (files []cachedFile, total int64) {
	dirs, _ := os.ReadDir(root)
	for _, d := range dirs {
		f := cachedFile{dir: filepath.Join(root, d.Name())}
		if info, err := d.Info(); err == nil {
			f.lastUsed = info.ModTime()
		}
		blocks, _ := os.ReadDir(f.dir)
		for _, b := range blocks {
			if info, err := b.Info(); err == nil {
				f.size += info.Size()
			}
		}
		files, total = append(files, f), total+f.size
	}
	slices.SortFunc(files, func(a, b cachedFile) int { return a.lastUsed.Compare(b.lastUsed) })
	return files, total
}

package blob

// Disk describes the space on the recordings disk, in bytes.
type Disk struct {
	Free, Total int64
	Reserve     int64 // the part of Free that recordings must not use
	Low         bool  // Free is below Reserve, so nothing is recorded
	Err         error // why the space is unknown, which includes the errors of Store.Err
}

// maxHeadroom caps the space that is kept free for running broadcasts, in addition to the reserve.
// It holds several minutes of any stream.
const maxHeadroom = 1 << 30

// Spare returns the free bytes beyond the reserve and the headroom for running broadcasts, which is
// 5 % of the disk up to maxHeadroom. If the result is negative, package retention deletes the
// oldest replays of 24/7 broadcasts.
func (d Disk) Spare() int64 { return d.Free - d.Reserve - min(maxHeadroom, d.Total/20) }

// Disk returns the disk's current space. The result is cached for a second.
func (s *Store) Disk() Disk {
	s.mu.Lock()
	d, now := s.disk, s.now()
	isFresh := now.Sub(s.diskCheckedAt) < diskCacheTTL
	s.mu.Unlock()
	if isFresh {
		return d
	}
	d = Disk{Reserve: s.cfg.Reserve, Err: s.Err()}
	if d.Err == nil {
		d = s.space(s.recordingsDir)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disk, s.diskCheckedAt = d, now
	return d
}

// space measures the file system that contains dir.
func (s *Store) space(dir string) Disk {
	d := Disk{Reserve: s.cfg.Reserve}
	d.Free, d.Total, d.Err = s.statfs(dir)
	if d.Err == nil {
		d.Reserve = max(d.Reserve, int64(float64(d.Total)*s.cfg.ReservePercent/100))
		d.Low = d.Free < d.Reserve
	}
	return d
}

// Free returns the number of bytes that recordings may still use. ok is false if the disk is below
// its reserve or is unavailable. If only the space is unknown, it returns 0 and true.
func (s *Store) Free() (bytes int64, ok bool) {
	if s.Err() != nil {
		return 0, false
	}
	d := s.Disk()
	return max(0, d.Free-d.Reserve), !d.Low
}

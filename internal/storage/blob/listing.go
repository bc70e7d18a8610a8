package blob

import (
	"io/fs"
	"os"
	"slices"
	"time"
)

const (
	// minCachedListing is the number of recordings from which their list is cached. A music library
	// has tens of thousands, and background jobs list them after every change to the catalog.
	minCachedListing = 500
	// listingTTL limits the harm of a file system that does not update a directory's time.
	listingTTL = 5 * time.Minute
	// modTimeResolution is the period within which two changes may get the same time.
	modTimeResolution = 2 * time.Second
)

// listing is an immutable list of the recordings on the disk.
type listing struct {
	sessions  []string // sorted
	dir       fs.FileInfo
	changedAt time.Time // when the directory's current modification time was first seen
	listedAt  time.Time
}

// listDisk is like listIDs for the recordings directory. Without a prefix, it reuses a long list
// while the directory's modification time is unchanged.
func (s *Store) listDisk(prefix string) ([]string, error) {
	info, err := os.Stat(s.recordingsDir)
	if err != nil {
		return listIDs(s.recordingsDir, prefix)
	}
	// Only the list of recordings, whose names have no prefix, is cached.
	if prefix != "" {
		return listIDs(s.recordingsDir, prefix)
	}
	now, last := s.now(), s.listing.Load()
	next := &listing{dir: info, changedAt: now, listedAt: now}
	if last != nil && os.SameFile(last.dir, info) && last.dir.ModTime().Equal(info.ModTime()) {
		// A list that was made right after a change may have missed a second change with the same
		// modification time, so it is not reused.
		isSettled := last.listedAt.Sub(last.changedAt) > modTimeResolution
		isFresh := now.Sub(last.listedAt) < listingTTL
		if len(last.sessions) >= minCachedListing && isSettled && isFresh {
			return slices.Clone(last.sessions), nil
		}
		next.changedAt = last.changedAt
	}
	if next.sessions, err = listIDs(s.recordingsDir, ""); err != nil {
		return nil, err
	}
	// Callers keep the names as map keys, so let them share one copy.
	for i := 0; last != nil && i < len(next.sessions); i++ {
		if j, ok := slices.BinarySearch(last.sessions, next.sessions[i]); ok {
			next.sessions[i] = last.sessions[j]
		}
	}
	s.listing.Store(next)
	return slices.Clone(next.sessions), nil
}

package uploads

import (
	"maps"
	"slices"
)

// pendingBytes returns the total size of a user's incomplete uploads, which will count toward the
// quota.
func (u *Uploads) pendingBytes(user int64) (total int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.files {
		if f.User == user && !f.Whole {
			total += f.Size
		}
	}
	return total
}

// admit registers a new upload if the limits and the disk space allow it. It deletes failed files
// and replicas if that makes enough room.
func (u *Uploads) admit(f *file) error {
	if u.Store.Err() != nil {
		return ErrNoDisk
	}
	free, hasSpace := u.Store.Free()
	evicted, err := u.registerIfAllowed(f, free, hasSpace)
	for _, evictedFile := range evicted {
		evictedFile.remove()
	}
	return err
}

// registerIfAllowed does the part of admit that needs u.mu, which it locks itself. free and hasSpace are
// the results of Store.Free. It returns the files to delete.
func (u *Uploads) registerIfAllowed(f *file, free int64, hasSpace bool) (evicted []*file, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	incompleteCount, userFiles := 0, 0
	for _, existing := range u.files {
		// Reserve space for the rest of each upload that is still receiving data.
		if u.Now().Sub(existing.lastDataAt) < reservationTimeout {
			free -= existing.Size - existing.received
		}
		if existing.User == f.User {
			userFiles++
			if !existing.Whole {
				incompleteCount++
			}
		}
	}
	switch {
	case incompleteCount >= maxIncompletePerUser || userFiles >= maxFilesPerUser || len(u.files) >= maxUploads:
		return nil, ErrTooMany
	case !hasSpace:
		return nil, ErrNoSpace
	}
	free -= 2 * f.Size // for the file and its recording
	if free < 0 {
		evicted = u.evict(-free)
		if evicted == nil {
			return nil, ErrNoSpace
		}
	}
	u.files[f.Video.UUID] = f
	return evicted, nil
}

// evict unregisters the oldest failed files and replicas until their sizes add up to the given
// number of bytes, and returns them. If their total size is too small, it changes nothing and
// returns nil. The caller must hold u.mu.
func (u *Uploads) evict(neededBytes int64) (evicted []*file) {
	all := slices.AppendSeq(u.failedFiles(), maps.Values(u.replicas))
	slices.SortFunc(all, func(a, b *file) int { return a.lastDataAt.Compare(b.lastDataAt) })
	for i, f := range all {
		neededBytes -= f.received
		if neededBytes <= 0 {
			evicted = all[:i+1]
			break
		}
	}
	for _, f := range evicted {
		delete(u.files, f.Video.UUID)
		delete(u.replicas, f.Video.UUID)
	}
	return evicted
}

// failedFiles lists the files that are kept for a retry. The caller must hold u.mu.
func (u *Uploads) failedFiles() (all []*file) {
	for _, f := range u.files {
		if !f.Failed.IsZero() {
			all = append(all, f)
		}
	}
	return all
}

package uploads

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/atomicfile"
)

// file is an incomplete or complete upload.
type file struct {
	Metadata
	path string // without its extension

	// guarded by Uploads.mu
	received     int64
	writerID     int       // identifies the newest writer, which supersedes the others
	checkedBytes int64     // the value of received at the last checkPartial
	lastDataAt   time.Time // when data last arrived
	busy         bool      // being probed or converted
	untracked    bool      // being recovered although the catalog has no video for it
	lane         lane
	length       time.Duration // media duration that the file declares
	startedAt    time.Time     // when the conversion started; zero if none is running

	replicaNode      string    // the node with the replica; owned by replicateNext
	replicaCheckedAt time.Time // when the replica was last checked; owned by replicateNext

	probed   *probeResult // set before the lane is assigned; read by the file's worker goroutine
	progress atomic.Int64 // conversion progress, in nanoseconds of media
}

// Metadata is an upload's metadata, which is stored next to its file.
type Metadata struct {
	User  int64 // ID of the uploading user
	Size  int64 // of the complete file, in bytes
	Video catalog.NewUpload
	// Whole is set once the file is complete and its video is in the catalog.
	Whole bool
	// Film is the finished recording, or nil if the file has not been converted yet. It is stored
	// here because committing it to the catalog can take minutes, and a failure during that time
	// must not repeat hours of conversion.
	Film *catalog.Recording `json:",omitempty"`
	// LostTrack is set if Film lacks one of the file's tracks.
	LostTrack bool `json:",omitempty"`
	// Failed is when processing failed, for a file that is kept for a retry.
	Failed time.Time `json:",omitzero"`
	// Of is set only for a replica. It is the ID of the node that owns the original file.
	Of string `json:",omitempty"`
}

const (
	metadataExt = ".json"
	fileExt     = ".file"
)

// saveMetadata stores a file's Metadata atomically.
func saveMetadata(path string, meta *Metadata) error {
	text, err := json.Marshal(meta)
	if err == nil {
		err = atomicfile.Write(path+metadataExt, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save upload metadata: %w", err)
	}
	return nil
}

func (f *file) remove() { _ = errors.Join(os.Remove(f.path+fileExt), os.Remove(f.path+metadataExt)) }

// lookup returns a user's upload and a copy of its Metadata.
func (u *Uploads) lookup(user int64, id string) (*file, Metadata, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[id]
	if f == nil || f.User != user {
		return nil, Metadata{}, ErrNotFound
	}
	return f, f.Metadata, nil
}

// discard unregisters and deletes a file.
func (u *Uploads) discard(f *file) {
	u.mu.Lock()
	f.writerID++ // stop any running Write
	delete(u.files, filepath.Base(f.path))
	u.mu.Unlock()
	f.remove()
}

// queuedFiles returns the complete files that await processing. The user who was served longest ago
// comes first, and each user's files are ordered oldest first. It also deletes abandoned uploads
// and failed files that have expired.
func (u *Uploads) queuedFiles() []*file {
	free, hasSpace := u.Store.Free()
	if u.Store.Err() != nil {
		free, hasSpace = math.MaxInt64, true // keep failed files, which can be retried when the disk returns
	}
	u.mu.Lock()
	var complete, expired, failed []*file
	for _, f := range u.files {
		switch {
		case !f.Failed.IsZero():
			failed = append(failed, f)
		case f.Whole:
			complete = append(complete, f)
		case u.Now().Sub(f.lastDataAt) > abandonAfter:
			expired = append(expired, f)
		}
	}
	slices.SortFunc(complete, func(a, b *file) int {
		return cmp.Or(
			cmp.Compare(u.lastStart[a.User], u.lastStart[b.User]),
			a.lastDataAt.Compare(b.lastDataAt),
			strings.Compare(a.path, b.path),
		)
	})
	expired = append(expired, u.expiredFailures(failed, free, hasSpace)...)
	u.mu.Unlock()
	for _, f := range expired {
		u.Log.Info("abandoned upload removed", "bytes", f.received)
		u.discard(f)
	}
	return complete
}

// expiredFailures returns the failed files to delete. A failed file is kept for at most
// failedRetention. The kept files together may also be no larger than the disk's free space, and the
// newest are kept first. If hasSpace is false, none is kept. The caller must hold u.mu.
func (u *Uploads) expiredFailures(failed []*file, free int64, hasSpace bool) (expired []*file) {
	slices.SortFunc(failed, func(a, b *file) int { return b.Failed.Compare(a.Failed) })
	for _, f := range failed {
		free -= f.received
		if !hasSpace || free < 0 || u.Now().Sub(f.Failed) > failedRetention {
			expired = append(expired, f)
		}
	}
	return expired
}

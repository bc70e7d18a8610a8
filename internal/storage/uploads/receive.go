package uploads

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"shoal/internal/catalog"
)

// Begin starts an upload of size bytes for a user and returns its ID. It validates the video's
// details at once. If the details have no channel, Begin ignores them and the caller must pass the
// details to Complete.
func (u *Uploads) Begin(ctx context.Context, user, size int64, details catalog.NewUpload) (id string, err error) {
	if !ffmpegInstalled() {
		return "", ErrNoFFmpeg
	}
	if size > MaxSize {
		return "", ErrTooLarge
	}
	if details.ChannelID == 0 {
		details = catalog.NewUpload{Name: "Upload"}
	}
	details.Node, details.Bytes = u.Self, size
	if err := details.Check(); err != nil {
		return "", err
	}
	if err := u.Catalog.CheckQuota(ctx, user, size+u.pendingBytes(user), u.Now()); err != nil {
		return "", err
	}
	f := &file{Metadata: Metadata{User: user, Size: size, Video: details}, path: filepath.Join(u.Folder, details.UUID), lastDataAt: u.Now()}
	err = u.admit(f)
	if err != nil {
		return "", err
	}
	out, err := os.OpenFile(f.path+fileExt, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		err = errors.Join(out.Close(), saveMetadata(f.path, &f.Metadata))
	}
	if err != nil {
		u.discard(f)
		return "", fmt.Errorf("start upload: %w", err)
	}
	return details.UUID, nil
}

// Have returns an upload's progress: the number of bytes received so far, and the total size.
func (u *Uploads) Have(user int64, id string) (received, size int64, err error) {
	f, meta, err := u.lookup(user, id)
	if err != nil {
		return 0, 0, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return f.received, meta.Size, nil
}

// Write appends the data from r to an upload and returns the number of bytes received so far. The
// offset argument must equal the number of bytes received before the call. Data received before an
// error is kept. A new Write supersedes a running Write, whose connection is presumed dead.
func (u *Uploads) Write(ctx context.Context, user int64, id string, offset int64, r io.Reader) (received int64, err error) {
	f, meta, err := u.lookup(user, id)
	if err != nil {
		return 0, err
	}
	u.mu.Lock()
	f.writerID++ // supersede any running Write
	writerID := f.writerID
	received = f.received
	u.mu.Unlock()
	// Whole means that the upload is already complete.
	if offset != received || meta.Whole {
		return received, ErrOffset
	}
	out, err := os.OpenFile(f.path+fileExt, os.O_RDWR, 0)
	if err != nil {
		return received, fmt.Errorf("receive upload: %w", err)
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	b := make([]byte, bufferSize)
	for {
		n, readErr := readFull(r, b)
		if received+int64(n) > meta.Size {
			return received, ErrOffset
		}
		if n > 0 {
			// A superseded writer may get here too. That is harmless: it writes the same bytes at
			// the same offset, and recordReceived rejects it.
			if _, err := out.WriteAt(b[:n], received); err != nil {
				return received, errors.Join(ErrNoSpace, err)
			}
			if received, err = u.recordReceived(f, writerID, received+int64(n)); err != nil {
				return received, err
			}
			if err := u.checkPartial(ctx, f, &meta, out); err != nil {
				return received, err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return received, nil
		}
		if readErr != nil {
			return received, fmt.Errorf("receive upload: %w", readErr)
		}
	}
}

// readFull reads until b is full. Unlike io.ReadFull, it returns the reader's own error, so that a
// truncated body is not mistaken for the end.
func readFull(r io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var m int
		m, err = r.Read(b[n:])
		n += m
	}
	return n, err
}

// recordReceived records the bytes received, or returns ErrSuperseded if a newer writer has taken
// over.
func (u *Uploads) recordReceived(f *file, writerID int, received int64) (int64, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f.writerID != writerID {
		return f.received, ErrSuperseded
	}
	f.received, f.lastDataAt = received, u.Now()
	return received, nil
}

// checkPartial rejects an unsupported format as soon as enough bytes have arrived, and periodically
// checks the quota and the disk space.
func (u *Uploads) checkPartial(ctx context.Context, f *file, meta *Metadata, partialFile *os.File) error {
	u.mu.Lock()
	received, checked := f.received, f.checkedBytes
	u.mu.Unlock()
	// Check once when the format can be detected, and then after every quotaCheckBytes.
	wasCheckedRecently := checked > 0 && received-checked < quotaCheckBytes
	if received < minFileSize || wasCheckedRecently {
		return nil
	}
	if checked == 0 { // the first check
		if _, err := detectFileFormat(partialFile); err != nil {
			if errors.Is(err, ErrFormat) {
				u.discard(f)
			}
			return err
		}
	} else if err := u.Catalog.CheckQuota(ctx, meta.User, meta.Size, u.Now()); err != nil {
		return err
	}
	if u.Store.Err() != nil {
		return ErrNoDisk
	}
	if free, hasSpace := u.Store.Free(); !hasSpace || free < meta.Size-received {
		return ErrNoSpace
	}
	u.mu.Lock()
	f.checkedBytes = received
	u.mu.Unlock()
	return nil
}

// Complete finishes an upload, queues it for processing and returns its video. It is idempotent. If
// the last argument is not nil, it replaces the video details given to Begin. In that case the
// bytes received so far are taken as the whole file.
func (u *Uploads) Complete(ctx context.Context, user int64, id string, details *catalog.NewUpload) (catalog.Video, error) {
	f, meta, err := u.lookup(user, id)
	if err != nil {
		return u.findProcessed(ctx, user, id, err)
	}
	u.mu.Lock()
	f.writerID++ // stop any running Write
	// With new details, an unfinished upload ends at the bytes received so far, and keeps its IDs.
	// Otherwise all of the declared size must have arrived.
	if received := f.received; details != nil && !meta.Whole {
		details.UUID, details.Session, details.Node, details.Bytes = meta.Video.UUID, meta.Video.Session, u.Self, received
		meta.Video, meta.Size = *details, received
	} else if received < meta.Size {
		u.mu.Unlock()
		return catalog.Video{}, ErrOffset
	}
	u.mu.Unlock()
	if meta.Size < minFileSize {
		u.discard(f)
		return catalog.Video{}, ErrFormat
	}
	if err := syncPath(f.path + fileExt); err != nil {
		return catalog.Video{}, err
	}
	created, err := u.Catalog.CreateUpload(ctx, meta.Video)
	if err != nil {
		return catalog.Video{}, err
	}
	meta.Whole = true
	u.mu.Lock()
	f.Metadata = meta
	u.mu.Unlock()
	err = saveMetadata(f.path, &meta)
	u.wakeUp()
	return created, err
}

// findProcessed returns the video of an upload that has already been processed, for a client that
// missed the response. It returns notFound if the user has no such video.
func (u *Uploads) findProcessed(ctx context.Context, user int64, id string, notFound error) (catalog.Video, error) {
	if _, err := u.Catalog.Upload(ctx, id); err != nil {
		return catalog.Video{}, notFound
	}
	v, err := u.Catalog.Video(ctx, id)
	if err != nil {
		return catalog.Video{}, notFound
	}
	if v.Channel.Account.UserID != user {
		return catalog.Video{}, notFound
	}
	return v, nil
}

func syncPath(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync upload: %w", err)
	}
	return nil
}

// Cancel removes an incomplete upload.
func (u *Uploads) Cancel(user int64, id string) error {
	f, meta, err := u.lookup(user, id)
	if err != nil {
		return err
	}
	if meta.Whole {
		return ErrNotFound // its video exists, and can be deleted instead
	}
	u.discard(f)
	return nil
}

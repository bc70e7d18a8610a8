package recovery

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"shoal/internal/storage/objects"
	"shoal/internal/sys/atomicfile"
)

const (
	diskDir      = ".backups" // in the recordings directory
	bucketPrefix = "backups/"
	downloadSize = 4 << 20 // bytes per request
	// reserveMargin is how many bytes a list of restrictions can always grow by on a full disk.
	reserveMargin = 64 << 10
)

// location is a place that stores backups and lists of restrictions. Such a list is a small file
// that names withdrawn content and revoked access, so that a restore does not bring them back.
type location interface {
	// String returns "disk" or "bucket".
	String() string
	list(ctx context.Context, visit func(name string, size int64)) error
	open(ctx context.Context, e entry) (io.ReadCloser, error)
	// stagingDir returns the directory in which a backup is written and verified before put.
	stagingDir() string
	put(ctx context.Context, e entry, staged *os.File) error
	putBytes(ctx context.Context, e entry, content []byte) error
	remove(ctx context.Context, e entry) error
}

// diskLocation is a directory on the recordings disk.
type diskLocation string

func (diskLocation) String() string        { return "disk" }
func (d diskLocation) stagingDir() string  { return string(d) }
func (d diskLocation) path(e entry) string { return filepath.Join(string(d), e.name()) }

func (d diskLocation) list(_ context.Context, visit func(string, int64)) error {
	files, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			visit(f.Name(), info.Size())
		}
	}
	return err
}

func (d diskLocation) open(_ context.Context, e entry) (io.ReadCloser, error) {
	return os.Open(d.path(e))
}

func (d diskLocation) put(_ context.Context, e entry, staged *os.File) error {
	return errors.Join(os.Rename(staged.Name(), d.path(e)), atomicfile.Sync(string(d)), atomicfile.Sync(filepath.Dir(string(d))))
}

func (d diskLocation) putBytes(_ context.Context, e entry, content []byte) error {
	if err := os.Mkdir(string(d), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	err := atomicfile.Write(d.path(e), content, 0o600)
	// On a full disk, give up the space that reserve has set aside, and try again.
	if errors.Is(err, syscall.ENOSPC) && os.Remove(d.reservePath()) == nil {
		err = atomicfile.Write(d.path(e), content, 0o600)
	}
	return err
}

func (d diskLocation) reservePath() string { return filepath.Join(string(d), "reserve") }

// reserve writes a placeholder file that is larger than a list of restrictions of the given size.
// putBytes deletes it to make room for the next list on a full disk. The error is ignored, because
// on a full disk the file should take whatever space is left.
func (d diskLocation) reserve(size int) {
	if d.reservedBytes() < int64(size+reserveMargin) {
		_ = os.WriteFile(d.reservePath(), make([]byte, size+2*reserveMargin), 0o600)
	}
}

// reservedBytes returns the size of the reserve, or 0 if it cannot be read.
func (d diskLocation) reservedBytes() int64 {
	info, err := os.Stat(d.reservePath())
	if err != nil {
		return 0
	}
	return info.Size()
}

func (d diskLocation) remove(_ context.Context, e entry) error { return os.Remove(d.path(e)) }

// bucketLocation is the S3 bucket. It stages backups in the data directory, so that it still works
// when the recordings disk has failed.
type bucketLocation struct {
	bucket  *objects.Bucket
	dataDir string
}

func (bucketLocation) String() string       { return "bucket" }
func (b bucketLocation) stagingDir() string { return b.dataDir }

func (b bucketLocation) list(ctx context.Context, visit func(string, int64)) error {
	return b.bucket.List(ctx, bucketPrefix, func(name string, size int64) error {
		visit(strings.TrimPrefix(name, bucketPrefix), size)
		return nil
	})
}

func (b bucketLocation) open(ctx context.Context, e entry) (io.ReadCloser, error) {
	return io.NopCloser(&objectReader{ctx: ctx, bucket: b.bucket, name: bucketPrefix + e.name(), size: e.size}), nil
}

func (b bucketLocation) put(ctx context.Context, e entry, staged *os.File) error {
	err := b.bucket.Put(ctx, bucketPrefix+e.name(), staged, e.size, nil)
	if err != nil {
		_ = b.bucket.Remove(ctx, bucketPrefix+e.name()) // the next attempt has another name, and cannot resume this upload
	}
	return err
}

func (b bucketLocation) putBytes(ctx context.Context, e entry, content []byte) error {
	return b.bucket.PutBytes(ctx, bucketPrefix+e.name(), content)
}

// remove deletes an object. A versioned bucket may refuse to delete an object's old versions, which
// then remain hidden. So remove also tries again to delete the hidden objects of the same node and
// kind (suffix), up to e's sequence number.
func (b bucketLocation) remove(ctx context.Context, e entry) error {
	if err := b.bucket.Remove(ctx, bucketPrefix+e.name()); err != nil && !errors.Is(err, objects.ErrVersionsKept) {
		return err
	}
	var kept []string
	err := b.bucket.ListHidden(ctx, bucketPrefix, func(name string) {
		old, ok := parseName(strings.TrimPrefix(name, bucketPrefix))
		if ok && old.suffix == e.suffix && old.node == e.node && old.sequence <= e.sequence {
			kept = append(kept, name)
		}
	})
	for _, name := range kept {
		err = cmp.Or(b.bucket.Remove(ctx, name), err)
	}
	return err
}

// objectReader downloads an object in ranges, because a backup may not fit into memory.
type objectReader struct {
	ctx          context.Context
	bucket       *objects.Bucket
	name         string
	offset, size int64
	unread       []byte
}

func (r *objectReader) Read(p []byte) (n int, err error) {
	if r.offset == r.size {
		return 0, io.EOF
	}
	if len(r.unread) == 0 {
		if r.unread, err = r.bucket.Get(r.ctx, r.name, r.offset, min(downloadSize, r.size-r.offset)); err != nil {
			// Keep only the text, because a wrapped io.ErrUnexpectedEOF would mark the backup itself as truncated.
			return 0, errors.New(err.Error())
		}
	}
	n = copy(p, r.unread)
	r.unread, r.offset = r.unread[n:], r.offset+int64(n)
	return n, nil
}

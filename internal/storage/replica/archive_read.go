package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

const (
	// maxOpenRecordings is the maximum number of recordings in the bucket that are open at once.
	// Their indexes are cached on disk, at about 100 KB per hour.
	maxOpenRecordings = 32
	// Media is downloaded in blocks of blockSize bytes. maxBlocks is the number of blocks cached in
	// memory for viewers to share. maxBlockReads limits concurrent block downloads.
	maxBlocks     = 16
	maxBlockReads = 8
	// bucketOpenTimeout and blockTimeout are the timeouts for opening a recording and reading a
	// block.
	bucketOpenTimeout = 10 * time.Second
	blockTimeout      = 30 * time.Second
	// reopenDelay is the delay before a recording that failed to open is tried again.
	reopenDelay = 5 * time.Second
)

// ErrUnreachable means that a recording is available only from the bucket, which is not responding.
var ErrUnreachable = errors.New("the S3 bucket that stores the recording is unreachable")

// Open opens a recording for reading. It normally uses the local replica. If the only reachable
// complete replica is in the bucket, Open uses that replica and downloads the media on demand. It
// returns blob.ErrNotFound if neither this node nor the bucket has the recording, and
// ErrUnreachable if the bucket does not respond.
func (m *Manager) Open(session string) (*recording.Recording, error) {
	replicaUpdatedAt, ok := m.onlyInBucket(session)
	if !ok {
		return m.store.Open(session)
	}
	archived, err := m.archive.open(session, replicaUpdatedAt)
	if err == nil {
		return archived, nil
	}
	if local, err := m.store.Open(session); err == nil {
		return local, nil // an incomplete replica is better than none
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errBadResponse) || errors.Is(err, recording.ErrDamaged) {
		return nil, fmt.Errorf("%w; open S3 replica: %w", blob.ErrNotFound, err)
	}
	return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
}

// onlyInBucket reports whether the only reachable complete replica is in the bucket. It also
// returns when the bucket's replica last changed.
func (m *Manager) onlyInBucket(session string) (replicaUpdatedAt time.Time, ok bool) {
	if m.archive == nil {
		return replicaUpdatedAt, false
	}
	for _, replica := range m.cachedReplicas(session) {
		switch {
		case !replica.Complete:
		case replica.Node == ArchiveNodeID:
			replicaUpdatedAt, ok = replica.At, true
		case replica.Node == m.self:
			if _, err := m.store.Open(session); err == nil {
				return replicaUpdatedAt, false
			} // otherwise the local files are gone, and Run has not noticed yet
		case m.network.Alive(replica.Node):
			return replicaUpdatedAt, false
		}
	}
	return replicaUpdatedAt, ok
}

// bucketRecording is an open recording in the bucket.
type bucketRecording struct {
	archive          *archive
	session          string
	replicaUpdatedAt time.Time     // Replica.At of the replica that was opened
	ready            chan struct{} // closed once the fields below are set
	failedAt         time.Time     // when opening failed; zero after a success
	err              error
	manifest         *manifest
	rec              *recording.Recording
}

// open opens a recording in the bucket. replicaUpdatedAt is when the bucket's replica last changed. A
// cached recording with another time is opened again. Concurrent callers share one attempt.
func (a *archive) open(session string, replicaUpdatedAt time.Time) (*recording.Recording, error) {
	a.mu.Lock()
	entry, cached := a.opened.Get(session)
	mustLoad := !cached || entry.isOutdated(replicaUpdatedAt)
	evicted := "" // the session that has left the cache, if any
	if mustLoad {
		entry = &bucketRecording{archive: a, session: session, replicaUpdatedAt: replicaUpdatedAt, ready: make(chan struct{})}
		// If the cache is full, evict the oldest recording here, to learn whose indexes to delete.
		if !cached && a.opened.Len() == maxOpenRecordings {
			evicted, _, _ = a.opened.RemoveOldest()
		}
		a.opened.Add(session, entry)
	}
	a.mu.Unlock()
	if evicted != "" {
		// This interrupts running reads of the evicted recording.
		_ = os.RemoveAll(filepath.Join(a.indexDir, evicted))
	}
	if mustLoad {
		a.loadEntry(entry)
	}
	<-entry.ready
	return entry.rec, entry.err
}

// isOutdated reports whether a cached recording must be opened again, because the replica has changed
// or a failure is due for another attempt. The caller must hold archive.mu.
func (br *bucketRecording) isOutdated(replicaUpdatedAt time.Time) bool {
	if !br.replicaUpdatedAt.Equal(replicaUpdatedAt) {
		return true
	}
	return !br.failedAt.IsZero() && br.archive.now().Sub(br.failedAt) > reopenDelay
}

// loadEntry loads a new entry of the cache, and wakes the callers that wait for the result.
func (a *archive) loadEntry(entry *bucketRecording) {
	ctx, cancel := context.WithTimeout(a.ctx, bucketOpenTimeout)
	err := entry.load(ctx, filepath.Join(a.indexDir, entry.session))
	cancel()
	a.mu.Lock()
	entry.err = err
	if err != nil {
		entry.failedAt = a.now()
	}
	a.mu.Unlock()
	close(entry.ready)
	if err != nil && !errors.Is(err, errBackingOff) {
		a.log.Warn("failed to open recording in S3", "session", entry.session, "error", err)
	}
}

// load downloads the indexes into dir and opens the recording.
func (br *bucketRecording) load(ctx context.Context, dir string) error {
	s := &bucketSource{ctx: ctx, archive: br.archive}
	all, err := s.listings(br.session, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o750)); err != nil {
		return fmt.Errorf("create index cache directory: %w", err)
	}
	for i := range all {
		b, err := all[i].Append(nil)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, all[i].Run.Name+".idx"), b, 0o640); err != nil {
			return fmt.Errorf("cache index: %w", err)
		}
	}
	br.manifest = s.cached // listings has downloaded it
	if err := os.WriteFile(filepath.Join(dir, recording.HashCacheFile), br.manifest.Hashes, 0o640); err != nil {
		return fmt.Errorf("cache segment hashes: %w", err)
	}
	br.manifest.Hashes = nil // they are on disk now, so free the memory
	br.rec, err = recording.OpenWith(dir, recording.Options{
		Remote:            br,
		IsLanguageDeleted: func(id media.RenditionID) bool { return br.archive.languages.IsDeleted(br.session, id) },
	})
	return err
}

// Open implements recording.RemoteMedia.
func (br *bucketRecording) Open(run string) (recording.Media, error) {
	r, ok := br.manifest.findRun(run)
	if !ok {
		return nil, fmt.Errorf("run %s in the bucket: %w", run, os.ErrNotExist)
	}
	return &bucketFile{br, r}, nil
}

// bucketFile is a run's media file in the bucket.
type bucketFile struct {
	*bucketRecording
	run *manifestRun
}

func (f *bucketFile) Close() error { return nil }

// ReadAt implements io.ReaderAt.
func (f *bucketFile) ReadAt(p []byte, at int64) (n int, err error) {
	if at < 0 {
		return 0, os.ErrInvalid
	}
	for n < len(p) {
		if at >= f.run.Bytes {
			return n, io.EOF
		}
		i := at / blockSize
		b, err := f.archive.sharedBlock(f.session, f.run, i)
		if err != nil {
			return n, fmt.Errorf("read recording %s from the bucket: %w", f.session, err)
		}
		k := copy(p[n:], b[at-i*blockSize:])
		n, at = n+k, at+int64(k)
	}
	return n, nil
}

// blockID identifies a block of a run. sum is the checksum of the run's index.
type blockID struct {
	session, run string
	sum          uint32
	index        int64
}

// cachedBlock is a block that is cached or being downloaded.
type cachedBlock struct {
	once sync.Once
	data []byte // immutable
	err  error
}

// sharedBlock returns a block from the cache. Concurrent callers share one download.
func (a *archive) sharedBlock(session string, r *manifestRun, i int64) ([]byte, error) {
	id := blockID{session, r.Run, r.Sum, i}
	a.mu.Lock()
	b, ok := a.blocks.Get(id)
	if !ok {
		b = &cachedBlock{}
		a.blocks.Add(id, b)
	}
	a.mu.Unlock()
	b.once.Do(func() {
		ctx, cancel := context.WithTimeout(a.ctx, blockTimeout)
		defer cancel()
		select {
		case a.readSlots <- struct{}{}:
			defer func() { <-a.readSlots }()
			b.data, b.err = a.downloadBlock(ctx, session, r, i)
		case <-ctx.Done():
			b.err = ctx.Err()
		}
	})
	if b.err != nil {
		a.mu.Lock()
		if cached, _ := a.blocks.Peek(id); cached == b {
			a.blocks.Remove(id) // do not cache the failure
		}
		a.mu.Unlock()
	}
	return b.data, b.err
}

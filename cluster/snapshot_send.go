package cluster

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/time/rate"
)

// A node's Raft snapshot is normally just a "reference": the log index up to which its database is
// safely on disk. A node that lags too far behind needs the data itself, so the leader sends it a
// compressed copy of the database (the outgoing copy). The receiver stores that in a file (the
// incoming copy), replaces its database with it, and records a reference as its own snapshot.

var (
	// incomingKey is the stable store key that marks a received snapshot as about to be installed.
	incomingKey  = []byte("incoming")
	incomingFile = "incoming.copy"
)

// outgoingCopyTTL is how long an unused outgoing copy is cached. Raft retries an offline member
// every few seconds, indefinitely.
const outgoingCopyTTL = 10 * time.Minute

// outgoingCache caches the last compressed copy of the database that was made for another node.
type outgoingCache struct {
	mu     sync.Mutex
	path   string // "" if there is none
	index  uint64 // log index that the copy covers
	size   int64
	expiry *time.Timer // drops the copy after outgoingCopyTTL
}

// openOutgoing returns a copy of the database to send to another node. The copy may be newer than
// the snapshot snap. That is safe, because the receiver skips log entries that the copy already
// contains. A cached copy is reused unless it is older than snap, since Raft opens the snapshot for
// every attempt to reach an offline node.
func (s snapshotStore) openOutgoing(snap *storedSnapshot) (*raft.SnapshotMeta, io.ReadCloser, error) {
	c := &s.n.outgoingCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.path == "" || c.index < snap.Meta.Index {
		if err := c.rebuild(s.n); err != nil {
			return nil, nil, fmt.Errorf("create snapshot for transfer: %w", err)
		}
		// The new copy's index is that of its last command. Any entries between it and the snapshot's
		// index are not commands and change nothing, so the copy covers them too.
		c.index = max(c.index, snap.Meta.Index)
		s.n.log.Info("snapshot created for another node", "index", c.index, "bytes", c.size)
	}
	f, err := os.Open(c.path)
	if err != nil {
		c.drop()
		return nil, nil, fmt.Errorf("create snapshot for transfer: %w", err)
	}
	c.expiry.Reset(outgoingCopyTTL)
	meta := snap.Meta
	meta.Size = c.size
	return &meta, newOutgoingReader(f, s.n.copyRate), nil
}

// rebuild replaces the cached copy. Open readers of the old copy are unaffected.
func (c *outgoingCache) rebuild(n *Node) (err error) {
	c.drop()
	f, err := os.CreateTemp(n.dir, "outgoing-*.copy")
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	index, err := n.writeCompressedCopy(f)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	c.path, c.index, c.size = f.Name(), index, size
	c.expiry = time.AfterFunc(outgoingCopyTTL, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drop()
	})
	return nil
}

// writeCompressedCopy is WriteCopy with compression.
func (n *Node) writeCompressedCopy(w io.Writer) (index uint64, err error) {
	compressor, err := zstd.NewWriter(
		w,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1),
		zstd.WithLowerEncoderMem(true),
		zstd.WithWindowSize(copyWindow),
	)
	if err != nil {
		return 0, err
	}
	index, err = n.machine.WriteCopy(compressor)
	return index, errors.Join(err, compressor.Close())
}

// removeLeftovers removes copies left by a previous process.
func (c *outgoingCache) removeLeftovers(dir string) {
	leftovers, _ := filepath.Glob(filepath.Join(dir, "outgoing-*.copy"))
	for _, path := range leftovers {
		_ = os.Remove(path)
	}
}

// close removes the cached copy at shutdown.
func (c *outgoingCache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
}

// drop removes the cached copy. The caller must hold c.mu.
func (c *outgoingCache) drop() {
	if c.path == "" {
		return
	}
	c.expiry.Stop()
	_ = os.Remove(c.path)
	c.path = ""
}

// zstdMagic is the Zstandard magic number that starts a transferred copy (RFC 8878, section 3.1.1).
var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// copyWindow is the compression window in bytes, which determines the memory that both sides need.
const copyWindow = 1 << 20

// decompressor decompresses a copy of the database.
type decompressor struct {
	*zstd.Decoder
	file *os.File
}

func openCompressedCopy(path string) (*decompressor, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	d, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(copyWindow))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &decompressor{d, f}, nil
}

// Close closes the decoder and the file.
func (d *decompressor) Close() error {
	d.Decoder.Close()
	return d.file.Close()
}

// outgoingReader is a rate-limited reader of a copy.
type outgoingReader struct {
	*os.File
	limiter *rate.Limiter // one token per byte
}

// maxBurst limits a burst to the number of bytes that the configured rate allows in this time.
const maxBurst = 250 * time.Millisecond

func newOutgoingReader(f *os.File, bytesPerSecond int64) *outgoingReader {
	// The burst must be at least one byte, or nothing could be read, and must fit in a 32-bit int.
	burstBytes := min(max(1, float64(bytesPerSecond)*maxBurst.Seconds()), math.MaxInt32)
	return &outgoingReader{File: f, limiter: rate.NewLimiter(rate.Limit(bytesPerSecond), int(burstBytes))}
}

// Read implements io.Reader, sleeping as the rate requires.
func (o *outgoingReader) Read(p []byte) (int, error) {
	n, err := o.File.Read(p[:min(len(p), 64<<10, o.limiter.Burst())])
	time.Sleep(o.limiter.ReserveN(time.Now(), n).Delay())
	return n, err
}

// WriteTo overrides the file's WriteTo, which would bypass the rate limit.
func (o *outgoingReader) WriteTo(w io.Writer) (int64, error) {
	// The anonymous struct hides this method from io.Copy, which would otherwise call it again.
	return io.Copy(w, struct{ io.Reader }{o})
}

// spill moves the bytes received so far from s.buf to the incoming copy's file, which receives all
// further writes.
func (s *snapshotSink) spill() (err error) {
	if s.file, err = os.OpenFile(filepath.Join(s.n.dir, incomingFile), os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	if _, err = s.file.Write(s.buf.Bytes()); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	return nil
}

// storeIncoming stores a received copy durably until Raft restores it.
func (s *snapshotSink) storeIncoming() error {
	size, err := s.file.Seek(0, io.SeekCurrent)
	if err = errors.Join(err, s.file.Sync(), s.file.Close()); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	s.meta.Size = size
	s.n.log.Info("snapshot received from the leader", "bytes", size)
	return s.save(incomingKey, storedSnapshot{Meta: s.meta})
}

// adoptIncoming records the received copy as this node's snapshot. It is called after the copy has
// replaced the database.
func (s snapshotStore) adoptIncoming() error {
	stored, err := s.read(incomingKey)
	if err != nil {
		return err
	}
	if stored == nil {
		return nil
	}
	if err := s.n.recordMembers(membership{Index: stored.Meta.Index, Servers: stored.Meta.Configuration.Servers}); err != nil {
		return err
	}
	// Make the database durable, and store a reference to it under the received snapshot's metadata.
	snap, err := s.n.machine.Snapshot()
	if err != nil {
		return err
	}
	ref := &snapshotSink{snapshotStore: s, meta: stored.Meta}
	if err := snap.Persist(ref); err != nil {
		return err
	}
	// If the log ends before the snapshot, delete all of its entries. Do so before dropIncoming
	// clears incomingKey. Otherwise the next start after a crash would mistake the short log for
	// damage.
	first, err1 := s.n.store.FirstIndex()
	last, err2 := s.n.store.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if last < stored.Meta.Index && last > 0 {
		if err := s.n.store.DeleteRange(first, last); err != nil {
			return fmt.Errorf("reset raft log: %w", err)
		}
	}
	return s.dropIncoming()
}

// dropIncoming deletes the received copy and its record in the stable store.
func (s snapshotStore) dropIncoming() error {
	if err := s.n.store.Set(incomingKey, nil); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	if err := os.Remove(filepath.Join(s.n.dir, incomingFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}

// resumeInstall completes a snapshot installation that a previous process left unfinished. If the
// copy has replaced the database, it becomes the snapshot and the log restarts after it. Otherwise
// the copy is dropped, and the leader sends it again.
func (s snapshotStore) resumeInstall() error {
	leftovers, err := filepath.Glob(filepath.Join(s.n.dir, "outgoing-*.copy"))
	if err != nil {
		return err
	}
	for _, path := range leftovers {
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove leftover snapshot file: %w", err)
		}
	}
	snap, err := s.read(incomingKey)
	if err != nil {
		return err
	}
	if snap == nil {
		return nil
	}
	last, err := s.n.store.LastIndex()
	if err != nil {
		return err
	}
	// Either of two signs shows that the copy has replaced the database:
	//   - The database is ahead of the log. This sign does not count while the node abstains from
	//     voting, because such a node has lost log entries to damage.
	//   - The database has reached the snapshot's index.
	applied := s.n.machine.Applied()
	wasInstalled := applied > last && !s.n.abstains() || applied >= snap.Meta.Index
	if wasInstalled {
		return s.adoptIncoming()
	}
	return s.dropIncoming()
}

var _ io.WriterTo = (*outgoingReader)(nil)

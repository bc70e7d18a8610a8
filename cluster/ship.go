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

var (
	// incomingKey is where the log's file says that a copy of another node's state is about to become this node's.
	incomingKey  = []byte("incoming")
	incomingFile = "incoming.copy"
)

// copyKept is how long a copy is kept while nobody asks for it: a node that is away is tried again every few seconds, for as long as it is a member.
const copyKept = 10 * time.Minute

// shipment is the last copy of the state that was made for another node, compressed.
type shipment struct {
	mu    sync.Mutex
	path  string // "" for none
	index uint64 // of the last command in it
	size  int64
	end   *time.Timer // of copyKept
}

// ship gives a copy of the state for another node. It may be newer than the snapshot that it stands for: whoever has it skips the
// entries that are in it already. One that was made before serves again while it is not older than the snapshot, since raft asks
// for one for every attempt to reach a node that may be switched off.
func (s snapshots) ship(k *kept) (*raft.SnapshotMeta, io.ReadCloser, error) {
	c := &s.n.shipped
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.path == "" || c.index < k.Meta.Index {
		if err := c.make(s.n); err != nil {
			return nil, nil, fmt.Errorf("create snapshot for transfer: %w", err)
		}
		s.n.log.Info("snapshot created for another node", "index", c.index, "bytes", c.size)
	}
	f, err := os.Open(c.path)
	if err != nil {
		c.drop()
		return nil, nil, fmt.Errorf("create snapshot for transfer: %w", err)
	}
	c.end.Reset(copyKept)
	meta := k.Meta
	meta.Size = c.size
	return &meta, newOutgoing(f, s.n.copyRate), nil
}

// make writes a copy in the place of the one before; whoever reads that one reads on.
func (c *shipment) make(n *Node) (err error) {
	c.drop()
	f, err := os.CreateTemp(n.folder, "outgoing-*.copy")
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	z, err := zstd.NewWriter(f, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(copyWindow))
	if err != nil {
		return err
	}
	index, err := n.machine.WriteCopy(z)
	if err = errors.Join(err, z.Close()); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	c.path, c.index, c.size = f.Name(), index, size
	c.end = time.AfterFunc(copyKept, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drop()
	})
	return nil
}

// sweep removes what a process before this one has left.
func (c *shipment) sweep(folder string) {
	left, _ := filepath.Glob(filepath.Join(folder, "outgoing-*.copy"))
	for _, path := range left {
		_ = os.Remove(path)
	}
}

// close removes the copy: the node stops.
func (c *shipment) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
}

// drop removes the copy.
func (c *shipment) drop() {
	if c.path == "" {
		return
	}
	c.end.Stop()
	_ = os.Remove(c.path)
	c.path = ""
}

// packed is how a copy begins on its way (RFC 8878, section 3.1.1).
var packed = []byte{0x28, 0xb5, 0x2f, 0xfd}

// copyWindow is how far back the compression of a copy looks, in bytes: what both sides need of memory for it.
const copyWindow = 1 << 20

// unpacked reads a copy that has come from another node.
type unpacked struct {
	*zstd.Decoder
	file *os.File
}

func unpack(f *os.File) (*unpacked, error) {
	d, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(copyWindow))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &unpacked{d, f}, nil
}

// Close ends the reading.
func (u *unpacked) Close() error {
	u.Decoder.Close()
	return u.file.Close()
}

// outgoing is a copy on its way, no faster than its rate.
type outgoing struct {
	*os.File
	limiter *rate.Limiter // one token per byte
}

// burst is how far a copy that was held up may hurry to make up for it.
const burst = 250 * time.Millisecond

func newOutgoing(f *os.File, bytesPerSecond int64) *outgoing {
	size := min(max(1, float64(bytesPerSecond)*burst.Seconds()), math.MaxInt32)
	return &outgoing{File: f, limiter: rate.NewLimiter(rate.Limit(bytesPerSecond), int(size))}
}

// Read reads on.
func (o *outgoing) Read(p []byte) (int, error) {
	n, err := o.File.Read(p[:min(len(p), 64<<10, o.limiter.Burst())])
	time.Sleep(o.limiter.ReserveN(time.Now(), n).Delay())
	return n, err
}

// WriteTo would pass Read by.
func (o *outgoing) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, struct{ io.Reader }{o}) }

// spill goes on with a snapshot in a file.
func (s *sink) spill() (err error) {
	if s.file, err = os.OpenFile(filepath.Join(s.n.folder, incomingFile), os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	if _, err = s.file.Write(s.buf.Bytes()); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	return nil
}

// arrive keeps a copy of another node's state until raft has it restored.
func (s *sink) arrive() error {
	size, err := s.file.Seek(0, io.SeekCurrent)
	if err = errors.Join(err, s.file.Sync(), s.file.Close()); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	s.meta.Size = size
	s.n.log.Info("snapshot received from the leader", "bytes", size)
	return s.keep(incomingKey, kept{Meta: s.meta})
}

// installed makes the copy that came, and is the state now, this node's snapshot.
func (s snapshots) installed() error {
	k, err := s.read(incomingKey)
	if err != nil || k == nil {
		return err
	}
	snap, err := s.n.machine.Snapshot()
	if err != nil {
		return err
	}
	ref := &sink{snapshots: s, meta: k.Meta}
	if err := snap.Persist(ref); err != nil {
		return err
	}
	// Before the note of the copy goes: a log that ends before its snapshot would be taken for damaged.
	first, err1 := s.n.store.FirstIndex()
	last, err2 := s.n.store.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if last < k.Meta.Index && last > 0 {
		if err := s.n.store.DeleteRange(first, last); err != nil {
			return fmt.Errorf("reset raft log: %w", err)
		}
	}
	return s.dropIncoming()
}

func (s snapshots) dropIncoming() error {
	if err := s.n.store.Set(incomingKey, nil); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	if err := os.Remove(filepath.Join(s.n.folder, incomingFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}

// finish brings to its end what a process before this one has left: a copy that became the state is the snapshot, and the log
// begins anew behind it; one that did not will be sent again.
func (s snapshots) finish() error {
	left, err := filepath.Glob(filepath.Join(s.n.folder, "outgoing-*.copy"))
	if err != nil {
		return err
	}
	for _, path := range left {
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove leftover snapshot file: %w", err)
		}
	}
	k, err := s.read(incomingKey)
	if err != nil || k == nil {
		return err
	}
	last, err := s.n.store.LastIndex()
	if err != nil {
		return err
	}
	// The state has no commands but those of the log, unless the copy is in place.
	if applied := s.n.machine.Applied(); applied > last || applied >= k.Meta.Index {
		return s.installed()
	}
	return s.dropIncoming()
}

var _ io.WriterTo = (*outgoing)(nil)

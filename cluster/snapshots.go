package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"shoal/cluster/logstore"
)

// snapshotKey is the stable store key of the snapshot. Keeping the snapshot in the stable store
// takes only one write and no separate file.
var snapshotKey = []byte("snapshot")

// maxReferenceSize is the size above which a snapshot is a database copy. A reference is about 30
// bytes.
const maxReferenceSize = 4 << 10

// snapshotStore is a raft.SnapshotStore whose snapshots are references to the live database. A
// reference holds only the index up to which the database is durable. The store keeps only the
// latest reference, because older references are useless. A real copy is made only to send to
// another node.
type snapshotStore struct{ n *Node }

// storedSnapshot is the stored form of a snapshot.
type storedSnapshot struct {
	Meta      raft.SnapshotMeta
	Reference []byte
	// Through, if nonzero, is the database's applied index when the snapshot was stored. It is set
	// only if the database was ahead of Meta.Index, as a copy from another node can be. At
	// start-up, a database that is ahead of the log normally indicates a damaged log. The check in
	// stores.go allows the database to be ahead up to Through.
	Through uint64 `json:",omitempty"`
}

// last returns the snapshot, or nil if there is none.
func (s snapshotStore) last() (*storedSnapshot, error) {
	return s.read(snapshotKey)
}

// read returns the snapshot stored under key, or nil if there is none.
func (s snapshotStore) read(key []byte) (*storedSnapshot, error) { return readSnapshot(s.n.store, key) }

func readSnapshot(store *logstore.Store, key []byte) (*storedSnapshot, error) {
	raw, err := store.Get(key)
	if err != nil {
		return nil, err
	}
	if len(raw) == 0 {
		return nil, nil
	}
	snap := new(storedSnapshot)
	if err := json.Unmarshal(raw, snap); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return snap, nil
}

// Create implements raft.SnapshotStore.
func (s snapshotStore) Create(
	v raft.SnapshotVersion,
	index, term uint64,
	c raft.Configuration,
	configIndex uint64,
	_ raft.Transport,
) (raft.SnapshotSink, error) {
	return &snapshotSink{snapshotStore: s, meta: raft.SnapshotMeta{
		Version: v, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term, Configuration: c, ConfigurationIndex: configIndex,
	}}, nil
}

// List implements raft.SnapshotStore. It returns at most one snapshot.
func (s snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	snap, err := s.last()
	if err != nil {
		return nil, err
	}
	if snap == nil {
		return nil, nil
	}
	return []*raft.SnapshotMeta{&snap.Meta}, nil
}

// Open returns a snapshot's contents. If a received copy is waiting to be installed, Open returns
// that copy. While Raft is starting, it returns the reference. At any other time Raft wants to send
// the snapshot to another node, so Open returns a copy of the database.
func (s snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if snap, err := s.read(incomingKey); err != nil {
		return nil, nil, err
	} else if snap != nil && snap.Meta.ID == id {
		reader, err := openCompressedCopy(s.n.path(incomingFile))
		if err != nil {
			return nil, nil, fmt.Errorf("open snapshot file: %w", err)
		}
		return &snap.Meta, reader, nil
	}
	snap, err := s.last()
	if err != nil {
		return nil, nil, err
	}
	if snap == nil || snap.Meta.ID != id {
		return nil, nil, fmt.Errorf("snapshot %q not found", id)
	}
	if !s.n.started.Load() {
		return &snap.Meta, io.NopCloser(bytes.NewReader(snap.Reference)), nil
	}
	return s.openOutgoing(snap)
}

// snapshotSink receives a snapshot, either a local reference or a copy from another node, and
// stores it on Close.
type snapshotSink struct {
	snapshotStore
	meta raft.SnapshotMeta
	buf  bytes.Buffer
	file *os.File // nil for a reference
	done bool
}

// ID implements raft.SnapshotSink.
func (s *snapshotSink) ID() string { return s.meta.ID }

// Write implements raft.SnapshotSink. It buffers the data in memory. Data that outgrows
// maxReferenceSize must be a database copy, so spill moves it to a file.
func (s *snapshotSink) Write(p []byte) (int, error) {
	if s.file == nil && s.buf.Len()+len(p) > maxReferenceSize {
		if err := s.spill(); err != nil {
			return 0, err
		}
	}
	if s.file != nil {
		return s.file.Write(p)
	}
	return s.buf.Write(p)
}

// Close stores the written data. A reference replaces the stored snapshot immediately. A database
// copy replaces the stored snapshot only after the copy has been installed (see adoptIncoming).
func (s *snapshotSink) Close() error {
	if s.done {
		return nil
	}
	s.done = true
	if s.file == nil && bytes.HasPrefix(s.buf.Bytes(), zstdMagic) {
		if err := s.spill(); err != nil { // only copies are compressed; this one was too small for Write to spill
			return err
		}
	}
	if s.file != nil {
		return s.storeIncoming()
	}
	s.meta.Size = int64(s.buf.Len())
	return s.save(snapshotKey, storedSnapshot{Meta: s.meta, Reference: s.buf.Bytes(), Through: s.appliedBeyond(s.meta.Index)})
}

// appliedBeyond returns the applied index if it is greater than the given index, and otherwise 0.
func (s snapshotStore) appliedBeyond(index uint64) uint64 {
	if a := s.n.machine.Applied(); a > index {
		return a
	}
	return 0
}

// save writes a snapshot to the stable store.
func (s snapshotStore) save(key []byte, snap storedSnapshot) error {
	raw, err := json.Marshal(snap)
	if err == nil {
		err = s.n.store.Set(key, raw)
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}

// Cancel discards the snapshot.
func (s *snapshotSink) Cancel() error {
	s.done = true
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}

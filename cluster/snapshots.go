package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// snapshotKey is where the log keeps the snapshot: it has no file of its own, and costs one write.
var snapshotKey = []byte("snapshot")

// largestReference bounds what a snapshot may be. A reference has some 30 bytes.
const largestReference = 4 << 10

// snapshots is raft's SnapshotStore for snapshots by reference. It keeps the last one: what it refers to is the state
// itself, so that an older one is of no use. What is for another node is a copy, made when it is sent.
type snapshots struct{ n *Node }

// kept is a snapshot in its form on disk.
type kept struct {
	Meta      raft.SnapshotMeta
	Reference []byte
	// Through is how far the state may be ahead of the log: a copy that came from another node is newer than what it stands for.
	Through uint64 `json:",omitempty"`
}

// last gives the snapshot, nil if there is none.
func (s snapshots) last() (*kept, error) {
	return s.read(snapshotKey)
}

// read reads what is kept under a key, nil if that is nothing.
func (s snapshots) read(key []byte) (*kept, error) {
	raw, err := s.n.store.Get(key)
	if err != nil || len(raw) == 0 {
		return nil, err
	}
	k := new(kept)
	if err := json.Unmarshal(raw, k); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return k, nil
}

// Create begins a snapshot.
func (s snapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{snapshots: s, meta: raft.SnapshotMeta{
		Version: v, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term, Configuration: c, ConfigurationIndex: at,
	}}, nil
}

// List gives the snapshot, if there is one.
func (s snapshots) List() ([]*raft.SnapshotMeta, error) {
	k, err := s.last()
	if err != nil || k == nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{&k.Meta}, nil
}

// Open gives a snapshot's contents: a copy that came from another node, if it is to be restored, else one for another node.
func (s snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if k, err := s.read(incomingKey); err != nil {
		return nil, nil, err
	} else if k != nil && k.Meta.ID == id {
		f, err := os.Open(filepath.Join(s.n.folder, incomingFile))
		if err != nil {
			return nil, nil, fmt.Errorf("open snapshot file: %w", err)
		}
		copied, err := unpack(f)
		if err != nil {
			return nil, nil, fmt.Errorf("open snapshot file: %w", err)
		}
		return &k.Meta, copied, nil
	}
	k, err := s.last()
	if err != nil {
		return nil, nil, err
	}
	if k == nil || k.Meta.ID != id {
		return nil, nil, fmt.Errorf("snapshot %q not found", id)
	}
	if !s.n.started.Load() {
		return &k.Meta, io.NopCloser(bytes.NewReader(k.Reference)), nil
	}
	return s.ship(k)
}

// sink takes a snapshot, and keeps it when it is closed: a reference, or a copy of another node's state.
type sink struct {
	snapshots
	meta raft.SnapshotMeta
	buf  bytes.Buffer
	file *os.File // nil for a reference
	done bool
}

// ID names the snapshot.
func (s *sink) ID() string { return s.meta.ID }

// Write adds to it.
func (s *sink) Write(p []byte) (int, error) {
	if s.file == nil && s.buf.Len()+len(p) > largestReference {
		if err := s.spill(); err != nil {
			return 0, err
		}
	}
	if s.file != nil {
		return s.file.Write(p)
	}
	return s.buf.Write(p)
}

// Close keeps the snapshot in the place of the one before. A copy is kept when it is the state (see installed).
func (s *sink) Close() error {
	if s.done {
		return nil
	}
	s.done = true
	if s.file == nil && bytes.HasPrefix(s.buf.Bytes(), packed) {
		if err := s.spill(); err != nil { // a copy as short as a reference
			return err
		}
	}
	if s.file != nil {
		return s.arrive()
	}
	s.meta.Size = int64(s.buf.Len())
	return s.keep(snapshotKey, kept{Meta: s.meta, Reference: s.buf.Bytes(), Through: s.ahead(s.meta.Index)})
}

// ahead is how far the state is ahead of an index, 0 if it is not.
func (s snapshots) ahead(index uint64) uint64 {
	if a := s.n.machine.Applied(); a > index {
		return a
	}
	return 0
}

// keep writes a snapshot into the log's file.
func (s snapshots) keep(key []byte, k kept) error {
	raw, err := json.Marshal(k)
	if err == nil {
		err = s.n.store.Set(key, raw)
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}

// Cancel drops the snapshot.
func (s *sink) Cancel() error {
	s.done = true
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}

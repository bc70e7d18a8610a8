package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/cluster/state"
	"shoal/internal/sys/atomicfile"
)

// ErrNotEmpty means that the data directory already belongs to a node.
var ErrNotEmpty = errors.New("directory already contains a node's data")

// firstTerm is the term of a restored log. The original cluster's terms do not matter, because none
// of its nodes belongs to the new cluster.
const firstTerm = 1

// stateName is the database's file name in the cluster directory.
const stateName = "state.db"

// keyTerm is Raft's unexported stable store key for the current term.
var keyTerm = []byte("CurrentTerm")

// WriteCopy writes a copy of the database for Restore, and returns the index of the last command in
// it. It does not block proposals. Until it returns, it uses as much extra disk space as the
// database.
func (n *Node) WriteCopy(w io.Writer) (index uint64, err error) { return n.machine.WriteCopy(w) }

// Restore creates a node in the given data directory from the database copy at path. It moves the
// copy into the directory and fully verifies it. The node has a new ID and an empty log, and is the
// only voter of a cluster with the given generation. The caller then starts it with Open.
//
// Restore returns ErrNotEmpty if the data directory already contains a node. Other errors come from
// package fsm or the file system. After an error the cluster directory may be incomplete.
func Restore(dataDir, path string, generation uint64, reg *state.Registry) (id string, index uint64, err error) {
	dir := filepath.Join(dataDir, dirName)
	if err := os.Mkdir(dir, 0o700); errors.Is(err, os.ErrExist) {
		return "", 0, fmt.Errorf("restore database: %w: %s", ErrNotEmpty, dir)
	} else if err != nil {
		return "", 0, fmt.Errorf("restore database: %w", err)
	}
	dbPath := filepath.Join(dir, stateName)
	// Move the copy into place, and flush it to the disk.
	if err := errors.Join(os.Rename(path, dbPath), atomicfile.Sync(dbPath)); err != nil {
		return "", 0, fmt.Errorf("restore database: %w", err)
	}
	index, reference, err := inspectCopy(dbPath, reg)
	if err != nil {
		return "", 0, err
	}
	ident := identity{identityVersion, uuid.NewString(), generation}
	if err := ident.save(dir); err != nil {
		return "", 0, err
	}
	voters := membership{Index: index, Servers: singleVoter(ident.ID)}
	if err := createLogAt(filepath.Join(dir, logFile), voters, firstTerm, reference); err != nil {
		return "", 0, fmt.Errorf("initialize raft log: %w", err)
	}
	return ident.ID, index, nil
}

// inspectCopy verifies a database copy by opening it. It returns the index of the last command in
// the copy and a snapshot reference to the copy.
func inspectCopy(path string, reg *state.Registry) (index uint64, reference []byte, err error) {
	m, err := fsm.Open(path, reg, fsm.Options{})
	if err != nil {
		return 0, nil, err
	}
	reference, err = takeReference(m)
	index = m.Applied()
	if err == nil && index == 0 {
		err = fmt.Errorf("%w: database copy is empty", fsm.ErrDamaged)
	}
	if err := errors.Join(err, m.Close()); err != nil {
		return 0, nil, fmt.Errorf("restore database: %w", err)
	}
	return index, reference, nil
}

// takeReference syncs a database to disk and returns a snapshot reference to it. A reference is the
// content of a Raft snapshot. Instead of the data, it holds only the index of the last command that
// is safely in the database file.
func takeReference(m *fsm.Machine) ([]byte, error) {
	var dst referenceSink
	s, err := m.Snapshot()
	if err == nil {
		err = s.Persist(&dst)
	}
	return dst.Bytes(), err
}

// referenceSink collects a snapshot reference in memory.
type referenceSink struct{ bytes.Buffer }

// ID implements raft.SnapshotSink.
func (*referenceSink) ID() string { return "" }

// Cancel implements raft.SnapshotSink.
func (*referenceSink) Cancel() error { return nil }

// Close implements raft.SnapshotSink.
func (*referenceSink) Close() error { return nil }

// createLogAt creates a log that contains only a snapshot, with the index and the servers of m.
func createLogAt(path string, m membership, term uint64, reference []byte) error {
	raw, err := json.Marshal(storedSnapshot{Reference: reference, Meta: raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: fmt.Sprintf("%d-%d", term, m.Index), Index: m.Index, Term: term,
		Configuration: raft.Configuration{Servers: m.Servers}, ConfigurationIndex: m.Index, Size: int64(len(reference)),
	}})
	if err != nil {
		return err
	}
	s, err := logstore.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.SetUint64(keyTerm, term), s.Set(snapshotKey, raw), s.Close())
}

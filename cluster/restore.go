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
)

// ErrNotEmpty says that a folder has a node already.
var ErrNotEmpty = errors.New("directory already contains a node's data")

// firstTerm is the term of a log that begins with a copy of a state: whatever terms the cluster had that the copy comes from,
// its nodes are none of the new one.
const firstTerm = 1

// stateName is the state's file in the folder cluster.
const stateName = "state.db"

// keyTerm is where raft keeps its term in the log's file; it exports no name for it.
var keyTerm = []byte("CurrentTerm")

// WriteCopy writes a copy of the state for Restore, and gives the index of the last command in it. Changes go on meanwhile. It
// takes the room of the state on the disk until it returns.
func (n *Node) WriteCopy(w io.Writer) (index uint64, err error) { return n.machine.WriteCopy(w) }

// Restore makes a node with a copy of a state, the file at path, which it moves: a new one, the only voter of a cluster of the
// generation, with an empty log behind the copy. Open opens it afterwards. The copy is checked as a whole: errors are those of
// fsm, ErrNotEmpty if the data folder has a node already, and those of the file system; the folder cluster of the data folder
// may then be there in part.
func Restore(data, path string, generation uint64, reg *state.Registry) (id string, index uint64, err error) {
	folder := filepath.Join(data, folderName)
	if err := os.Mkdir(folder, 0o700); errors.Is(err, os.ErrExist) {
		return "", 0, fmt.Errorf("restore database: %w: %s", ErrNotEmpty, folder)
	} else if err != nil {
		return "", 0, fmt.Errorf("restore database: %w", err)
	}
	file := filepath.Join(folder, stateName)
	if err := errors.Join(os.Rename(path, file), syncFile(file)); err != nil {
		return "", 0, fmt.Errorf("restore database: %w", err)
	}
	index, reference, err := inspectCopy(file, reg)
	if err != nil {
		return "", 0, err
	}
	i := identity{identityVersion, uuid.NewString(), generation}
	if err := i.save(folder); err != nil {
		return "", 0, err
	}
	if err := beginBehind(filepath.Join(folder, logFile), i.ID, index, reference); err != nil {
		return "", 0, fmt.Errorf("initialize raft log: %w", err)
	}
	return i.ID, index, nil
}

// syncFile makes a file that others have written durable.
func syncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// inspectCopy opens a copy, which checks all of it, and gives the index of the last command in it and the reference to it.
func inspectCopy(path string, reg *state.Registry) (index uint64, reference []byte, err error) {
	m, err := fsm.Open(path, reg, fsm.Options{})
	if err != nil {
		return 0, nil, err
	}
	var into referenceSink
	s, err := m.Snapshot()
	if err == nil {
		err = s.Persist(&into)
	}
	index = m.Applied()
	if err == nil && index == 0 {
		err = fmt.Errorf("%w: database copy is empty", fsm.ErrDamaged)
	}
	if err := errors.Join(err, m.Close()); err != nil {
		return 0, nil, fmt.Errorf("restore database: %w", err)
	}
	return index, into.Bytes(), nil
}

// referenceSink takes a snapshot by reference, for no store.
type referenceSink struct{ bytes.Buffer }

// ID implements raft.SnapshotSink.
func (*referenceSink) ID() string { return "" }

// Cancel implements raft.SnapshotSink.
func (*referenceSink) Cancel() error { return nil }

// Close implements raft.SnapshotSink.
func (*referenceSink) Close() error { return nil }

// beginBehind makes a log that has nothing but a snapshot, which is the state up to an index, and one voter.
func beginBehind(path, id string, index uint64, reference []byte) error {
	raw, err := json.Marshal(kept{Reference: reference, Meta: raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: fmt.Sprintf("%d-%d", firstTerm, index), Index: index, Term: firstTerm,
		Configuration:      raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id), Address: raft.ServerAddress(id)}}},
		ConfigurationIndex: index, Size: int64(len(reference)),
	}})
	if err != nil {
		return err
	}
	s, err := logstore.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.SetUint64(keyTerm, firstTerm), s.Set(snapshotKey, raw), s.Close())
}

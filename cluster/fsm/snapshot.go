package fsm

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// A Raft snapshot normally contains the whole state. Here it is usually just a reference: one line of
// text with the log index up to which the database file is durable. referencePrefix starts that
// line. The index and a newline follow.
const referencePrefix = "SHOALREF1 "

func formatReference(index uint64) string { return fmt.Sprintf("%s%d\n", referencePrefix, index) }

// parseReference is the inverse of formatReference, and accepts no other spelling.
func parseReference(text string) (index uint64, err error) {
	digits, _ := strings.CutPrefix(strings.TrimSuffix(text, "\n"), referencePrefix)
	if index, err = strconv.ParseUint(digits, 10, 64); err != nil {
		return 0, fmt.Errorf("invalid snapshot reference %q", text)
	}
	if formatReference(index) != text {
		return 0, fmt.Errorf("invalid snapshot reference %q", text)
	}
	return index, nil
}

// ReferenceIndex returns the index that a database must have reached to match a snapshot reference.
func ReferenceIndex(reference []byte) (uint64, error) { return parseReference(string(reference)) }

// snapshot is a Raft snapshot that contains no data. It refers to the database file, and states
// that the file is durable at least up to this log index.
type snapshot uint64

// Persist writes the reference.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := io.WriteString(sink, formatReference(uint64(s))); err != nil {
		return errors.Join(fmt.Errorf("write snapshot: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}

// Snapshot makes all applied entries durable and returns a reference to them. It checkpoints the
// WAL or, if readers prevent that, syncs the WAL with an extra commit.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	m.lockWriter()
	defer m.writeMu.Unlock()
	if err := m.checkUsable(); err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	if err := m.sync(context.Background()); err != nil {
		if isStorageError(err) && !isTransient(err, m.path) {
			m.stop(err)
		}
		return nil, err
	}
	return snapshot(m.Applied()), nil
}

// sync makes all committed transactions durable.
func (m *Machine) sync(ctx context.Context) (err error) {
	set := func(pragma string) error {
		if _, err := m.w.conn.ExecContext(ctx, "PRAGMA "+pragma); err != nil {
			return fmt.Errorf("set %s: %w", pragma, err)
		}
		return nil
	}
	// Do not wait for readers, because Raft cannot apply entries meanwhile.
	if err := set("busy_timeout = 0"); err != nil {
		return err
	}
	// Afterwards, restore the writer's usual settings (writerPragmas).
	defer func() { err = errors.Join(err, set("busy_timeout = 5000"), set("synchronous = normal")) }()
	if err := set("synchronous = full"); err != nil {
		return err
	}
	var busy, walPages, checkpointed int
	if err := m.w.conn.QueryRowContext(ctx, `PRAGMA wal_checkpoint(truncate)`).Scan(&busy, &walPages, &checkpointed); err != nil {
		return fmt.Errorf("checkpoint WAL: %w", err)
	}
	if busy == 0 {
		return nil
	}
	// Readers blocked the checkpoint. With synchronous=full, any commit syncs the WAL instead.
	if _, err := m.w.conn.ExecContext(ctx, `UPDATE meta SET synced = applied`); err != nil {
		return fmt.Errorf("sync WAL: %w", err)
	}
	return nil
}

// Restore installs a snapshot, which is either a reference (see Snapshot) or a full copy (see
// WriteCopy). For a reference, it only checks that the database is recent enough, and returns
// ErrBehind otherwise. A copy replaces the database while readers wait. A corrupt copy causes
// ErrDamaged and changes nothing.
func (m *Machine) Restore(rc io.ReadCloser) error {
	defer rc.Close()
	m.lockWriter()
	defer m.writeMu.Unlock()
	if err := m.checkUsable(); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	r := bufio.NewReader(rc)
	head, err := r.Peek(len(referencePrefix))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if string(head) != referencePrefix {
		return m.restoreCopy(r)
	}
	// 64 bytes are more than enough for the prefix, a 20-digit index and the newline.
	text, err := io.ReadAll(io.LimitReader(r, 64))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	index, err := parseReference(string(text))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if applied := m.Applied(); applied < index {
		return fmt.Errorf("%w: %s is at index %d, but the snapshot is at index %d. Restore the whole data directory from a backup; "+
			"in a cluster, empty this node's data directory and rejoin instead", ErrBehind, m.path, applied, index)
	}
	return nil
}

package fsm

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"shoal/cluster/state"
)

// Read calls f with a consistent view of the state. It blocks while the database is being replaced,
// but works while the disk is full. It returns state.ErrUnavailable if the machine has stopped or
// is closed. f must not read or propose through the machine.
func (m *Machine) Read(ctx context.Context, f func(state.Querier) error) error {
	m.poolMu.RLock()
	defer m.poolMu.RUnlock()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	tx, err := m.pool.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return fmt.Errorf("read database: %w", err)
	}
	defer tx.Rollback() //nolint:errcheck // it only reads
	if err := f(m.tables.wrap(tx, m.Versions())); err != nil {
		if isCorrupt(err) {
			m.stop(damagedError(m.path, err.Error()))
		}
		return err
	}
	return nil
}

// Hash verifies all rows, and returns the state's hash and the index of the last applied command.
// The hash is the same on all nodes that have applied the same entries, regardless of CPU
// architecture and batching. If the rows do not match the checksum, Hash stops the machine and
// returns ErrDamaged.
//
// For 100,000 videos it takes 0.3 s on a server core. CheckCommand provides the same hash without a
// scan.
func (m *Machine) Hash(ctx context.Context) (hash string, index uint64, err error) {
	err = m.Read(ctx, func(q state.Querier) error {
		cp, err := readCheckpoint(ctx, q)
		if err != nil {
			return wrapDBError(m.path, "hash database", err)
		}
		if err := verifyRows(ctx, q, m.path, cp); err != nil {
			return err
		}
		hash, index = cp.hash(), cp.applied
		return nil
	})
	if err != nil {
		if errors.Is(err, ErrDamaged) {
			m.stop(err)
		}
		return "", 0, err
	}
	return hash, index, nil
}

// CheckCommand returns the command with which the leader makes the other nodes compare their states
// with its own. It scans no rows, because the machine updates the checksum with every change. Each
// node keeps only its last 1,024 hashes (hashHistory), and only in memory. A node skips the
// comparison if it no longer has the hash for the command's index.
//
// Different SQLite versions may store different text for an altered table, which changes the hash.
// The cluster therefore migrates its schemas only when all nodes run the same version.
func (m *Machine) CheckCommand(context.Context) (state.Command, error) {
	if err := m.checkUsable(); err != nil {
		return nil, stoppedError(err)
	}
	current := m.current.Load()
	return Check{current.applied, current.hash()}, nil
}

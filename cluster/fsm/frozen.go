package fsm

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"os"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// A preview is an open transaction that shows the effect of an uncommitted command (see
// Machine.Preview). Each write rolls the preview back, and applying a long command again takes many
// seconds on a small computer. Before a write, a slow preview is therefore "frozen": it is copied to
// a file, which serves reads until the preview has been rebuilt.

const (
	// minFrozenCost is the time to apply a preview below which it is not frozen. Readers simply
	// wait for such a preview to be applied again.
	minFrozenCost = 100 * time.Millisecond
	// freezeRate estimates how many bytes of a database are copied in a second.
	freezeRate = 50 << 20
	// freezeMargin is the disk space in bytes that a frozen preview leaves for writes.
	freezeMargin = 32 << 20
	// frozenSuffix ends the name of a frozen preview's file. It begins with outgoingSuffix, because
	// every version of Shoal deletes such files at startup, so a crash leaves nothing behind.
	frozenSuffix = outgoingSuffix + "-preview"
)

// frozenPreview is a read-only copy of a preview that has ended.
type frozenPreview struct {
	command state.Command
	summary stateSummary
	db      *sql.DB
}

// ReadPreview calls f with the state as it would be after the command that latest returns. It calls
// latest only once it holds the preview's lock. While RefreshPreviews runs, ReadPreview may use a
// frozen preview instead of waiting for writes and for a slow command to be applied again. In that
// case f sees the command's effect on the state as it was before those writes.
func (m *Machine) ReadPreview(latest func() state.Command, now time.Time, f func(state.Querier) error) error {
	if done, err := m.readAvailable(latest, now, f); done {
		return err
	}
	return m.previewLatest(latest, now, func(q state.Querier, _ any, _ error) error { return f(q) })
}

// readAvailable calls f if the open or the frozen preview shows the latest command, and reports
// whether it did.
func (m *Machine) readAvailable(latest func() state.Command, now time.Time, f func(state.Querier) error) (done bool, err error) {
	m.previewMu.Lock()
	defer m.previewMu.Unlock()
	if err := m.checkUsable(); err != nil {
		return true, stoppedError(err)
	}
	c := latest()
	if p := m.preview; p != nil && isEquivalent(c, p.command) {
		p.command = c
		return true, m.usePreview(now, f)
	}
	frozen := m.frozen
	if frozen == nil || !isEquivalent(c, frozen.command) {
		m.dropFrozen()
		return false, nil
	}
	frozen.command = c
	tx, err := frozen.db.BeginTx(context.Background(), &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return false, nil // the copy is unusable, so the caller builds a new preview instead
	}
	defer tx.Rollback() //nolint:errcheck // it only reads
	return true, f(state.NewTx(tx, frozen.summary.applied, now, frozen.summary.versions))
}

// isEquivalent reports whether c does exactly what the earlier command does.
func isEquivalent(c, earlier state.Command) bool {
	// remainder returns what c does in addition to earlier. ok is false if c does not continue earlier.
	rest, ok := remainder(c, earlier)
	return ok && rest == nil
}

// RefreshPreviews lets ReadPreview use a frozen preview until ctx ends. It soon replaces each one with
// a current preview of the latest command, and then calls onRefresh. Only one call may run at a time.
func (m *Machine) RefreshPreviews(ctx context.Context, latest func() state.Command, now func() time.Time, onRefresh func()) {
	onFrozen := make(chan time.Duration, 1)
	m.setOnFrozen(onFrozen)
	defer m.setOnFrozen(nil)
	for {
		select {
		case <-ctx.Done():
			return
		case cost := <-onFrozen:
			// Wait for as long as the preview took to apply. The command is often committed during
			// that time, and rebuilding the preview would only delay the commit.
			if retry.Sleep(ctx, cost) != nil {
				return
			}
		}
		if err := m.previewLatest(latest, now(), func(state.Querier, any, error) error { return nil }); err != nil {
			// Setting the same channel again drops the frozen preview. Readers then apply the command
			// themselves and get the error, instead of reading outdated data.
			m.setOnFrozen(onFrozen)
		}
		onRefresh()
	}
}

// setOnFrozen sets m.onFrozen, and drops the frozen preview.
func (m *Machine) setOnFrozen(c chan time.Duration) {
	m.previewMu.Lock()
	defer m.previewMu.Unlock()
	m.onFrozen = c
	m.dropFrozen()
}

// freezePreview copies the open preview to a file, and asks RefreshPreviews to rebuild the preview.
// It does nothing if no preview is open, a frozen one exists, RefreshPreviews is not running, or the
// machine has stopped. It also does nothing if applying the command again is quick or is faster than
// copying, or if the disk lacks space. The caller must hold m.previewMu.
func (m *Machine) freezePreview() {
	p := m.preview
	isWanted := p != nil && m.frozen == nil && m.onFrozen != nil && m.checkUsable() == nil
	if !isWanted || m.previewCost < minFrozenCost {
		return
	}
	var size uint64
	err := p.tx.QueryRow(`SELECT page_count * page_size FROM pragma_page_count, pragma_page_size`).Scan(&size)
	if err != nil {
		return
	}
	copyingIsSlower := float64(size)/freezeRate > m.previewCost.Seconds()
	if copyingIsSlower || freeSpace(m.path) < size+freezeMargin {
		return
	}
	path := m.path + frozenSuffix
	if err := copyPages(p.tx, path); err != nil {
		m.log.Warn("failed to copy the preview; reads wait until it is applied again", "error", err)
		_ = os.Remove(path)
		return
	}
	db := openPool(1, connector{newDriver(), dsn(path, readerPragmas, "mode=ro", "immutable=1")})
	m.frozen = &frozenPreview{command: p.command, summary: p.stateSummary, db: db}
	select {
	case m.onFrozen <- m.previewCost:
	default: // a refresh is due already
	}
}

// copyPages writes a database as a transaction sees it. SQLite's backups and VACUUM INTO cannot read
// uncommitted changes.
func copyPages(tx *sql.Tx, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 256<<10)
	err = state.Each(context.Background(), tx, "pages", func(r state.Row) error {
		var page sql.RawBytes
		if err := r.Scan(&page); err != nil {
			return err
		}
		_, err := w.Write(page)
		return err
	}, `SELECT data FROM sqlite_dbpage ORDER BY pgno`)
	return errors.Join(err, w.Flush(), f.Close())
}

// dropFrozen removes the frozen preview, if there is one. The caller must hold m.previewMu.
func (m *Machine) dropFrozen() {
	if m.frozen != nil {
		_ = m.frozen.db.Close()
		_ = os.Remove(m.path + frozenSuffix) // if this fails, the next Open removes the file
		m.frozen = nil
	}
}

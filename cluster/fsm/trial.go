package fsm

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"shoal/cluster/state"
)

// Trial calls f with a view of the state in which it can try commands. It changes nothing. If base is not
// nil, the view is the preview of that command. Writes wait for f, which must not use the machine.
func (m *Machine) Trial(base state.Command, now time.Time, f func(state.Trial) error) error {
	if base != nil {
		return m.Preview(base, now, func(q state.Querier, _ any, _ error) error { return f(trial{q, m.preview, now}) })
	}
	m.lockWriter()
	defer m.writeMu.Unlock()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	tx, err := m.w.conn.BeginTx(context.Background(), nil)
	if err != nil {
		return fmt.Errorf("begin trial: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // if it stays open, the next write fails to begin its transaction
	p := &preview{batch: batch{m: m, w: m.w, tx: tx, stateSummary: *m.current.Load()}}
	return f(trial{state.NewTx(tx, p.applied, now, p.versions), p, now})
}

// trial implements state.Trial in the transaction of a preview.
type trial struct {
	state.Querier
	base *preview
	now  time.Time
}

func (t trial) Try(c state.Command, f func(state.ChangedRows) error) (err error) {
	p, w := *t.base, t.base.w // the copy takes the command's result and index
	if _, err := p.tx.Exec(`SAVEPOINT trial`); err != nil {
		return fmt.Errorf("try %s: %w", c.Kind(), err)
	}
	layout, rowSum := w.layout, w.rowSum
	defer func() {
		_, undoErr := p.tx.Exec(`ROLLBACK TO trial; RELEASE trial`)
		w.layout, w.rowSum, w.err = layout, rowSum, nil
		err = cmp.Or(err, undoErr)
	}()
	changes := state.ChangedRows{Deleted: map[string][]int64{}, Updated: map[string][]int64{}}
	w.changes = &changes
	err = p.applyCommand(c, t.now)
	w.changes = nil
	if err != nil {
		return fmt.Errorf("try %s: %w", c.Kind(), err)
	}
	if p.result.Err != nil {
		return f(state.ChangedRows{})
	}
	return f(changes)
}

// recordChange adds a row that is about to change to w.changes.
func (w *writer) recordChange(d *sqlite.SQLitePreUpdateData) {
	switch d.Op {
	case sqlite3.SQLITE_DELETE:
		w.changes.Deleted[d.TableName] = append(w.changes.Deleted[d.TableName], d.OldRowID)
	case sqlite3.SQLITE_UPDATE:
		w.changes.Updated[d.TableName] = append(w.changes.Updated[d.TableName], d.OldRowID)
	}
}

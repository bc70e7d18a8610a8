package fsm

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// preview is an open transaction in which a command has been applied. It is never committed.
type preview struct {
	batch
	command state.Command
	result  Result
}

// An Extension is a command that may do what an earlier command does, and then more. Preview applies
// only that remainder, so a command that grows costs no more each time.
type Extension interface {
	// After returns the remainder, or nil if there is none. It returns false if the command does not
	// begin with the earlier one.
	After(earlier state.Command) (rest state.Command, ok bool)
}

// Preview calls f with the result of a command and with the state as it would be afterwards. It
// changes nothing. If the command fails, f sees the current state. The result of an Extension may be
// that of its last remainder.
//
// The command must be a pointer, and must not be modified. It is applied again only after the state
// has changed or another command was previewed. Calls run one at a time and wait for writes, so f
// must not use the machine.
func (m *Machine) Preview(c state.Command, now time.Time, f func(q state.Querier, value any, failure error) error) error {
	m.writeMu.Lock()
	defer m.writeMu.Unlock()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	if !m.reusePreview(c, now) {
		m.endPreview()
		if err := m.beginPreview(c, now); err != nil {
			m.endPreview()
			return fmt.Errorf("preview %s: %w", c.Kind(), err)
		}
	}
	p := m.preview
	// A Tx ignores contexts, so a canceled request cannot interrupt the shared transaction.
	err := f(state.NewTx(p.tx, p.applied, now, p.versions), p.result.Value, p.result.Err)
	if err != nil && isStorageError(err) { // SQLite may have rolled the transaction back
		m.endPreview()
	}
	return err
}

// reusePreview reports whether the open preview shows c, if necessary after applying c's remainder.
func (m *Machine) reusePreview(c state.Command, now time.Time) bool {
	p := m.preview
	if p == nil {
		return false
	}
	if p.command == c {
		return true
	}
	extension, ok := c.(Extension)
	if !ok || p.result.Err != nil {
		return false
	}
	rest, ok := extension.After(p.command)
	if !ok {
		return false
	}
	p.command = c
	if rest == nil {
		return true
	}
	err := p.applyCommand(rest, now)
	return err == nil && p.result.Err == nil
}

func (m *Machine) beginPreview(c state.Command, now time.Time) (err error) {
	p := &preview{batch: batch{m: m, w: m.w, layoutBefore: m.w.layout, stateSummary: *m.current.Load()}, command: c}
	if p.tx, err = m.w.conn.BeginTx(context.Background(), nil); err != nil {
		return err
	}
	m.preview = p
	return p.applyCommand(c, now)
}

// applyCommand applies a copy of c, and stores its result.
func (p *preview) applyCommand(c state.Command, now time.Time) error {
	data, err := p.m.reg.Encode(c, now)
	if err != nil {
		return err
	}
	e := entry{index: p.applied + 1}
	e.command, e.time, e.err = p.m.reg.Decode(data)
	p.result, err = p.applyEntry(e)
	p.result.Err = cmp.Or(p.result.Err, p.stopErr)
	return err
}

// endPreview rolls back the preview, if there is one. The caller must hold m.writeMu.
func (m *Machine) endPreview() {
	if p := m.preview; p != nil {
		_ = p.tx.Rollback() // if it stays open, the next write fails to begin its transaction
		m.w.layout, m.w.rowSum, m.w.err, m.preview = p.layoutBefore, m.current.Load().rowSum, nil, nil
	}
}

// lockWriter locks m.writeMu and makes the writer available.
func (m *Machine) lockWriter() {
	m.writeMu.Lock()
	m.endPreview()
}

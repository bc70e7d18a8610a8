package fsm

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// A preview shows what the state would be after a command that has not been committed. The command is
// applied in a transaction that stays open for later reads, and that the next real write rolls back.
//
// A previewed command may grow. If the open preview shows the changes A and B, and the next command
// consists of A, B and C, only C is applied. C is called the remainder. A frozen preview is a file
// copy of a slow preview, which serves reads while that preview is rebuilt.

// preview is an open transaction in which a command has been applied. It is never committed.
type preview struct {
	batch
	command state.Command
	result  Result
}

// An Extension is a command that may consist of an earlier command's changes followed by more. Preview
// applies only the additional changes, so its cost does not grow with the length of the command.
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
// must not use the machine. If f returns an error, the remainder that this call has applied is undone,
// so that the earlier command need not be applied again.
func (m *Machine) Preview(c state.Command, now time.Time, f func(q state.Querier, value any, failure error) error) error {
	return m.previewLatest(func() state.Command { return c }, now, f)
}

// previewLatest is like Preview, but chooses the command once it is this call's turn.
func (m *Machine) previewLatest(latest func() state.Command, now time.Time, f func(state.Querier, any, error) error) error {
	m.writeMu.Lock()
	defer m.writeMu.Unlock()
	m.awaitPauseInWrites()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	m.previewMu.Lock()
	defer m.previewMu.Unlock()
	c := latest()
	// beforeRemainder is set only if a remainder was applied to the open preview. That remainder is
	// kept or undone below, depending on whether f succeeds.
	beforeRemainder, reused := m.reusePreview(c, now)
	if !reused {
		if err := m.rebuildPreview(c, now); err != nil {
			return fmt.Errorf("preview %s: %w", c.Kind(), err)
		}
	}
	result := m.preview.result
	err := m.usePreview(now, func(q state.Querier) error { return f(q, result.Value, result.Err) })
	if beforeRemainder != nil && m.preview != nil {
		keep := err == nil
		m.finishRemainder(beforeRemainder, keep)
	}
	if err == nil {
		m.dropFrozen()
	}
	return err
}

// usePreview calls f with the open preview. The caller must hold m.previewMu.
func (m *Machine) usePreview(now time.Time, f func(state.Querier) error) error {
	p := m.preview
	// A Tx ignores contexts, so a canceled request cannot interrupt the shared transaction.
	err := f(state.NewTx(p.tx, p.applied, now, p.versions))
	if err != nil && isStorageError(err) { // SQLite may have rolled the transaction back
		m.endPreview()
	}
	return err
}

// writePause is the time without a write after which a node has probably caught up with the log.
const writePause = 50 * time.Millisecond

// awaitPauseInWrites lets a series of writes finish before a slow preview is applied again, because
// each write discards the preview. It returns at once if a preview is still open, or if applying the
// last preview took no more than two writePauses. It waits no longer than applying that preview took.
// The caller must hold m.writeMu, which is unlocked during the wait.
func (m *Machine) awaitPauseInWrites() {
	m.previewMu.Lock()
	isOpen, deadline := m.preview != nil, time.Now().Add(m.previewCost)
	m.previewMu.Unlock()
	for !isOpen && time.Until(deadline) > 2*writePause {
		applied := m.Applied()
		m.writeMu.Unlock()
		time.Sleep(writePause)
		m.writeMu.Lock()
		if m.Applied() == applied {
			return
		}
	}
}

// remainder returns what c does after an earlier command, like Extension.After.
func remainder(c, earlier state.Command) (rest state.Command, ok bool) {
	if c == earlier {
		return nil, true
	}
	if extension, ok := c.(Extension); ok {
		return extension.After(earlier)
	}
	return nil, false
}

// reusePreview tries to make the open preview show c, and reports whether it succeeded. If it had to
// apply a remainder for that, it also returns a copy of the preview from before the remainder. The
// caller must pass that copy to finishRemainder.
func (m *Machine) reusePreview(c state.Command, now time.Time) (beforeRemainder *preview, ok bool) {
	p := m.preview
	if p == nil {
		return nil, false
	}
	rest, ok := remainder(c, p.command)
	if !ok { // c does not continue the previewed command
		return nil, false
	}
	// A failed command changed nothing, so a remainder cannot build on it. If c is that very command,
	// however, the preview of its failure is still valid.
	continuesFailedCommand := p.command != c && p.result.Err != nil
	if continuesFailedCommand {
		return nil, false
	}
	if rest == nil {
		p.command = c
		return nil, true
	}
	if _, err := p.tx.Exec(`SAVEPOINT remainder`); err != nil {
		return nil, false
	}
	beforeRemainder = new(*p)
	p.command = c
	began := time.Now()
	// If the remainder fails, report that the preview cannot be reused. The caller then rolls it back
	// and applies all of c, which yields the error again if it is real.
	if err := p.applyCommand(rest, now); err != nil {
		return nil, false
	}
	if p.result.Err != nil {
		return nil, false
	}
	m.previewCost += time.Since(began)
	return beforeRemainder, true
}

// finishRemainder keeps or undoes the remainder that reusePreview has applied. Its first
// parameter is the copy of the preview that reusePreview returned.
func (m *Machine) finishRemainder(beforeRemainder *preview, keep bool) {
	var err error
	if !keep {
		_, err = beforeRemainder.tx.Exec(`ROLLBACK TO remainder`)
		m.preview, m.w.rowSum = beforeRemainder, beforeRemainder.rowSum
	}
	if err == nil {
		_, err = beforeRemainder.tx.Exec(`RELEASE remainder`)
	}
	if err != nil {
		m.endPreview()
	}
}

// rebuildPreview applies all of c. The caller must hold m.writeMu and m.previewMu. The latter is
// unlocked meanwhile, so that a frozen preview can be read.
func (m *Machine) rebuildPreview(c state.Command, now time.Time) (err error) {
	m.endPreview()
	p := &preview{batch: batch{m: m, w: m.w, layoutBefore: m.w.layout, stateSummary: *m.current.Load()}, command: c}
	if p.tx, err = m.w.conn.BeginTx(context.Background(), nil); err != nil {
		return err
	}
	began := time.Now()
	m.previewMu.Unlock()
	err = p.applyCommand(c, now)
	m.previewMu.Lock()
	m.preview, m.previewCost = p, time.Since(began)
	if err != nil {
		m.endPreview()
	}
	return err
}

// applyCommand applies a copy of c, and stores its result.
func (p *preview) applyCommand(c state.Command, now time.Time) error {
	// Encode and decode the command, so that it is applied exactly as it would be from the log.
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

// endPreview rolls back the preview, if there is one. The caller must hold m.previewMu.
func (m *Machine) endPreview() {
	if p := m.preview; p != nil {
		_ = p.tx.Rollback() // if it stays open, the next write fails to begin its transaction
		m.w.layout, m.w.rowSum, m.w.err = p.layoutBefore, m.current.Load().rowSum, nil
		m.preview = nil
	}
}

// lockWriter locks m.writeMu and ends any preview, because a preview occupies the writer's
// connection. A slow preview is copied first (see freezePreview).
func (m *Machine) lockWriter() {
	m.writeMu.Lock()
	m.previewMu.Lock()
	defer m.previewMu.Unlock()
	m.freezePreview()
	m.endPreview()
}

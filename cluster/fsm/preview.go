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
// must not use the machine. If f returns an error, the remainder that this call has applied is undone,
// so that the earlier command need not be applied again.
func (m *Machine) Preview(c state.Command, now time.Time, f func(q state.Querier, value any, failure error) error) error {
	m.writeMu.Lock()
	defer m.writeMu.Unlock()
	m.awaitPauseInWrites()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	earlier, ok := m.reusePreview(c, now)
	if !ok {
		m.endPreview()
		began := time.Now()
		err := m.beginPreview(c, now)
		m.previewCost = time.Since(began)
		if err != nil {
			m.endPreview()
			return fmt.Errorf("preview %s: %w", c.Kind(), err)
		}
	}
	p := m.preview
	// A Tx ignores contexts, so a canceled request cannot interrupt the shared transaction.
	err := f(state.NewTx(p.tx, p.applied, now, p.versions), p.result.Value, p.result.Err)
	switch {
	case err != nil && isStorageError(err): // SQLite may have rolled the transaction back
		m.endPreview()
	case earlier != nil:
		m.finishRemainder(earlier, err == nil)
	}
	return err
}

// writePause is the time without a write after which a node has probably caught up with the log.
const writePause = 50 * time.Millisecond

// awaitPauseInWrites lets a series of writes finish before a slow preview is applied again, because
// each write discards the preview. It waits no longer than the preview takes, and unlocks m.writeMu
// meanwhile.
func (m *Machine) awaitPauseInWrites() {
	deadline := time.Now().Add(m.previewCost)
	for m.preview == nil && time.Until(deadline) > 2*writePause {
		applied := m.Applied()
		m.writeMu.Unlock()
		time.Sleep(writePause)
		m.writeMu.Lock()
		if m.Applied() == applied {
			return
		}
	}
}

// reusePreview reports whether the open preview shows c, if necessary after applying c's remainder.
// In that case it also returns the preview as it was, which must be passed to finishRemainder.
func (m *Machine) reusePreview(c state.Command, now time.Time) (earlier *preview, ok bool) {
	p := m.preview
	if p == nil {
		return nil, false
	}
	if p.command == c {
		return nil, true
	}
	extension, ok := c.(Extension)
	if !ok || p.result.Err != nil {
		return nil, false
	}
	rest, ok := extension.After(p.command)
	if !ok {
		return nil, false
	}
	if rest == nil {
		p.command = c
		return nil, true
	}
	if _, err := p.tx.Exec(`SAVEPOINT remainder`); err != nil {
		return nil, false
	}
	earlier = new(*p)
	p.command = c
	if err := p.applyCommand(rest, now); err != nil || p.result.Err != nil {
		return nil, false
	}
	return earlier, true
}

// finishRemainder keeps or undoes what the preview has applied since it was earlier.
func (m *Machine) finishRemainder(earlier *preview, keep bool) {
	var err error
	if !keep {
		_, err = earlier.tx.Exec(`ROLLBACK TO remainder`)
		m.preview, m.w.rowSum = earlier, earlier.rowSum
	}
	if err == nil {
		_, err = earlier.tx.Exec(`RELEASE remainder`)
	}
	if err != nil {
		m.endPreview()
	}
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

//go:build !linux

package sandbox

import (
	"errors"
	"os/exec"
)

// possible is empty, because sandboxing is implemented only for Linux.
const possible wall = 0

func start(cmd *exec.Cmd, _ Limits, _ wall, _ ...string) (*Process, error) {
	p := &Process{cmd: cmd, over: make(chan struct{}), ended: make(chan struct{})}
	close(p.ended)
	return p, cmd.Start()
}

func landlockProtects(string, []string) (bool, error) { return false, errors.ErrUnsupported }

// Pause and Resume do nothing.
func (p *Process) Pause() error  { return nil }
func (p *Process) Resume() error { return nil }

//go:build !linux

package sandbox

import (
	"errors"
	"os/exec"
)

// supported is empty, because sandboxing is implemented only for Linux.
const supported protection = 0

func start(cmd *exec.Cmd, _ Limits, _ protection, _ ...string) (*Process, error) {
	p := &Process{cmd: cmd, exited: make(chan struct{}), ended: make(chan struct{})}
	close(p.ended)
	return p, cmd.Start()
}

func landlockProtects(string, []string) (bool, error) { return false, errors.ErrUnsupported }

// Pause does nothing on this system.
func (p *Process) Pause() error { return nil }

// Resume does nothing on this system.
func (p *Process) Resume() error { return nil }

package helper

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"time"
)

// Runner runs a program and returns its standard output. Tests supply their own, so that they never
// reconfigure or reboot the machine.
type Runner func(ctx context.Context, name string, args ...string) ([]byte, error)

// Run is the Runner that starts real programs. Its error includes the end of the program's standard
// error, but not the arguments.
func Run(ctx context.Context, name string, args ...string) ([]byte, error) {
	const maxStderrBytes = 1000
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = &stderr
	cmd.WaitDelay = 5 * time.Second // a child of the program may keep the pipes open
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}
	if text := bytes.TrimSpace(stderr.Bytes()); len(text) > 0 {
		return out, fmt.Errorf("%s: %w: %s", name, err, text[max(0, len(text)-maxStderrBytes):])
	}
	return out, fmt.Errorf("%s: %w", name, err)
}

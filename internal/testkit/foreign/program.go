// Package foreign runs third-party servers for tests. It finds the programs that make has
// installed, starts them, and stops them when the test ends.
package foreign

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// toolsDir is where make puts programs.
const toolsDir = "build/tools/"

// Tool returns the path of a program or directory that make has installed.
func Tool(tb testing.TB, name string) string {
	tb.Helper()
	testenv.Needs(tb, name)
	path := testenv.Path(toolsDir + name)
	if _, err := os.Stat(path); err != nil {
		testenv.Missing(tb, "%s is not installed; run make deps, or make soak for a soak test", name)
	}
	return path
}

// ListeningProbe returns a function that reports whether address accepts TCP connections.
func ListeningProbe(address string) func() bool {
	return func() bool {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
}

// Program is a running process. Its output is logged if the test fails.
type Program struct {
	process *os.Process
	ended   chan struct{}

	mu  sync.Mutex
	log bytes.Buffer
}

// Start starts c and waits until the ready function returns true. It fails the test if that takes
// longer than the timeout.
func Start(tb testing.TB, c *exec.Cmd, ready func() bool, timeout time.Duration) *Program {
	tb.Helper()
	p := &Program{ended: make(chan struct{})}
	c.Stdout, c.Stderr = p, p
	c.SysProcAttr = testenv.KillWithParent()
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Pdeathsig kills the program when this thread exits
		defer close(p.ended)
		err := c.Start()
		started <- err
		if err == nil {
			_ = c.Wait() // killed
		}
	}()
	assert.NoError(tb, <-started)
	p.process = c.Process
	tb.Cleanup(func() {
		p.Kill()
		if tb.Failed() {
			tb.Logf("output of %s:\n%s", filepath.Base(c.Path), p.Log())
		}
	})
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(timeout)
	for !ready() {
		select {
		case <-ticker.C:
		case <-p.ended:
			tb.Fatalf("%s exited during start-up", filepath.Base(c.Path))
		case <-deadline:
			tb.Fatalf("%s is not ready after %v", filepath.Base(c.Path), timeout)
		}
	}
	return p
}

// Kill kills the process, if it is still running, and waits for it.
func (p *Program) Kill() {
	_ = p.process.Kill()
	<-p.ended
}

// PID returns the process ID.
func (p *Program) PID() int { return p.process.Pid }

// Log returns the program's output so far.
func (p *Program) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.String()
}

// Write records the program's output.
func (p *Program) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(b)
}

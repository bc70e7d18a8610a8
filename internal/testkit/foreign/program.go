// Package foreign owns the servers of others that tests run: it finds them where make has put them, starts them, and ends them with the
// test.
//
// Each program has a goroutine that waits for its end. It never fakes an answer.
package foreign

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// tools is where make puts programs.
const tools = "build/tools/"

// Tool is the path of one of them, or of a folder with one.
func Tool(tb testing.TB, name string) string {
	tb.Helper()
	path := testenv.Path(tools + name)
	if _, err := os.Stat(path); err != nil {
		testenv.Missing(tb, "%v; run make deps, or make soak for a soak test", err)
	}
	return path
}

// Free finds an address of this machine that nobody uses, for who must know it before it starts.
func Free(tb testing.TB) string {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// Listens says whether somebody does at an address.
func Listens(address string) func() bool {
	return func() bool {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
}

// Program is one that runs. If the test fails, what it has said is told.
type Program struct {
	process *os.Process
	ended   chan struct{}

	mu  sync.Mutex
	log bytes.Buffer
}

// Start starts a command, and waits until it is up; within bounds that on a busy machine.
func Start(tb testing.TB, c *exec.Cmd, up func() bool, within time.Duration) *Program {
	tb.Helper()
	p := &Program{ended: make(chan struct{})}
	c.Stdout, c.Stderr = p, p
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the program ends with the thread that has started it
		defer close(p.ended)
		err := c.Start()
		started <- err
		if err == nil {
			_ = c.Wait() // killed
		}
	}()
	if err := <-started; err != nil {
		tb.Fatal(err)
	}
	p.process = c.Process
	tb.Cleanup(func() {
		p.Kill()
		if tb.Failed() {
			tb.Logf("output of %s:\n%s", filepath.Base(c.Path), p.Log())
		}
	})
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	late := time.After(within)
	for !up() {
		select {
		case <-look.C:
		case <-p.ended:
			tb.Fatalf("%s exited during start-up", filepath.Base(c.Path))
		case <-late:
			tb.Fatalf("%s is not ready after %v", filepath.Base(c.Path), within)
		}
	}
	return p
}

// Kill ends it as a lost machine does. It is no mistake if it has ended.
func (p *Program) Kill() {
	_ = p.process.Kill()
	<-p.ended
}

// Log is what it has said.
func (p *Program) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.String()
}

// Write takes what it says.
func (p *Program) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(b)
}

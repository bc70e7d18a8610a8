//go:build linux

package acceptance

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var (
	followDuration = flag.Duration("follow", testenv.Scale(20*time.Second, time.Minute), "how long TestAllInputs follows each stream")
	// Outside the bench suite the tolerance only tells a prompt reply from one that was held until
	// the server's 6 s timeout.
	tolerance = flag.Duration("tolerance", benchOr(time.Second, 5*time.Second), "how late an HLS reply may be")
	only      = flag.String("only", "", "regular expression that selects the inputs of TestAllInputs; empty for all")
	keep      = flag.String("keep", "", "folder for screenshots and reports")
)

//shoal:test e2e
func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		fmt.Println("the end-to-end tests run without -short")
		return
	}
	// Tests that are queued in a testPool count as running.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		panic(err)
	}
	code := node.Main(m)
	browser.CloseShared()
	os.Exit(code)
}

// benchOr returns strict in the bench suite and lenient otherwise.
func benchOr(strict, lenient time.Duration) time.Duration {
	if testenv.Bench() {
		return strict
	}
	return lenient
}

// waitTimeout bounds operations that should be quick, with a margin for a busy machine.
const waitTimeout = time.Minute

var eventually = assert.Poller{Timeout: waitTimeout, Interval: 50 * time.Millisecond}

// waitContext returns a context that expires after waitTimeout.
func waitContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// saveArtifact writes a file to the -keep folder, if one is set.
func saveArtifact(t *testing.T, name string, content []byte) {
	t.Helper()
	if *keep == "" {
		return
	}
	path := filepath.Join(*keep, name)
	if err := errors.Join(os.MkdirAll(*keep, 0o755), os.WriteFile(path, content, 0o644)); err != nil {
		t.Error(err)
	}
	t.Logf("see %s", path)
}

// keepScreenshot saves a screenshot if -keep is set.
func keepScreenshot(t *testing.T, name string, p *browser.Page) {
	t.Helper()
	if *keep != "" {
		saveArtifact(t, name, p.Screenshot())
	}
}

// program is an external process, such as an encoder.
type program struct {
	cmd     *exec.Cmd
	ended   chan struct{}
	err     error // read it after ended is closed
	logFile *os.File
}

// startProcess runs a program in its own process group, which is killed when the test ends.
func startProcess(t *testing.T, env []string, name string, args ...string) (*program, error) {
	testenv.Program(t, name, args...)
	logFile, err := os.CreateTemp(t.TempDir(), filepath.Base(name)+"-*.log")
	if err != nil {
		return nil, err
	}
	p := &program{cmd: exec.Command(name, args...), ended: make(chan struct{}), logFile: logFile}
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stdout, p.cmd.Stderr = logFile, logFile
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.signal(syscall.SIGKILL)
		<-p.ended
		_ = logFile.Close()
	})
	return p, nil
}

func (p *program) signal(s syscall.Signal) { _ = syscall.Kill(-p.cmd.Process.Pid, s) }

// output returns the program's output so far.
func (p *program) output() string {
	b, err := os.ReadFile(p.logFile.Name())
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// stop asks the program to end, and kills it if it does not.
func (p *program) stop(s syscall.Signal) error {
	p.signal(s)
	select {
	case <-p.ended:
	case <-time.After(waitTimeout):
		p.signal(syscall.SIGKILL)
		<-p.ended
		return errors.New("the process ignored the signal")
	}
	return nil
}

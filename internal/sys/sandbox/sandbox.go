package sandbox

import (
	"context"
	"log/slog"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits are a program's resource limits.
type Limits struct {
	Memory int64         // data segment limit in bytes
	Time   time.Duration // CPU time, rounded up to whole seconds
	Nice   int           // added to the node's nice value, from 0 to 19
	// Devices are the device files that the program may use, such as a camera or a hardware
	// encoder.
	Devices []string
}

// Sandbox starts programs in isolation. It is safe for concurrent use.
type Sandbox struct {
	log         *slog.Logger
	privateDirs []string

	mu      sync.Mutex // held during a probe, so that other callers wait for its result
	reports map[string]Report
}

// New returns a Sandbox. The private directories stay hidden even if they are inside a library
// directory such as /usr.
func New(log *slog.Logger, privateDirs ...string) *Sandbox {
	s := &Sandbox{log: log, reports: map[string]Report{}}
	for _, dir := range privateDirs {
		if abs, err := filepath.Abs(dir); err == nil {
			s.privateDirs = append(s.privateDirs, abs)
		}
	}
	return s
}

// Logger returns the logger for events of the programs that s starts.
func (s *Sandbox) Logger() *slog.Logger { return s.log }

// protection is a set of isolation mechanisms.
type protection uint8

const (
	separateUser   protection = 1 << iota // another user, or a user namespace
	namespaces                            // network, PID and IPC namespaces
	landlock                              // file access rules
	seccomp                               // seccomp: no sockets or access to other processes
	rlimits                               // resource limits set before the program starts
	mountNamespace                        // a root directory with only libraries and input files
	numProtections = iota
)

// protectionNames holds the name of each protection, in bit order, for the log.
var protectionNames = [numProtections]string{
	"user isolation", "network namespace", "Landlock", "seccomp filter",
	"resource limits at startup", "mount namespace",
}

func (p protection) String() string {
	var s []string
	for i, name := range protectionNames {
		if p&(1<<i) != 0 {
			s = append(s, name)
		}
	}
	return strings.Join(s, ", ")
}

// Path returns the path at which a program can open exec.Cmd.ExtraFiles[n]. If the node runs as
// root, the program runs as another user, so the file must be world-readable. The permissions of
// its directory do not matter. The file must not be deleted or renamed while the program starts.
func Path(n int) string { return "/proc/self/fd/" + strconv.Itoa(3+n) }

// Process is a running program.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed when the program has exited
	ended  chan struct{} // closed when the thread that started it is done
}

// Start starts cmd, replacing its environment and working directory. The program can open only its
// libraries, its ExtraFiles and l.Devices.
func (s *Sandbox) Start(ctx context.Context, cmd *exec.Cmd, l Limits) (*Process, error) {
	cmd.Env, cmd.Dir = []string{"LC_ALL=C"}, "/"
	report, err := s.Protections(ctx, cmd.Path)
	if err != nil {
		return nil, err
	}
	return start(cmd, l, report.active, s.privateDirs...)
}

// Wait waits for the program to exit, like exec.Cmd.Wait.
func (p *Process) Wait() error {
	err := p.cmd.Wait()
	close(p.exited)
	<-p.ended
	return err
}

// probeTimeout is the timeout for a probe, in which a program prints its version. A busy board
// needs much of this time when ffmpeg's two hundred libraries are not cached.
const probeTimeout = time.Minute

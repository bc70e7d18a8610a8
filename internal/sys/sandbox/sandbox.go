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

// Limits are what a program may take.
type Limits struct {
	Memory int64         // that it makes for itself, in bytes
	Time   time.Duration // of processor, in whole seconds
	Nice   int           // added to the node's nice value, from 0 to 19
	// Devices are the device files that the program may use, such as a camera or a hardware encoder.
	Devices []string
}

// Sandbox starts programs. Safe for concurrent use.
type Sandbox struct {
	log     *slog.Logger
	private []string

	mu    sync.Mutex // held over a trial: who comes meanwhile wants its result
	tried map[string]Report
}

// New returns a Sandbox. The private directories stay hidden even if they are inside a library
// directory such as /usr.
func New(log *slog.Logger, private ...string) *Sandbox {
	s := &Sandbox{log: log, tried: map[string]Report{}}
	for _, dir := range private {
		if abs, err := filepath.Abs(dir); err == nil {
			s.private = append(s.private, abs)
		}
	}
	return s
}

// Logger returns the logger for events of the programs that s starts.
func (s *Sandbox) Logger() *slog.Logger { return s.log }

// wall is a set of what stands between a program and the node.
type wall uint8

const (
	person     wall = 1 << iota // another user, or a namespace of users
	namespaces                  // without a network, without other processes
	landlock                    // files
	filter                      // system calls: no sockets, and no look into other processes
	shell                       // limits are set before the program begins
	mounts                      // a root directory with only libraries and input files
	all        = iota
)

// names are for the log.
var names = [all]string{"user isolation", "network namespace", "Landlock", "seccomp filter", "resource limits at startup", "mount namespace"}

func (w wall) String() string {
	var s []string
	for i, name := range names {
		if w&(1<<i) != 0 {
			s = append(s, name)
		}
	}
	return strings.Join(s, ", ")
}

// Path is the name by which a program opens the nth of its ExtraFiles. Where the node is root the program is not: others must be
// allowed to read the file, though its folder keeps them out. The file must not be deleted or
// renamed while the program starts.
func Path(n int) string { return "/proc/self/fd/" + strconv.Itoa(3+n) }

// Process is a program that runs.
type Process struct {
	cmd   *exec.Cmd
	over  chan struct{} // closed when it has ended
	ended chan struct{} // closed when its thread has, too
}

// Start starts cmd, whose environment and folder it sets. Of files it can open its libraries and its ExtraFiles.
func (s *Sandbox) Start(ctx context.Context, cmd *exec.Cmd, l Limits) (*Process, error) {
	cmd.Env, cmd.Dir = []string{"LC_ALL=C"}, "/"
	report, err := s.Protections(ctx, cmd.Path)
	if err != nil {
		return nil, err
	}
	return start(cmd, l, report.active, s.private...)
}

// Wait waits for a program's end, as exec.Cmd does.
func (p *Process) Wait() error {
	err := p.cmd.Wait()
	close(p.over)
	<-p.ended
	return err
}

// trial is how long a program may take to say its version. A busy board needs much of it when ffmpeg's
// two hundred libraries are not cached yet.
const trial = time.Minute

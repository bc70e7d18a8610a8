package sandbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits are what a program may take.
type Limits struct {
	Memory int64         // that it makes for itself, in bytes
	Time   time.Duration // of processor, in whole seconds
	Nice   int           // from 0 to 19: 19 takes what nobody else wants
}

// Sandbox starts programs. Safe for concurrent use.
type Sandbox struct {
	log *slog.Logger

	mu    sync.Mutex // held over a trial: who comes meanwhile wants its result
	tried map[string]wall
}

// New makes a Sandbox.
func New(log *slog.Logger) *Sandbox { return &Sandbox{log: log, tried: map[string]wall{}} }

// wall is a set of what stands between a program and the node.
type wall uint8

const (
	person     wall = 1 << iota // another user, or a namespace of users
	namespaces                  // without a network, without other processes
	landlock                    // files
	filter                      // system calls: no sockets, and no look into other processes
	shell                       // limits are set before the program begins
	all        = iota
)

// names are for the log.
var names = [all]string{"user isolation", "network namespace", "Landlock", "seccomp filter", "resource limits at startup"}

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
// allowed to read the file, though its folder keeps them out.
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
	walls, err := s.try(ctx, cmd.Path)
	if err != nil {
		return nil, err
	}
	return start(cmd, l, walls)
}

// Wait waits for a program's end, as exec.Cmd does.
func (p *Process) Wait() error {
	err := p.cmd.Wait()
	close(p.over)
	<-p.ended
	return err
}

// trial is how long a program may take to say its version.
const trial = 20 * time.Second

// try finds out which walls a program can live behind: its libraries may lie where nobody expects them.
func (s *Sandbox) try(ctx context.Context, path string) (wall, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if walls, ok := s.tried[path]; ok {
		return walls, nil
	}
	ctx, cancel := context.WithTimeout(ctx, trial)
	defer cancel()
	runs := func(walls wall) error {
		cmd := exec.CommandContext(ctx, path, "-version")
		cmd.Env, cmd.Dir, cmd.WaitDelay = []string{"LC_ALL=C"}, "/", time.Second
		p, err := start(cmd, Limits{Memory: 1 << 30, Time: trial}, walls)
		if err == nil {
			err = p.Wait()
		}
		return err
	}
	walls := possible
	if err := runs(walls); err != nil {
		if open := runs(0); open != nil { // so it says nothing about walls
			return 0, fmt.Errorf("start %s: %w", path, errors.Join(ctx.Err(), open))
		}
		walls = 0
		for w := wall(1); w < 1<<all; w <<= 1 {
			if possible&w != 0 && runs(walls|w) == nil {
				walls |= w
			}
		}
		if ctx.Err() != nil {
			return 0, fmt.Errorf("probe sandbox with %s: %w", path, ctx.Err())
		}
	}
	s.tried[path] = walls
	if missing := wall(1<<all-1) &^ walls; missing != 0 {
		s.log.Warn("sandbox for untrusted media is incomplete; some isolation features are unavailable on this system",
			"program", path, "missing", missing.String(), "system", runtime.GOOS)
	}
	return walls, nil
}

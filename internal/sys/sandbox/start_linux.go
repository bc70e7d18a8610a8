package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// supported is the set of mechanisms that this OS may support.
const supported = protection(1<<numProtections - 1)

const (
	// nobody is the unprivileged user for programs that a root node starts.
	nobody = 65534
	// maxThreads limits a user's total processes and threads. A node on a board has a few dozen,
	// and its kernel allows a few thousand.
	maxThreads = 2000
)

// start runs cmd with the given protections. Most protections apply to a thread and are inherited
// by its children, so start restricts a dedicated thread. That thread must outlive the program,
// because Pdeathsig kills the program when the thread exits.
func start(cmd *exec.Cmd, l Limits, protections protection, privateDirs ...string) (*Process, error) {
	p := &Process{cmd: cmd, exited: make(chan struct{}), ended: make(chan struct{})}
	// p.exited is closed when the program has exited, and p.ended when its thread is done too.
	started := make(chan error)
	go func() {
		defer close(p.ended)
		onDisposableThread(func() {
			err := p.restrictAndStart(l, protections, privateDirs)
			started <- err
			if err == nil {
				<-p.exited
			}
		})
	}()
	if err := <-started; err != nil {
		<-p.ended
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	// Make the OOM killer choose the program instead of the node.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("1000"), 0)
	return p, nil
}

// onDisposableThread runs f on a thread that exits afterwards. The main thread cannot exit. If the
// caller is on the main thread, onDisposableThread therefore keeps that thread locked, which forces
// f onto another thread.
func onDisposableThread(f func()) {
	runtime.LockOSThread()
	if unix.Gettid() != unix.Getpid() {
		f() // the thread stays locked, so it exits with the goroutine
		return
	}
	defer runtime.UnlockOSThread()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		f()
	}()
	<-done
}

// restrictAndStart applies the protections to the calling thread, and starts the program from it.
func (p *Process) restrictAndStart(l Limits, protections protection, privateDirs []string) error {
	cmd := p.cmd
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	isRoot := os.Geteuid() == 0
	if protections&namespaces != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC
	}
	if protections&separateUser != 0 {
		if isRoot {
			cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody, Groups: deviceGroups[uint32](l.Devices)}
		} else {
			cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		}
	}
	if err := lowerPriority(l.Nice); err != nil {
		return fmt.Errorf("set priority: %w", err)
	}
	err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	if err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	if err := dropInheritedCapabilities(); err != nil {
		return fmt.Errorf("drop capabilities: %w", err)
	}
	// A mount namespace is set up by a launcher process, which applies the remaining restrictions
	// itself after mounting. Without one, apply them to this thread.
	if protections&mountNamespace != 0 {
		err = launcher{Protections: protections, Limits: l, Inputs: len(cmd.ExtraFiles), Private: privateDirs}.wrap(cmd)
	} else {
		err = restrict(cmd, l, protections)
	}
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	// If the limits could not be set before the start, try to set them on the running process.
	if protections&rlimits == 0 {
		setRlimits(cmd.Process.Pid, l)
	}
	return nil
}

// lowerPriority increases the calling thread's nice value. It adds to the current value, because
// only a privileged process may lower its nice value. If the node runs with a negative nice value,
// the increase starts from 0, because that priority is meant for the node alone.
func lowerPriority(increment int) error {
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0) // the system call returns 20 - nice
	if err != nil {
		return err
	}
	const maxNice = 19
	nice := max(20-priority, 0)
	return unix.Setpriority(unix.PRIO_PROCESS, 0, min(nice+increment, maxNice))
}

// capToHardLimit returns n, or the node's own hard limit of a resource if that is lower.
func capToHardLimit(resource int, n uint64) uint64 {
	var limit unix.Rlimit
	if unix.Getrlimit(resource, &limit) != nil {
		return n
	}
	return min(n, limit.Max)
}

// restrict applies Landlock and seccomp to the calling thread, and resource limits to cmd.
func restrict(cmd *exec.Cmd, l Limits, protections protection) (err error) {
	if protections&landlock != 0 {
		err = applyLandlock(cmd, l.Devices)
	}
	if err == nil && protections&seccomp != 0 {
		err = installSeccomp()
	}
	if err == nil && protections&rlimits != 0 {
		withRlimits(cmd, l)
	}
	return err
}

// withRlimits wraps cmd in a shell that sets the limits and then execs the program. The shell is
// needed because in most containers, even root cannot set the limits of another user's process.
func withRlimits(cmd *exec.Cmd, l Limits) {
	// The script forbids core dumps (-c) and writing to files (-f), and limits CPU seconds (-t),
	// data in KiB (-d) and processes. The option for processes is -u in bash and -p in dash.
	script := fmt.Sprintf(`ulimit -c 0 && ulimit -f 0 && ulimit -t %d && ulimit -d %d || exit; `+
		`{ ulimit -u %d || ulimit -p %[3]d; } 2>/dev/null; exec "$0" "$@"`,
		capToHardLimit(unix.RLIMIT_CPU, seconds(l.Time)), capToHardLimit(unix.RLIMIT_DATA, uint64(l.Memory))>>10, maxThreads)
	cmd.Args = append([]string{"sh", "-c", script, cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
}

// setRlimits applies the limits to a running process, on a best-effort basis. It is the fallback
// for systems without a shell (see withRlimits).
func setRlimits(pid int, l Limits) {
	limits := map[int]uint64{
		unix.RLIMIT_CORE:  0,
		unix.RLIMIT_FSIZE: 0,
		unix.RLIMIT_CPU:   seconds(l.Time),
		unix.RLIMIT_DATA:  uint64(l.Memory),
	}
	for resource, n := range limits {
		_ = unix.Prlimit(pid, resource, &unix.Rlimit{Cur: n, Max: n}, nil)
	}
}

func seconds(d time.Duration) uint64 { return uint64((d + time.Second - 1) / time.Second) }

// Pause suspends the program until Resume. It keeps its memory.
func (p *Process) Pause() error { return p.signal(unix.SIGSTOP) }

// Resume continues a paused program.
func (p *Process) Resume() error { return p.signal(unix.SIGCONT) }

func (p *Process) signal(s os.Signal) error {
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("signal process %s: %w", strconv.Itoa(p.cmd.Process.Pid), err)
	}
	return nil
}

package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// launcherName is the argv[0] that turns this binary into the launcher. Go cannot run code between
// fork and exec, so the binary starts itself in the new namespaces, mounts the root directory and
// then executes the program.
const launcherName = "shoal-sandbox"

// launcher holds the settings of the launcher process. They are passed as JSON in its first
// argument, followed by the program's command line.
type launcher struct {
	Protections protection
	Limits      Limits
	Inputs      int // the number of ExtraFiles
	Private     []string
}

// The launcher runs from init for two reasons. Every binary that imports this package can then act
// as the launcher. Also, init is locked to the main thread, which matters because capabilities,
// Landlock and seccomp apply per thread.
func init() {
	if len(os.Args) < 3 || os.Args[0] != launcherName {
		return
	}
	var l launcher
	err := json.Unmarshal([]byte(os.Args[1]), &l)
	if err == nil {
		err = l.exec(os.Args[2:])
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", launcherName, err)
	os.Exit(126) // as a shell reports a command that it cannot execute
}

// wrap changes cmd to start through the launcher.
func (l launcher) wrap(cmd *exec.Cmd) error {
	// The launcher drops its privileges by becoming nobody, either as root or in a user namespace.
	// Both belong to the separateUser protection.
	if l.Protections&separateUser == 0 {
		return errors.New("requires user isolation")
	}
	settings, err := json.Marshal(l)
	if err != nil {
		return err
	}
	cmd.Args = append([]string{launcherName, string(settings), cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/proc/self/exe" // valid even after an upgrade has replaced the file
	attr := cmd.SysProcAttr
	attr.Cloneflags |= syscall.CLONE_NEWNS
	attr.Credential = nil // the launcher changes user itself, after mounting
	if attr.Cloneflags&syscall.CLONE_NEWUSER != 0 {
		// In the new user namespace, the node's user appears as nobody. The launcher needs these
		// two capabilities to mount and chroot, and drops them before it executes the program.
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: nobody, HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: nobody, HostID: os.Getegid(), Size: 1}}
		attr.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SYS_CHROOT}
	}
	return nil
}

// exec replaces the launcher with the confined program. It returns only on failure.
func (l launcher) exec(args []string) error {
	cmd := &exec.Cmd{Path: args[0], Args: args}
	for i := range l.Inputs {
		// The inherited files follow standard input, output and error, so they start at descriptor
		// 3.
		cmd.ExtraFiles = append(cmd.ExtraFiles, os.NewFile(uintptr(3+i), Path(i)))
	}
	defer runtime.KeepAlive(cmd) // the garbage collector would close the files
	if err := enterRoot(cmd.Path, cmd.ExtraFiles, l.Private, l.Limits.Devices); err != nil {
		return err
	}
	if err := dropPrivileges(deviceGroups[int](l.Limits.Devices)); err != nil {
		return fmt.Errorf("drop privileges: %w", err)
	}
	if err := restrict(cmd, l.Limits, l.Protections); err != nil {
		return err
	}
	return os.NewSyscallError("exec", syscall.Exec(cmd.Path, cmd.Args, os.Environ()))
}

// dropPrivileges changes from root to nobody with the given groups, and drops all capabilities.
func dropPrivileges(groups []int) error {
	if os.Geteuid() == 0 {
		if err := errors.Join(syscall.Setgroups(groups), syscall.Setgid(nobody), syscall.Setuid(nobody)); err != nil {
			return err
		}
	}
	var none [2]unix.CapUserData
	return errors.Join(
		unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]),
		// Changing the user clears the signal that kills the program when the node dies, so set it again.
		unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0),
	)
}

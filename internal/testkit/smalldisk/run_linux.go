package smalldisk

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/testenv"
)

// childEnv names the test that a child process runs.
const childEnv = "TEST_SMALL_DISK"

// Run calls the test function in a child process, and passes it a directory with a file system of
// the given size. It must be called from a top-level test, not a subtest. It calls testenv.Missing
// if mounting is not permitted.
func Run(t *testing.T, bytes int64, test func(t *testing.T, folder string)) {
	t.Helper()
	testenv.Needs(t, "a mount namespace")
	if inChild(t, syscall.CLONE_NEWNS) {
		folder := t.TempDir()
		if err := unix.Mount("shoal-test", folder, "tmpfs", 0, fmt.Sprintf("size=%d,mode=0700", bytes)); err != nil {
			t.Fatalf("mount a small disk: %v", err)
		}
		t.Cleanup(func() { _ = unix.Unmount(folder, unix.MNT_DETACH) })
		test(t, folder)
	}
}

// inChild reports whether this is the test's child process. If not, it runs that process in new
// namespaces of the given kinds.
func inChild(t *testing.T, namespaces uintptr) bool {
	t.Helper()
	if os.Getenv(childEnv) == t.Name() {
		return true
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") { // the package's own flags, such as -shots
			c.Args = append(c.Args, "-"+f.Name+"="+f.Value.String())
		}
	})
	c.Env = append(os.Environ(), childEnv+"="+t.Name())
	c.SysProcAttr = &syscall.SysProcAttr{Unshareflags: namespaces, Pdeathsig: syscall.SIGKILL}
	// Without root, the child gets a user namespace in which it is root, and so may mount.
	if os.Geteuid() != 0 {
		c.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		c.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		c.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	// Pdeathsig fires when the starting thread exits. Lock that thread so that parallel tests
	// cannot use it, because sandboxes and network namespaces end the threads that they use.
	runtime.LockOSThread()
	out, err := c.CombinedOutput()
	runtime.UnlockOSThread()
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EACCES) {
		testenv.Missing(t, "permission to create a mount namespace: %v", err)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
	return false
}

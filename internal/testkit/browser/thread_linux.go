package browser

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"shoal/internal/testkit/testenv"
)

// StartOnThread is like StartInNamespace, but uses the network and mount namespaces of the calling
// thread, to which the goroutine must be locked.
func StartOnThread(tb testing.TB, flags ...string) *Browser {
	tb.Helper()
	nsenter := testenv.Program(tb, "nsenter")
	dir := fmt.Sprintf("/proc/%d/task/%d/ns/", os.Getpid(), syscall.Gettid())
	return start(tb, headlessShell(tb), slices.Concat(lightFlags, flags), chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.Path, cmd.Args = nsenter, append([]string{nsenter, "--net=" + dir + "net", "--mount=" + dir + "mnt"}, cmd.Args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}))
}

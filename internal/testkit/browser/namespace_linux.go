package browser

import (
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"shoal/internal/testkit/testenv"
)

// StartInNamespace is like StartLowCPU, but runs Chromium in the network namespace at the given
// path.
func StartInNamespace(tb testing.TB, namespace string, flags ...string) *Browser {
	tb.Helper()
	nsenter := testenv.Program(tb, "nsenter")
	return start(tb, headlessShell(tb), slices.Concat(lightFlags, flags), chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.Path, cmd.Args = nsenter, append([]string{nsenter, "--net=" + namespace}, cmd.Args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}))
}

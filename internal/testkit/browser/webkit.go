package browser

import (
	_ "embed"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

//go:embed webkit.py
var webKitScript string

// WebKit runs WebKitGTK under Xvfb until the test ends and returns its only page. Like Safari on an
// iPhone, it has ManagedMediaSource but no MediaSource, and autoplays only without sound. The init
// scripts run before each document's own.
//
// The page supports Goto, Wait, Eval, and Do with an expression. Each evaluation counts as a user
// gesture. The console goes to the test's output. Only the soak suite installs WebKitGTK.
func WebKit(tb testing.TB, initScripts ...string) *Page {
	tb.Helper()
	const python = "/usr/bin/python3" // the interpreter that has Debian's Python modules
	if exec.Command(python, "-c", `import gi; gi.require_version("WebKit2", "4.1")`).Run() != nil {
		testenv.Missing(tb, "gir1.2-webkit2-4.1 and python3-gi")
	}
	cmd := exec.Command(testenv.Program(tb, "xvfb-run"), "-a", python, "-c", webKitScript)
	cmd.Args = append(cmd.Args, initScripts...)
	home := tb.TempDir()
	cmd.Env = append(os.Environ(), "HOME="+home, "TMPDIR="+home, "NO_AT_BRIDGE=1", "GIO_USE_PROXY_RESOLVER=dummy")
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	cmd.Stderr = tb.Output()
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		tb.Fatalf("start WebKit: %v", err)
	}
	tb.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // lets Xvfb remove its lock file
		_ = cmd.Wait()
	})
	bidi := &bidiTab{conn: jsonLines{json.NewEncoder(in), json.NewDecoder(out)}}
	bidi.page = &Page{tb: tb, ctx: tb.Context(), bidi: bidi}
	return bidi.page
}

type jsonLines struct {
	*json.Encoder
	*json.Decoder
}

func (c jsonLines) WriteJSON(v any) error { return c.Encode(v) }
func (c jsonLines) ReadJSON(v any) error  { return c.Decode(v) }

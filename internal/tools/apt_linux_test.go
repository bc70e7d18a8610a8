package tools

import (
	"bufio"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// isolateAPT gives apt-get a directory of its own with no sources, and returns its lists' lock file.
func isolateAPT(t *testing.T) (lock string) {
	t.Helper()
	testenv.Program(t, "apt-get")
	dir := t.TempDir()
	lists := filepath.Join(dir, "var/lib/apt/lists")
	assert.NoError(t, os.MkdirAll(lists, 0o755))
	config := filepath.Join(dir, "apt.conf")
	settings := `Dir "` + dir + `"; Dir::Cache "` + dir + `"; Dir::State::status "/dev/null";` + "\n"
	assert.NoError(t, os.WriteFile(config, []byte(settings), 0o600))
	t.Setenv("APT_CONFIG", config)
	return filepath.Join(lists, "lock")
}

func TestAPTWaitsForLock(t *testing.T) {
	lock, err := os.Create(isolateAPT(t))
	assert.NoError(t, err)
	defer lock.Close()
	assert.NoError(t, syscall.FcntlFlock(lock.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	update := testenv.Command(t, "./apt.sh", "update")
	update.Stderr = t.Output()
	out, err := update.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, update.Start())
	if line, _ := bufio.NewReader(out).ReadString('\n'); !strings.HasPrefix(line, "waiting") {
		t.Errorf("output is %q, want a notice that it is waiting", line)
	}
	lock.Close()
	if err := update.Wait(); err != nil {
		t.Errorf("after the lock was released: %v", err)
	}
}

func TestAPTReportsOtherErrors(t *testing.T) {
	isolateAPT(t)
	out, err := testenv.Command(t, "./apt.sh", "no-such-operation").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "Invalid operation") {
		t.Errorf("got %v, %q; want apt-get's error", err, out)
	}
}

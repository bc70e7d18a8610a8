package cluster

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// idlerVariable names a data directory, and makes the test binary run an idle node on it.
const idlerVariable = "SHOAL_CLUSTER_IDLER"

// TestIdleNodeWritesNothing watches a node's files and I/O counters. Raft checks its snapshots
// every minute or two, and its log's age every ten seconds.
//
// The node runs in its own process because a test process also writes: go test logs every opened
// file, log output may go to a file, and the writes of exited children are counted too.
func TestIdleNodeWritesNothing(t *testing.T) {
	if data := os.Getenv(idlerVariable); data != "" {
		idler(t, data)
		return
	}
	t.Parallel()
	idle := testenv.Scale(5*time.Second, 130*time.Second)
	data := t.TempDir()
	folder, pid := filepath.Join(data, dirName), startIdler(t, data)
	files, bytes := describeFiles(t, folder), bytesWritten(t, pid)
	time.Sleep(idle)
	if now := describeFiles(t, folder); now != files {
		t.Errorf("the files were\n%sand are\n%s", files, now)
	}
	if now := bytesWritten(t, pid); now != bytes {
		t.Errorf("%s, and before it was %s", now, bytes)
	}
	t.Logf("%s in all, and the same %v later", bytes, idle)
}

// idler runs the node, reports when its startup writes are done, and exits when its input closes.
func idler(t *testing.T, data string) {
	n := start(t, data)
	for i := range 20 {
		set(t, n, fmt.Sprint(i), "v")
	}
	fmt.Println("idle")
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// startIdler runs a node in a child process until the test ends. It returns the PID once the node
// is idle.
func startIdler(t *testing.T, data string) (pid int) {
	t.Helper()
	c := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	c.Env = append(os.Environ(), idlerVariable+"="+data)
	c.Stderr = t.Output()
	in, err := c.StdinPipe()
	assert.NoError(t, err)
	out, err := c.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, c.Start())
	r := bufio.NewReader(out)
	t.Cleanup(func() {
		_ = in.Close()
		output, _ := io.ReadAll(r)
		if err := c.Wait(); err != nil {
			t.Errorf("the node's process: %v\n%s", err, output)
		}
	})
	if line, err := r.ReadString('\n'); line != "idle\n" {
		t.Fatalf("the child process printed %q (%v)", line, err)
	}
	return c.Process.Pid
}

// describeFiles lists a folder's files with their sizes and modification times.
func describeFiles(t *testing.T, folder string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(folder, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		i, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintf(&b, "%s: %d bytes, changed at %v\n", path, i.Size(), i.ModTime().UnixNano())
		return nil
	})
	assert.NoError(t, err)
	return b.String()
}

// bytesWritten returns a process's write_bytes counter.
func bytesWritten(t *testing.T, pid int) string {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		testenv.Missing(t, "per-process I/O accounting: %v", err)
	}
	for line := range strings.Lines(string(b)) {
		if strings.HasPrefix(line, "write_bytes") {
			return strings.TrimSpace(line)
		}
	}
	t.Fatalf("no write_bytes in %s", b)
	return ""
}

//go:build linux

package sandbox

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var limits = Limits{Memory: 1 << 30, Time: time.Minute, Nice: 5}

// runSandboxed returns a program's output and error.
func runSandboxed(t *testing.T, protections protection, files []*os.File, name string, args ...string) (string, error) {
	t.Helper()
	cmd := testenv.Command(t, name, args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &out, &out, files
	p, err := start(cmd, limits, protections)
	if err == nil {
		err = p.Wait()
	}
	return out.String(), err
}

// availableProtections returns the protections that this system supports, and logs the others.
func availableProtections(t *testing.T) protection {
	t.Helper()
	testenv.Program(t, "ffmpeg")
	got, err := detectProtections()
	assert.NoError(t, err)
	if missing := protection(1<<numProtections-1) &^ (got | mountNamespace); missing != 0 {
		t.Logf("unavailable on this system: %v", missing)
	}
	return got
}

var detectProtections = sync.OnceValues(func() (protection, error) {
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		return 0, err
	}
	report, err := New(slog.New(slog.DiscardHandler)).Protections(context.Background(), path)
	return report.active, err
})

// TestNetwork checks that a sandboxed ffmpeg cannot reach a local server.
func TestNetwork(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer l.Close()
	requests := make(chan struct{}, 8)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				close(requests)
				return
			}
			requests <- struct{}{} // before Close, which lets ffmpeg exit
			_ = c.Close()
		}
	}()
	connects := func(protections protection) bool {
		_, _ = runSandboxed(t, protections, nil, "ffmpeg", "-v", "error", "-f", "mp3", "-i", "tcp://"+l.Addr().String(), "-f", "null", "-")
		select {
		case <-requests:
			return true
		default:
			return false
		}
	}
	if !connects(0) {
		t.Fatal("ffmpeg cannot connect even without a sandbox")
	}
	have := availableProtections(t)
	for _, one := range []protection{have, have & namespaces, have & seccomp} {
		if one == 0 {
			t.Log("skipping an unavailable protection")
		} else if connects(one) {
			t.Errorf("ffmpeg connected despite %v", one)
		}
	}
}

// publicDir returns a world-readable directory.
func publicDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	assert.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	return dir
}

// TestFiles checks that ffmpeg can use only the files passed to it.
func TestFiles(t *testing.T) {
	t.Parallel()
	dir := publicDir(t)
	song := filepath.Join(dir, "song.wav")
	if out, err := runSandboxed(t, 0, nil, "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "sine=d=0.1", "-f", "wav", "pipe:1"); err != nil {
		t.Fatal(err)
	} else if err := os.WriteFile(song, []byte(out), 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(song)
	assert.NoError(t, err)
	defer f.Close()
	reads := func(protections protection, path string) error {
		var given []*os.File
		if path != song {
			given = append(given, f)
		}
		_, err := runSandboxed(t, protections, given, "ffmpeg", "-v", "error", "-i", "file:"+path, "-f", "null", "-")
		return err
	}
	have := availableProtections(t)
	for _, err := range []error{reads(0, song), reads(have, Path(0))} {
		if err != nil {
			t.Errorf("ffmpeg cannot read its input: %v", err)
		}
	}
	if have&landlock == 0 {
		t.Log("without Landlock, world-readable files are not protected")
	} else if reads(have&landlock, song) == nil {
		t.Error("Landlock allows reading any file")
	}
	assert.NoError(t, os.Chmod(song, 0o600))
	if os.Geteuid() != 0 || have&separateUser == 0 {
		t.Log("no separate user, so only Landlock protects the node's files")
	} else if reads(have&separateUser, song) == nil {
		t.Error("the separate user can read the node's file")
	}
	if _, err := runSandboxed(t, have, nil, "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "sine=d=0.1", filepath.Join(dir, "new.wav")); err == nil {
		t.Error("ffmpeg wrote a file")
	}
}

// TestLimits reads a program's resource limits from the kernel.
func TestLimits(t *testing.T) {
	t.Parallel()
	for _, have := range []protection{availableProtections(t), 0} {
		out, err := runSandboxed(t, have&^(landlock|mountNamespace), nil, "cat", "/proc/self/limits", "/proc/self/status", "/proc/self/stat")
		assert.NoError(t, err)
		for name, want := range map[string]string{
			"Max data size": "1073741824", "Max cpu time": "60", "Max core file size": "0", "NoNewPrivs:": "1",
		} {
			if _, rest, _ := strings.Cut(out, name); have != 0 || name == "NoNewPrivs:" {
				if f := strings.Fields(rest); len(f) == 0 || f[0] != want {
					t.Errorf("%s is %.30q", name, rest)
				}
			}
		}
	}
}

// TestPause pauses a program and kills it while it is paused.
func TestPause(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/cat")
	in, err := cmd.StdinPipe()
	assert.NoError(t, err)
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	p, err := start(cmd, limits, availableProtections(t))
	assert.NoError(t, err)
	b := make([]byte, 1)
	for range 2 {
		assert.NoError(t, p.Pause())
		_, err := in.Write(b)
		assert.NoError(t, err)
		assert.NoError(t, p.Resume())
		_, err = out.Read(b)
		assert.NoError(t, err)
	}
	assert.NoError(t, p.Pause())
	cancel()
	if err := p.Wait(); err == nil {
		t.Error("the program exited normally")
	}
}

// TestUnusualPrograms probes a program in an unusual location and one that cannot run.
func TestUnusualPrograms(t *testing.T) {
	// Not parallel: a concurrent fork would inherit the open script and cause ETXTBSY.
	dir := publicDir(t)
	script := func(name, text string) string {
		path := filepath.Join(dir, name)
		assert.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o755))
		return path
	}
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "table"), nil, 0o644))
	s := New(slog.New(slog.DiscardHandler))
	got, err := s.Protections(t.Context(), script("needs", ": < "+dir+"/table\n"))
	if err != nil || got.active != availableProtections(t)&^(landlock|mountNamespace) {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := s.Protections(t.Context(), script("broken", "exit 1\n")); err == nil {
		t.Error("a broken program ran")
	}
}

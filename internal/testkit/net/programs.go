//go:build linux

package testnet

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/assert"
)

// StartDaemon runs a program on the host until it is stopped or the test ends. If the test fails,
// it logs the program's output.
func (h *Host) StartDaemon(tb testing.TB, cmd *exec.Cmd) (stop func()) {
	tb.Helper()
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	assert.NoError(tb, h.Start(cmd))
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	tb.Cleanup(func() {
		stop()
		if tb.Failed() {
			tb.Logf("%s:\n%s", filepath.Base(cmd.Path), &log)
		}
	})
	return stop
}

// DoWithResolver runs f in the host's network namespace, as Do does. Programs that f starts see an
// /etc/resolv.conf with only the given server. f runs on a thread of its own, which lasts until the
// test ends, because those programs may be killed when that thread exits.
func (h *Host) DoWithResolver(tb testing.TB, server string, f func()) {
	tb.Helper()
	conf := filepath.Join(tb.TempDir(), "resolv.conf")
	assert.NoError(tb, os.WriteFile(conf, []byte("nameserver "+server+"\noptions timeout:1\n"), 0o644))
	returned, release := make(chan struct{}), make(chan struct{})
	tb.Cleanup(func() { close(release) })
	var err error
	// completed stays false if f ends its goroutine, as Fatal does.
	completed := false
	onThread(func() {
		defer func() { <-release }()
		defer close(returned)
		err = h.enter()
		if err == nil {
			err = bindPrivately(conf, "/etc/resolv.conf")
		}
		if err == nil {
			f()
			completed = true
		}
	})
	<-returned
	if !completed {
		tb.Fatalf("run on %s: %v", h.Name, err)
	}
}

// bindPrivately covers a file for the calling thread and its children only.
func bindPrivately(source, target string) error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return err
	}
	return unix.Mount(source, target, "", unix.MS_BIND, "")
}

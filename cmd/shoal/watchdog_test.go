package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

// TestServeNotifiesSystemd listens where systemd would, and expects pings after READY=1.
func TestServeNotifiesSystemd(t *testing.T) {
	t.Run("node", func(t *testing.T) { checkNotifications(t, nil) })
	t.Run("recovery page", func(t *testing.T) {
		garbage := &fstest.MapFile{Data: []byte("damaged")}
		checkNotifications(t, fstest.MapFS{"data/cluster/node.json": garbage, "data/cluster/log.db": garbage, "data/cluster/state.db": garbage})
	})
}

func checkNotifications(t *testing.T, damaged fstest.MapFS) {
	dir, err := os.MkdirTemp("", "notify") // t.TempDir can exceed the length limit of a socket path
	assert.NoError(t, err)
	defer os.RemoveAll(dir)
	assert.NoError(t, os.CopyFS(dir, damaged))
	socket, err := net.ListenPacket("unixgram", filepath.Join(dir, "s"))
	assert.NoError(t, err)
	t.Setenv("NOTIFY_SOCKET", socket.LocalAddr().String())
	t.Setenv("WATCHDOG_USEC", "300000")
	t.Setenv("WATCHDOG_PID", "")

	ctx, cancel := context.WithCancel(t.Context())
	status := make(chan int, 1)
	args := []string{"serve", "--data", filepath.Join(dir, "data"), "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0", "--cluster.listen="}
	var stdout strings.Builder
	go func() { status <- run(ctx, args, nil, &stdout, t.Output()) }()
	defer func() {
		_ = socket.Close()
		cancel()
		if got := <-status; got != 0 {
			t.Errorf("exit status %d", got)
		}
		if strings.Contains(stdout.String(), "recovery code") != (damaged != nil) {
			t.Errorf("unexpected output: %s", &stdout)
		}
	}()

	_ = socket.SetDeadline(time.Now().Add(2 * time.Minute))
	message := make([]byte, 100)
	// The first ping after READY=1 may have been under way before it.
	for _, want := range []string{"READY=1", "WATCHDOG=1", "WATCHDOG=1"} {
		for got := ""; got != want; {
			n, _, err := socket.ReadFrom(message)
			if err != nil {
				t.Fatalf("waiting for %s: %v", want, err)
			}
			got = string(message[:n])
		}
	}
}

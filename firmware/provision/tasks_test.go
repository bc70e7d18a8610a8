package provision

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/firmware/helper"
)

// unreachableCluster is a Node whose first attempts to join fail.
type unreachableCluster struct{ passwords, joins int }

func (n *unreachableCluster) SetAdminPassword(context.Context, string) error {
	n.passwords++
	return nil
}

func (n *unreachableCluster) Join(context.Context, string, []string) error {
	if n.joins++; n.joins < 6 {
		return fmt.Errorf("no response to attempt %d (%w)", n.joins, ErrRetry)
	}
	return nil
}

func TestTasksAreRetriedAndRunOnce(t *testing.T) {
	defer func(d time.Duration) { retryUnit = d }(retryUnit)
	retryUnit = time.Millisecond

	b := newBoard(t)
	b.write(setupPath, "admin_password: admin-secret\njoin_token: "+testToken)
	b.boot()
	dir, err := os.MkdirTemp("", "helper") // t.TempDir is too long for a socket
	b.ok(err)
	socket, mux := filepath.Join(dir, "socket"), http.NewServeMux()
	service := NewService(b.System, DefaultTiming())
	service.Register(mux)
	var running sync.WaitGroup
	running.Go(func() { _ = service.Run(t.Context()) })
	running.Go(func() { _ = helper.Serve(t.Context(), socket, mux) })
	t.Cleanup(func() { running.Wait(); _ = os.RemoveAll(dir) })

	var node unreachableCluster
	runner := TaskRunner{helper.NewClient(socket), &node, b.Log}
	for _, want := range []bool{true, false} {
		tasks, err := runner.Fetch(t.Context())
		b.ok(err)
		if joined := runner.Run(t.Context(), tasks); joined != want {
			t.Errorf("joined: got %t, want %t", joined, want)
		}
	}
	if node != (unreachableCluster{passwords: 1, joins: 6}) {
		t.Errorf("calls: %+v", node)
	}
	if log := b.read(logPath); strings.Count(log, "(still trying)") != 1 || !strings.HasSuffix(log, "Joined the cluster.\r\n") {
		t.Errorf("log:\n%s", log)
	}
}

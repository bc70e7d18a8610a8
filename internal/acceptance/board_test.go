//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/appliance"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// watchdogEnv returns the environment that systemd gives a unit with WatchdogSec, and a function
// that waits for pings sent after it was called.
func watchdogEnv(t *testing.T) (env []string, awaitPings func(when string)) {
	dir, err := os.MkdirTemp("", "notify") // t.TempDir can exceed the length limit of a socket path
	assert.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	return []string{"NOTIFY_SOCKET=" + socket, "WATCHDOG_USEC=1200000", "WATCHDOG_PID="}, func(when string) {
		t.Helper()
		conn, err := net.ListenPacket("unixgram", socket)
		assert.NoError(t, err)
		defer os.Remove(socket)
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(waitTimeout))
		for range 3 {
			if _, _, err := conn.ReadFrom(make([]byte, 100)); err != nil {
				t.Fatalf("no watchdog ping %s: %v", when, err)
			}
		}
	}
}

// TestBoardInCluster manages an appliance through a plain node, and then takes its quorum away.
func TestBoardInCluster(t *testing.T) {
	parallel(t, 5*time.Second)
	h := appliance.Start(t)
	env, awaitPings := watchdogEnv(t)
	c := &cluster{t: t, nodes: []*node.Node{
		node.Start(t, node.Options{Args: []string{"--cluster.name", "n0"}}),
		node.Start(t, node.Options{Args: []string{"--cluster.name", "n1", "--appliance.helper", h.Socket}, Env: env}),
	}}
	c.nodes[1].Join(c.within(time.Minute), c.nodes[0], "media")
	awaitPings("after the restart that follows a join")

	ctx := c.within(30 * time.Second)
	root, err := c.rootAt(ctx, 0)
	assert.NoError(t, err)
	const board = "/api/v1/shoal/appliance/board"
	other := "?node=" + c.status(1).Node
	wantStatus := func(as *node.Account, query string, want int) {
		t.Helper()
		err := as.Call(ctx, http.MethodPost, board+"/reboot"+query, struct{}{}, nil)
		if e, ok := errors.AsType[*node.StatusError](err); !ok || e.Status != want {
			t.Errorf("reboot%s: got %v, want status %d", query, err, want)
		}
	}
	c.await(ctx, "n0 shows the board of n1", func() error {
		var got struct{ Image string }
		if err := root.Call(ctx, http.MethodGet, board+other, nil, &got); err != nil || got.Image != "shoal-pi 1.2.0" {
			return fmt.Errorf("got %+v, %v", got, err)
		}
		return nil
	})
	wantStatus(root, "", http.StatusConflict)
	wantStatus(root.At(c.nodes[1]), "?node=unknown", http.StatusNotFound)
	wantStatus(c.nodes[0].Anonymous(), other, http.StatusUnauthorized)
	assert.NoError(t, root.Call(ctx, http.MethodPost, board+"/reboot"+other, struct{}{}, nil))
	if got := h.Commands("systemctl --no-block reboot"); len(got) != 1 {
		t.Errorf("ran %q, want one reboot", got)
	}

	c.kill(0)
	c.await(ctx, "n1 is not ready", func() error {
		if status, _, err := c.nodes[1].Get(ctx, c.nodes[1].URL("/readyz")); status != http.StatusServiceUnavailable {
			return fmt.Errorf("status %d, %v", status, err)
		}
		return nil
	})
	awaitPings("without a quorum")
}

func TestWatchdogWithFullDisk(t *testing.T) {
	parallel(t, 3*time.Second)
	disk := node.NewDisk(t, 512<<20)
	env, awaitPings := watchdogEnv(t)
	n := node.Start(t, node.Options{Data: disk.Data, Env: env})
	disk.Fill()
	if status, body, err := n.Get(t.Context(), n.URL("/readyz")); status != http.StatusServiceUnavailable {
		t.Fatalf("/readyz: status %d, %s, %v; want 503", status, body, err)
	}
	awaitPings("with a full disk")
}

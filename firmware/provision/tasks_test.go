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
	"shoal/internal/testkit/assert"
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

	var node unreachableCluster
	runner := TaskRunner{Helper: serveTasks(t, b), Node: &node, Log: b.Log}
	for _, want := range []bool{true, false} {
		tasks, err := runner.Fetch(t.Context())
		assert.NoError(b.t, err)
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

// serveTasks runs the helper of a board that has booted.
func serveTasks(t *testing.T, b *board) *helper.Client {
	dir, err := os.MkdirTemp("", "helper") // t.TempDir is too long for a socket
	assert.NoError(b.t, err)
	socket, mux := filepath.Join(dir, "socket"), http.NewServeMux()
	service := NewService(b.System, DefaultTiming())
	service.Register(mux)
	var running sync.WaitGroup
	running.Go(func() { _ = service.Run(t.Context()) })
	running.Go(func() { _ = helper.Serve(t.Context(), socket, mux) })
	t.Cleanup(func() { running.Wait(); _ = os.RemoveAll(dir) })
	return helper.NewClient(socket)
}

func TestRelayTask(t *testing.T) {
	invitation := "SHOALRELAY1-" + strings.Repeat("A7", 50)
	invited := "relay_invitation: " + invitation + "\n"
	for text, want := range map[string]*RelayTask{
		invited + "relay_upload_limit: 2.5 Mbit/s": {Invitation: invitation, UploadLimit: 2_500_000},
		"relay_upload_limit: 20":                   {UploadLimit: 20_000_000},
		"relay_invitation: none":                   {Stop: true},
		"relay_upload_limit: 0":                    nil,
		"relay_invitation: " + testToken:           nil,
		invited + "join_token: " + testToken:       nil,
	} {
		b := newBoard(t)
		b.write(setupPath, text)
		if want == nil {
			if _ = b.Boot(t.Context()); !strings.Contains(b.read(errorsPath), "relay") {
				t.Errorf("%q: no mistake is reported", text)
			}
			continue
		}
		b.boot()
		var got relayTasks
		runner := TaskRunner{Helper: serveTasks(t, b), Log: b.Log, Relay: &got}
		for _, restart := range []bool{true, false} {
			tasks, err := runner.Fetch(t.Context())
			assert.NoError(b.t, err)
			if changed := runner.RunRelayTask(t.Context(), tasks); changed != restart {
				t.Errorf("%q: changed is %t, want %t", text, changed, restart)
			}
		}
		if len(got) != 1 || got[0] != *want || strings.Contains(b.read(setupPath), invitation) {
			t.Errorf("%q: applied %+v, and left %q on the card", text, got, b.read(setupPath))
		}
	}
}

type relayTasks []RelayTask

func (r *relayTasks) Apply(_ context.Context, task RelayTask) error {
	*r = append(*r, task)
	return nil
}

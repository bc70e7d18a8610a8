package replay

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
	"shoal/internal/testkit/assert"
)

// pipeNetwork connects to one other node in memory.
type pipeNetwork struct {
	offline bool
	serve   func(from string, conn net.Conn)
}

func (n pipeNetwork) Alive(string) bool { return !n.offline }

func (n pipeNetwork) Open(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go n.serve("a", server)
	return client, nil
}

// newRecorder returns the recorder of node "a" or "b" of a cluster with no recordings.
func newRecorder(t *testing.T, self string, network pipeNetwork) Recorder {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	store, err := blob.Open(t.TempDir(), blob.Config{}, log, prometheus.NewRegistry())
	assert.NoError(t, err)
	replicas, err := replica.New(replica.Options{
		Self: self, Store: store, Network: network, Log: log, Metrics: prometheus.NewRegistry(),
		Nodes: func(context.Context) ([]replica.Node, error) {
			return []replica.Node{{ID: "a", Media: true}, {ID: "b", Media: true}}, nil
		},
	})
	assert.NoError(t, err)
	return Recorder{Store: store, Replicas: replicas, Log: log}
}

// TestRecoverWithoutLocalReplica checks that Recover fails unless the other node confirms that it
// has no media. Without an error, the owner would not learn why the replay is missing.
func TestRecoverWithoutLocalReplica(t *testing.T) {
	const session = "6f1c1b1e-3a52-4c0b-9d57-0c8f4f0a2b11"
	synctest.Test(t, func(t *testing.T) {
		for name, network := range map[string]pipeNetwork{
			"offline":           {offline: true},
			"no response":       {serve: func(string, net.Conn) {}},
			"connection closed": {serve: func(_ string, conn net.Conn) { _ = conn.Close() }},
		} {
			_, err := newRecorder(t, "a", network).Recover(t.Context(), session)
			if err == nil || !strings.Contains(err.Error(), "node b") {
				t.Errorf("%s: error = %v; want one that names node b", name, err)
			}
		}

		b := newRecorder(t, "b", pipeNetwork{})
		a := newRecorder(t, "a", pipeNetwork{serve: b.Replicas.Handle})
		if recorded, err := a.Recover(t.Context(), session); recorded != nil || err != nil {
			t.Errorf("no media on either node: Recover = %v, %v; want nil, nil", recorded, err)
		}
	})
}

package jobs

import (
	"context"
	"net"
	"testing"

	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestWireFormat(t *testing.T) {
	const (
		request = `{"stream":"s","name":"pull"}` + "\n"
		reply   = `{"p":{"part":"p","state":"retrying","since":"0001-01-01T00:00:00Z","node":"","reason":"refused","error":"no"}}` + "\n"
	)
	status := Status{Part: "p", State: Retrying, Reason: "refused", Error: "no"}
	s := &Supervisor{
		cluster: oldCluster{open: rpctest.Peer(t, "jobs", request, reply)},
		jobs:    map[jobID]*Job{{"s", "pull", "p"}: {status: status}},
	}
	rpctest.CheckHandler(t, s.Serve, request, reply)
	if got, err := s.remoteStatus(t.Context(), "old", statusRequest{"s", "pull"}); err != nil || got["p"] != status {
		t.Errorf("got %+v, %v", got, err)
	}
}

type oldCluster struct {
	Cluster
	open func(context.Context, string, string) (net.Conn, error)
}

func (c oldCluster) Open(ctx context.Context, node, service string) (net.Conn, error) {
	return c.open(ctx, node, service)
}

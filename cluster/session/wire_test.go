package session

import (
	"context"
	"net"
	"testing"

	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestCursorWireFormat(t *testing.T) {
	const (
		request = `{"live":"","node":"a"}` + "\n"
		reply   = `{"at":{"live":"","epoch":0,"segment":0,"listed":false,"discontinuities":0,"part_target":0,"audio_part_target":0},"hears":true}` + "\n"
	)
	s := &Store{self: "a", peers: oldPeers{open: rpctest.Peer(t, "cursor", request, reply)}}
	rpctest.CheckHandler(t, s.serve, request, reply)
	if a, err := s.queryNode(t.Context(), "old", query{Node: "a"}); err != nil || a != (response{Reachable: true}) {
		t.Errorf("got %+v, %v", a, err)
	}
}

type oldPeers struct {
	Peers
	open func(context.Context, string, string) (net.Conn, error)
}

func (p oldPeers) Open(ctx context.Context, node, service string) (net.Conn, error) {
	return p.open(ctx, node, service)
}

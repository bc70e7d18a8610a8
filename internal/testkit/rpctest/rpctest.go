// Package rpctest imitates a node of an earlier release, to check the bytes of node-to-node calls.
package rpctest

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// stream reads a fixed input and records what is written to it.
type stream struct {
	net.Conn // nil; the methods in use are below
	in       io.Reader
	out      strings.Builder
}

func (s *stream) Read(p []byte) (int, error)     { return s.in.Read(p) }
func (s *stream) Write(p []byte) (int, error)    { return s.out.Write(p) }
func (*stream) Close() error                     { return nil }
func (*stream) SetDeadline(time.Time) error      { return nil }
func (*stream) SetReadDeadline(time.Time) error  { return nil }
func (*stream) SetWriteDeadline(time.Time) error { return nil }

// Peer returns a function that opens a fake stream, which yields the given reply. When the test
// ends, it fails unless exactly the given request was sent to the given service.
func Peer(t testing.TB, service, request, reply string) func(ctx context.Context, node, service string) (net.Conn, error) {
	s, called := &stream{in: strings.NewReader(reply)}, ""
	t.Cleanup(func() {
		if got := s.out.String(); called != service || got != request {
			t.Errorf("sent %q to service %q, want %q to %q", got, called, request, service)
		}
	})
	return func(_ context.Context, _, name string) (net.Conn, error) {
		called = name
		return s, nil
	}
}

// CheckHandler sends a request to a handler, as if from a node named "old". It fails the test
// unless the handler writes exactly the given reply.
func CheckHandler(t testing.TB, handler func(node string, c net.Conn), request, reply string) {
	t.Helper()
	s := &stream{in: strings.NewReader(request)}
	handler("old", s)
	if s.out.String() != reply {
		t.Errorf("replied %q to %q, want %q", s.out.String(), request, reply)
	}
}

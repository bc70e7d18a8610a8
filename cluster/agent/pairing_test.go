package agent

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
)

// forward relays UDP between its clients and a node, like the public address of a cloud machine.
// Each client gets its own socket, because a member dials the node for Raft while it still waits for
// the end of the pairing.
func forward(t *testing.T, to *net.UDPAddr) string {
	t.Helper()
	public, err := net.ListenPacket("udp", loopback)
	assert.NoError(t, err)
	var wg sync.WaitGroup
	t.Cleanup(func() {
		_ = public.Close()
		wg.Wait()
	})
	reply := func(upstream net.PacketConn, client net.Addr) {
		b := make([]byte, 2048)
		for {
			n, _, err := upstream.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = public.WriteTo(b[:n], client)
		}
	}
	wg.Go(func() {
		upstreams := map[string]net.PacketConn{}
		b := make([]byte, 2048)
		for {
			n, client, err := public.ReadFrom(b)
			if err != nil {
				return
			}
			upstream := upstreams[client.String()]
			if upstream == nil {
				if upstream, err = net.ListenPacket("udp", loopback); err != nil {
					t.Error(err)
					return
				}
				defer func() { _ = upstream.Close() }()
				upstreams[client.String()] = upstream
				wg.Go(func() { reply(upstream, client) })
			}
			_, _ = upstream.WriteTo(b[:n], to)
		}
	})
	return public.LocalAddr().String()
}

func TestPairing(t *testing.T) {
	t.Parallel()
	ctx, data := t.Context(), t.TempDir()
	venue, _ := start(t, "venue", t.TempDir(), loopback)
	server, stop := start(t, "server", data, loopback)
	address := server.Addr().String()
	refused := func(when string, q control.AddRequest, want error) {
		t.Helper()
		if err := Refusal(venue.Add(ctx, q)); !errors.Is(err, want) {
			t.Fatalf("%s: got %v, want %v", when, err, want)
		}
	}
	refused("before pairing", control.AddRequest{Code: join.NewCode().String(), Address: address}, errNotWaiting)

	var hasData atomic.Bool
	joined := make(chan struct{})
	await := func() string {
		p, err := server.AwaitPairing(ctx, func(context.Context) error {
			if hasData.Load() {
				return ErrHasData
			}
			return nil
		}, func() { close(joined) })
		assert.NoError(t, err)
		return p.Code
	}
	expired := await()
	old := *server.pairing.Load()
	old.expires = time.Now()
	server.pairing.Store(&old)
	code := await()
	if again := await(); again != code {
		t.Errorf("a valid code %s was replaced by %s", code, again)
	}
	refused("with an expired code", control.AddRequest{Code: expired, Address: address}, errNotWaiting)
	if venue.Credentials().Cluster != "" {
		t.Error("a token was created for a node without the code")
	}
	hasData.Store(true)
	refused("with data created meanwhile", control.AddRequest{Code: code, Address: address}, ErrHasData)
	hasData.Store(false)

	public := forward(t, server.Addr())
	assert.NoError(t, venue.Add(ctx, control.AddRequest{Code: code, Address: public, Role: "witness"}))
	<-joined
	stop()
	if kept, _ := filepath.Glob(filepath.Join(data, joiningDir, "cluster", "joined.json")); len(kept) != 1 {
		t.Fatal("the credentials were not stored")
	}
	server, _ = start(t, "server", data, loopback)
	eventually.True(t, "the node has announced the address at which it was dialed", func() bool {
		all, _ := venue.Members(ctx)
		return slices.ContainsFunc(all, func(n members.Node) bool {
			return n.ID == server.ID() && !n.Expected && n.Role == members.Witness && n.Addresses[0] == public
		})
	})
	if _, err := server.AwaitPairing(ctx, nil, nil); err == nil {
		t.Error("a member offers to join another cluster")
	}
}

func TestWithPort(t *testing.T) {
	for text, want := range map[string]string{
		" live.example.org ": "live.example.org:4433", "192.0.2.1:443": "192.0.2.1:443", "2001:db8::1": "[2001:db8::1]:4433",
		"[2001:db8::1]": "[2001:db8::1]:4433", "https://live.example.org": "", "a b": "", "host:0": "", "host:65536": "", ":4433": "",
	} {
		if got, err := NormalizeAddress(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

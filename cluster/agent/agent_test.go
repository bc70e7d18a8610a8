package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/control"
	"shoal/internal/sys/effect/precondition"
	"shoal/internal/testkit/assert"
)

const loopback = "127.0.0.1:0"

// start runs an agent until stop is called or the test ends, and waits until it has a leader.
func start(t *testing.T, name, data, address string) (a *Agent, stop func()) {
	t.Helper()
	reg := state.NewRegistry()
	reg.Program = "test"
	members.Register(reg)
	members.RegisterRotation(reg)
	precondition.Register(reg)
	siteconfig.Register(reg)
	a, err := Open(t.Context(), Options{
		Data: data, Listen: address, Name: name, Registry: reg,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Metrics: prometheus.NewRegistry(),
	})
	assert.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var g errgroup.Group
	g.Go(func() error { return a.Node().Run(ctx) })
	g.Go(func() error { return a.Run(ctx) })
	stop = sync.OnceFunc(func() {
		cancel()
		if err := errors.Join(g.Wait(), a.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	ready, done := context.WithTimeout(ctx, time.Minute)
	defer done()
	assert.NoError(t, a.Node().Ready(ready))
	return a, stop
}

var eventually = assert.Poller{Timeout: time.Minute, Interval: 10 * time.Millisecond}

// addNode joins a node that has a recording of its own to the cluster of first.
func addNode(t *testing.T, first *Agent, data string) (*Agent, func()) {
	t.Helper()
	assert.NoError(t, os.MkdirAll(filepath.Join(data, "recordings", "old"), 0o700))
	token, err := first.Token(t.Context(), control.TokenRequest{})
	assert.NoError(t, err)
	a, stop := start(t, "second", data, loopback)
	request := control.JoinRequest{Token: token.Token, Addresses: token.Addresses}
	if err := a.Join(t.Context(), request, true); err == nil || !strings.Contains(err.Error(), "--discard") {
		t.Fatalf("joining with data: got %v, want advice to use --discard", err)
	}
	request.Discard = true
	assert.NoError(t, a.Join(t.Context(), request, true))
	stop()
	return start(t, "second", data, loopback)
}

func TestStandalone(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "", t.TempDir(), "")
	ctx := t.Context()
	if s, err := a.Status(ctx, false); err != nil || len(s.Nodes) != 1 || s.Leader != a.ID() {
		t.Errorf("status: %+v, %v", s, err)
	}
	if a.Addr() != nil || a.Several() || a.RefusesEncoders() || a.Alive("other") || !a.Alive(a.ID()) {
		t.Error("a standalone node must have no socket and no peers, and accept encoders")
	}
	_, openErr := a.Open(ctx, "other", "service")
	_, tokenErr := a.Token(ctx, control.TokenRequest{})
	_, removeErr := a.Remove(ctx, "other", allowRemoval)
	for name, err := range map[string]error{
		"Open": openErr, "Token": tokenErr, "Remove": removeErr, "Join": a.Join(ctx, control.JoinRequest{}, false),
		"Promote": a.Promote(ctx, "other"), "PromoteAlone": a.PromoteAlone(), "SetDraining": a.SetDraining(ctx, "other", true),
	} {
		if !errors.Is(err, ErrStandalone) {
			t.Errorf("%s returned %v, want ErrStandalone", name, err)
		}
	}
}

func TestRefusedJoin(t *testing.T) {
	t.Parallel()
	first, _ := start(t, "first", t.TempDir(), loopback)
	second, _ := start(t, "second", t.TempDir(), loopback)
	issued, err := first.Token(t.Context(), control.TokenRequest{})
	assert.NoError(t, err)
	token, err := ca.ParseToken(issued.Token)
	assert.NoError(t, err)
	foreign, forged := token, token
	foreign.Digest[0] ^= 1
	forged.Secret = make([]byte, len(token.Secret))
	for want, request := range map[string]control.JoinRequest{
		"invalid join token":             {Token: "SHOAL1-NONSENSE", Addresses: issued.Addresses},
		"does not belong to the cluster": {Token: foreign.String(), Addresses: issued.Addresses},
		"token is unknown":               {Token: forged.String(), Addresses: issued.Addresses},
		"host:port":                      {Token: issued.Token},
	} {
		if err := second.Join(t.Context(), request, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	// The refusals have neither used up the token nor blocked the node.
	assert.NoError(t, second.Join(t.Context(), control.JoinRequest{Token: issued.Token, Addresses: issued.Addresses}, false))
}

func TestJoinDrainRemove(t *testing.T) {
	t.Parallel()
	first, _ := start(t, "first", t.TempDir(), loopback)
	data := t.TempDir()
	second, _ := addNode(t, first, data)
	if kept, _ := filepath.Glob(filepath.Join(data, "discarded-*", "recordings", "old")); len(kept) != 1 {
		t.Error("the joining node's recording was not kept")
	}
	eventually.True(t, "both nodes are online", func() bool { online, _ := second.MediaNodes(); return len(online) == 2 })
	assert.NoError(t, second.renew(t.Context()))
	eventually.True(t, "a second voter is refused, with advice to keep a standby", func() bool {
		refusal := first.Promote(t.Context(), second.ID())
		s, err := first.Status(t.Context(), false)
		assert.NoError(t, err)
		return refusal != nil && strings.Contains(refusal.Error(), "Cannot have 2 voters") && strings.Contains(s.Advice, "standby")
	})

	assert.NoError(t, first.SetDraining(t.Context(), second.ID(), true))
	eventually.True(t, "the drained node gets no streams", func() bool { return second.RefusesEncoders() && len(first.Nodes()) == 0 })

	remaining, err := first.Remove(t.Context(), second.ID(), allowRemoval)
	assert.NoError(t, err)
	if !slices.Equal(remaining, []string{first.ID()}) {
		t.Fatalf("Remove returned %v", remaining)
	}
	eventually.True(t, "the node has left Raft", func() bool { return !first.Several() })
	if _, err := first.Remove(t.Context(), first.ID(), allowRemoval); err == nil {
		t.Error("the only node was removed")
	}
}

func TestForcedPromotion(t *testing.T) {
	t.Parallel()
	first, stopFirst := start(t, "first", t.TempDir(), loopback)
	data := t.TempDir()
	standby, stopStandby := addNode(t, first, data)
	if err := first.PromoteAlone(); err == nil {
		t.Error("promotion was forced despite a quorum")
	}
	generation := standby.Node().Generation()
	stopFirst()
	eventually.True(t, "the quorum is lost", func() bool { return !standby.Node().Quorum() })
	assert.NoError(t, standby.PromoteAlone())
	stopStandby()
	for i, setUpErr := range []error{errors.New("power cut"), nil, nil} { // later starts must not promote again
		a, stop := start(t, "second", data, loopback)
		if got := a.Node().Generation(); !a.Node().Leads() || got != generation+1 {
			t.Errorf("leader: %v, generation %d; want the leader of generation %d", a.Node().Leads(), got, generation+1)
		}
		if got, want := a.Promoted(), i < 2; got != want {
			t.Errorf("start %d: Promoted() = %v, want %v", i, got, want)
		}
		if _, err := a.AwaitState(t.Context(), func(context.Context) error { return setUpErr }); !errors.Is(err, setUpErr) {
			t.Errorf("start %d: AwaitState returned %v, want %v", i, err, setUpErr)
		}
		stop()
	}
}

// A failed read must not result in the advice to empty the data directory.
func TestJoinReportsFailedRead(t *testing.T) {
	t.Parallel()
	a, stop := start(t, "first", t.TempDir(), loopback)
	_, err := a.Token(t.Context(), control.TokenRequest{}) // the node now has credentials
	assert.NoError(t, err)
	stop()
	a.members = members.New(a.node, a.node) // without a cached list
	err = a.checkCanJoin(t.Context())
	if err == nil {
		t.Fatal("a node that cannot read its members may join")
	}
	if !strings.HasPrefix(err.Error(), "list cluster members: ") {
		t.Errorf("got %q, want the error of the read", err)
	}
}

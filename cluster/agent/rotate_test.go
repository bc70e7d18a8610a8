package agent

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
)

func addConnected(t *testing.T, first *Agent, data string) (*Agent, func()) {
	t.Helper()
	a, stop := addNode(t, first, data)
	eventually.True(t, "the node is connected", func() bool { return first.Alive(a.ID()) && a.IsMember(a.ID()) })
	return a, stop
}

// rotate retries like a Revoker, because removing a node can cause an election.
func rotate(t *testing.T, a *Agent, keep []string, drop ...string) {
	t.Helper()
	eventually.True(t, "the CA is replaced", func() bool {
		err := a.Rotate(t.Context(), keep, drop)
		if err != nil {
			t.Log(err)
		}
		return err == nil
	})
}

func awaitSameCA(t *testing.T, a, b *Agent) {
	t.Helper()
	eventually.True(t, "both nodes use the new CA", func() bool {
		return bytes.Equal(a.Credentials().Authority, b.Credentials().Authority) && a.Alive(b.ID()) && b.Node().Quorum()
	})
}

func TestRotateWithStolenLeader(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	stolen, _ := start(t, "stolen", t.TempDir(), loopback)
	a, _ := addConnected(t, stolen, t.TempDir())
	b, _ := addConnected(t, stolen, t.TempDir())
	eventually.True(t, "all nodes vote", func() bool {
		_ = stolen.Promote(ctx, a.ID())
		_ = stolen.Promote(ctx, b.ID())
		return a.isMajority([]string{a.ID(), b.ID()}) && !a.isMajority([]string{a.ID()})
	})
	_, err := stolen.Token(ctx, control.TokenRequest{})
	assert.NoError(t, err)
	old := stolen.Credentials()
	eventually.True(t, "the other nodes can be kept", func() bool {
		keep, drop, err := a.PlanRotation(ctx, []string{stolen.ID()}, false)
		return err == nil && len(keep) == 2 && len(drop) == 1
	})

	rotate(t, a, []string{a.ID(), b.ID()}, stolen.ID())
	awaitSameCA(t, a, b)
	if a.CheckSecret(ctx, old.Secret) == nil || !bytes.Equal(stolen.Credentials().Secret, old.Secret) {
		t.Error("the stolen node can decrypt the new CA's key")
	}
	if tokens, err := a.Tokens(ctx); err != nil || len(tokens) > 0 {
		t.Errorf("join tokens: %v, %v", tokens, err)
	}
	assert.NoError(t, b.CheckSecret(ctx, b.Credentials().Secret))
	eventually.True(t, "a certificate is renewed", func() bool { return b.renew(ctx) == nil })
}

// forged presents a certificate that was made with the key of a cluster's old CA.
type forged struct {
	cert  tls.Certificate
	roots *x509.CertPool
}

func (f *forged) Certificate() (*tls.Certificate, error) { return &f.cert, nil }
func (f *forged) Roots() *x509.CertPool                  { return f.roots }
func (f *forged) Now() time.Time                         { return time.Now() }

// impersonate dials target as the node with the given ID. The chain also holds that node's real
// certificates, which are public.
func impersonate(t *testing.T, target *Agent, id string, real [][]byte) (_ *transport.Transport, stop func()) {
	t.Helper()
	authority, _, err := target.members.Authority(t.Context())
	assert.NoError(t, err)
	issuer, err := ca.Open(authority.Certificate, authority.Sealed, target.Credentials().Secret)
	assert.NoError(t, err)
	key, csr, err := ca.Request()
	assert.NoError(t, err)
	leaf, err := issuer.Issue(csr, id, time.Now())
	assert.NoError(t, err)
	conn, err := net.ListenPacket("udp", loopback)
	assert.NoError(t, err)
	creds := &forged{tls.Certificate{Certificate: append([][]byte{leaf}, real...), PrivateKey: key}, target.creds.Roots()}
	thief, err := transport.New(transport.Options{ID: id, Conn: conn, Credentials: creds})
	assert.NoError(t, err)
	thief.SetPeers([]transport.Peer{{ID: target.ID(), Addresses: []string{target.Addr().String()}}})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = thief.Run(ctx) })
	stop = func() { cancel(); running.Wait(); _ = conn.Close() }
	t.Cleanup(stop)
	return thief, stop
}

func prepare(t *testing.T, r *join.Rotation, from, to *Agent) error {
	c, err := from.Open(t.Context(), to.ID(), rotationService)
	if err != nil {
		return err
	}
	defer c.Close()
	return r.Prepare(t.Context(), c, to.ID())
}

// prepareRotation takes a rotation in a cluster of two nodes up to the commit.
func prepareRotation(t *testing.T, by, other *Agent) (r *join.Rotation) {
	t.Helper()
	eventually.True(t, "both nodes are prepared", func() bool {
		var err error
		r, err = by.server.BeginRotation(t.Context(), by.ID(), []string{by.ID(), other.ID()})
		return err == nil && prepare(t, r, by, other) == nil
	})
	return r
}

// TestRivalRotations starts a rotation on each node. The first must neither commit a CA that the nodes
// have dropped nor make them drop the second one's.
func TestRivalRotations(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "first", t.TempDir(), loopback)
	b, _ := addConnected(t, a, t.TempDir())
	old := a.Credentials().Authority
	first := prepareRotation(t, a, b)
	second := prepareRotation(t, b, a)
	if prepare(t, first, a, b) == nil {
		t.Error("a node accepted credentials from an overtaken rotation")
	}
	if err := first.Commit(t.Context()); !errors.Is(err, members.ErrRotationConflict) {
		t.Fatalf("committing an overtaken rotation: %v", err)
	}
	eventually.True(t, "the nodes have left the old CA", func() bool {
		_ = second.Commit(t.Context()) // refused once it has been applied
		return !bytes.Equal(a.Credentials().Authority, old)
	})
	awaitSameCA(t, a, b)
	assert.NoError(t, a.CheckSecret(t.Context(), b.Credentials().Secret))
}

// TestOutdatedPlan resumes a revocation after the cluster has grown, as when a node was off for a week.
func TestOutdatedPlan(t *testing.T) {
	t.Parallel()
	voter, _ := start(t, "first", t.TempDir(), loopback)
	a, _ := addConnected(t, voter, t.TempDir())
	for _, plan := range []struct {
		keep, drop []string
		want       string
	}{
		{[]string{a.ID()}, []string{"stolen"}, "has joined since"},
		{[]string{a.ID(), "gone"}, []string{voter.ID()}, "no longer a majority"},
	} {
		eventually.True(t, "the plan is refused", func() bool {
			err := a.Rotate(t.Context(), plan.keep, plan.drop)
			if err == nil || errors.Is(err, ErrMustRestart) || !a.MayBeMember(t.Context(), voter.ID()) {
				t.Fatalf("keeping %v cut off the only voter: %v", plan.keep, err)
			}
			return strings.Contains(err.Error(), plan.want)
		})
	}
}

// TestMemberMissesRotation stops a member after it has been prepared and before the commit.
func TestMemberMissesRotation(t *testing.T) {
	t.Parallel()
	ctx, data := t.Context(), t.TempDir()
	a, _ := start(t, "first", t.TempDir(), loopback)
	b, stopB := addConnected(t, a, data)
	r := prepareRotation(t, a, b)
	eventually.True(t, "its certificate is renewed meanwhile", func() bool { return b.renew(ctx) == nil })
	real, err := b.creds.Certificate()
	assert.NoError(t, err)
	stopB()
	eventually.True(t, "an offline member needs force", func() bool {
		_, _, err := a.PlanRotation(ctx, nil, false)
		return errors.Is(err, &state.Refusal{Code: "nodes_offline"})
	})
	if _, drop, err := a.PlanRotation(ctx, nil, true); err != nil || len(drop) != 1 {
		t.Errorf("with force, %d nodes are dropped; error %v", len(drop), err)
	}

	thief, stopThief := impersonate(t, a, b.ID(), real.Certificate)
	eventually.True(t, "the old CA's key lets a thief pass for the member", func() bool { return a.Alive(b.ID()) })
	assert.NoError(t, r.Commit(ctx))
	eventually.True(t, "the thief is disconnected and fails the handshake", func() bool {
		s := thief.Status()[0]
		return !a.Alive(b.ID()) && s.Err != nil && strings.Contains(s.Err.Error(), "CRYPTO_ERROR")
	})
	stopThief()

	b, _ = start(t, "second", data, loopback)
	awaitSameCA(t, a, b)
}

func TestRotateWithStolenOnlyVoter(t *testing.T) {
	t.Parallel()
	ctx, data := t.Context(), t.TempDir()
	stolen, _ := start(t, "stolen", t.TempDir(), loopback)
	standby, stop := addConnected(t, stolen, data)
	if _, _, err := standby.PlanRotation(ctx, []string{standby.ID()}, true); err == nil {
		t.Error("a node can revoke itself")
	}
	if _, _, err := standby.PlanRotation(ctx, []string{"unknown"}, true); !errors.Is(err, members.ErrNoMember) {
		t.Errorf("revoking an unknown node: %v", err)
	}
	keep := []string{standby.ID()}
	if err := standby.Rotate(ctx, keep, []string{stolen.ID()}); !errors.Is(err, ErrMustRestart) {
		t.Fatalf("got %v, want ErrMustRestart", err)
	}
	stop()
	standby, _ = start(t, "second", data, loopback)
	rotate(t, standby, keep, stolen.ID())
	if standby.CheckSecret(ctx, stolen.Credentials().Secret) == nil || standby.IsMember(stolen.ID()) {
		t.Error("the stolen node still has access")
	}
	addConnected(t, standby, t.TempDir())
}

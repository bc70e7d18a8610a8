package members

import (
	"errors"
	"flag"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

var updateCorpus = flag.Bool("update", false, "record missing corpus files")

func testNode(id string) Node {
	return Node{ID: id, Name: "n" + id, Addresses: []string{"10.0.0.1:4433"}, RTMP: []string{"10.0.0.1:1935"}, Version: "v1", Wire: [2]int{1, 1}, Command: [2]int{1, 1}}
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		assert.NoError(t, err)
		return v
	}
}

func wantRefusal(t *testing.T, err error, want *state.Refusal) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

// membershipScript adds and removes nodes.
func membershipScript(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	if _, ok, err := m.Authority(ctx); ok || err != nil {
		t.Errorf("a new state has a CA (%v)", err)
	}
	a := Authority{"c", []byte("cert"), []byte("sealed")}
	assert.NoError(t, m.CreateCluster(ctx, a, testNode("1")))
	wantRefusal(t, m.CreateCluster(ctx, a, testNode("2")), ErrFounded)
	if got, ok, err := m.Authority(ctx); !ok || err != nil || string(got.Sealed) != "sealed" {
		t.Errorf("%+v, %v", got, err)
	}
	expires := must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Witness, time.Hour, 2))
	if d := expires.Sub(s.Now()); d < 59*time.Minute || d > 61*time.Minute {
		t.Errorf("the token expires in %v", d)
	}
	must[time.Time](t)(m.CreateToken(ctx, "U", []byte("other"), Media, time.Hour, 1))
	wantRefusal(t, m.Admit(ctx, "X", []byte("key"), []byte("mine"), testNode("2")), ErrNoToken)
	wantRefusal(t, m.Admit(ctx, "T", []byte("kez"), []byte("mine"), testNode("2")), ErrNoToken)
	bad := testNode("2")
	bad.Name = strings.Repeat("x", 64)
	wantRefusal(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), bad), ErrInvalid)
	assert.NoError(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), testNode("2")))
	wantRefusal(t, m.Admit(ctx, "T", []byte("key"), []byte("another's"), testNode("2")), ErrMember)
	assert.NoError(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), testNode("3")))
	wantRefusal(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), testNode("4")), ErrTokenUsed)
	if all := must[[]Token](t)(m.Tokens(ctx, s.Now())); len(all) != 1 || all[0].ID != "U" {
		t.Errorf("tokens: %+v", all)
	}
	s.Advance(time.Hour + time.Second)
	wantRefusal(t, m.Admit(ctx, "U", []byte("other"), []byte("mine"), testNode("4")), ErrTokenExpired)
	if err := m.RevokeToken(ctx, "U"); err != nil {
		t.Error(err)
	}
	wantRefusal(t, m.RevokeToken(ctx, "U"), ErrNoToken)
	assert.NoError(t, m.Update(ctx, testNode("2")))
	before := s.Index()
	if err := m.Update(ctx, testNode("2")); err != nil || s.Index() != before {
		t.Errorf("an unchanged announcement was written (%v)", err)
	}
	moved := testNode("2")
	moved.Addresses = nil
	moved.URL = "https://two.example.org"
	if err := m.Update(ctx, moved); err != nil {
		t.Error(err)
	}
	if err := m.Drain(ctx, "2", true); err != nil {
		t.Error(err)
	}
	wantRefusal(t, m.Drain(ctx, "9", true), ErrNoMember)
	all := must[[]Node](t)(m.Nodes(ctx))
	if len(all) != 3 || all[1].URL != moved.URL || !all[1].Draining || all[1].Role != Witness || all[0].Role != Media || all[1].Joined.IsZero() {
		t.Errorf("%+v", all)
	}
	if err := m.Remove(ctx, "3"); err != nil {
		t.Error(err)
	}
	wantRefusal(t, m.Remove(ctx, "3"), ErrNoMember)
	s.Advance(48 * time.Hour)
	must[time.Time](t)(m.CreateToken(ctx, "V", []byte("k"), Media, time.Hour, 1))
	check, err := s.Machine().CheckCommand(ctx)
	assert.NoError(t, err)
	must[any](t)(s.Propose(ctx, check))
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata/corpus", *updateCorpus, withRotation, fsmtest.Script{Name: "evening-1", Run: membershipScript}, fsmtest.Script{Name: "versions-1", Run: versionsScript},
		fsmtest.Script{Name: "lost-answers-1", Run: retriedJoinsScript}, fsmtest.Script{Name: "upgrades-1", Run: upgradesScript},
		fsmtest.Script{Name: "rotation-7", Run: rotation})
}

// versionsScript tries to admit nodes with incompatible versions.
func versionsScript(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	withVersions := func(id string, wire, command [2]int) Node {
		n := testNode(id)
		n.Wire, n.Command = wire, command
		return n
	}
	assert.NoError(t, m.CreateCluster(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, withVersions("1", [2]int{2, 4}, [2]int{2, 4})))
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Media, time.Hour, 2))
	for _, c := range []struct {
		wire, command [2]int
		want          *state.Refusal
	}{
		{[2]int{1, 1}, [2]int{2, 4}, ErrTooOld},
		{[2]int{2, 4}, [2]int{1, 1}, ErrTooOld},
		{[2]int{5, 6}, [2]int{2, 4}, ErrTooNew},
		{[2]int{2, 4}, [2]int{5, 5}, ErrTooNew},
	} {
		wantRefusal(t, m.Admit(ctx, "T", []byte("key"), []byte("mine"), withVersions("2", c.wire, c.command)), c.want)
	}
	for id, v := range [][2]int{{4, 9}, {1, 4}} { // the refusals have not used up the token
		if err := m.Admit(ctx, "T", []byte("key"), []byte("mine"), withVersions(string(rune('2'+id)), v, v)); err != nil {
			t.Error(err)
		}
	}
}

func TestTokenLimits(t *testing.T) {
	s := fsmtest.New(t, Register)
	m := New(s, s)
	for _, c := range []struct {
		role Role
		ttl  time.Duration
		uses int
		code string
	}{{"king", time.Hour, 1, "role"}, {Media, time.Second, 1, "ttl"}, {Media, 1000 * time.Hour, 1, "ttl"}, {Media, time.Hour, 0, "uses"}, {Media, time.Hour, 65, "uses"}} {
		_, err := m.CreateToken(t.Context(), "T", nil, c.role, c.ttl, c.uses)
		wantRefusal(t, err, &state.Refusal{Code: c.code})
	}
}

package members

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

// retriedJoinsScript repeats join requests whose responses were lost.
func retriedJoinsScript(t *testing.T, s *fsmtest.State) {
	m, ctx := New(s, s), t.Context()
	assert.NoError(t, m.CreateCluster(ctx, Authority{"c", []byte("cert"), []byte("sealed")}, testNode("1")))
	must[time.Time](t)(m.CreateToken(ctx, "T", []byte("key"), Witness, time.Hour, 1))
	uses := func() int {
		for _, k := range must[[]Token](t)(m.Tokens(ctx, s.Now())) {
			if k.ID == "T" {
				return k.Uses
			}
		}
		return 0
	}
	admit := func(request string, n Node) error { return m.Admit(ctx, "T", []byte("key"), []byte(request), n) }
	wantRefusal(t, admit("", testNode("2")), ErrInvalid)
	wantRefusal(t, m.Admit(ctx, "T", []byte("kez"), []byte("mine"), testNode("2")), ErrNoToken)
	assert.NoError(t, admit("mine", testNode("2")))
	moved := testNode("2")
	moved.Addresses = []string{"10.0.0.2:4433"}
	for range 3 {
		if err := admit("mine", moved); err != nil {
			t.Errorf("repeated request: %v", err)
		}
	}
	if uses() != 0 {
		t.Errorf("%d uses are left", uses())
	}
	all := must[[]Node](t)(m.Nodes(ctx))
	if len(all) != 2 || !all[1].Expected || all[0].Expected || all[1].Role != Witness || !slices.Equal(all[1].Addresses, moved.Addresses) {
		t.Errorf("%+v", all)
	}
	wantRefusal(t, admit("another's", testNode("2")), ErrMember)
	wantRefusal(t, admit("mine", testNode("3")), ErrTokenUsed)
	// Creating another token does not remove this one.
	must[time.Time](t)(m.CreateToken(ctx, "U", []byte("other"), Media, time.Hour, 2))
	if err := admit("mine", moved); err != nil {
		t.Errorf("after another token was created: %v", err)
	}
	wantRefusal(t, m.Admit(ctx, "U", []byte("other"), []byte("mine"), testNode("2")), ErrMember) // a different token makes it a different request
	// The node's first announcement is recorded, even though its details have not changed.
	assert.NoError(t, m.Update(ctx, moved))
	if all := must[[]Node](t)(m.Nodes(ctx)); all[1].Expected {
		t.Error("the node is still marked as expected")
	}
	before := s.Index()
	if err := m.Update(ctx, moved); err != nil || s.Index() != before {
		t.Errorf("an unchanged announcement was written (%v)", err)
	}
	wantRefusal(t, admit("mine", moved), ErrMember)
	// Admit two more nodes, one of which never connects.
	for _, id := range []string{"3", "4"} {
		assert.NoError(t, m.Admit(ctx, "U", []byte("other"), []byte(id), testNode(id)))
	}
	assert.NoError(t, m.Update(ctx, testNode("4")))
	s.Advance(time.Hour + time.Second)
	wantRefusal(t, m.Admit(ctx, "U", []byte("other"), []byte("3"), testNode("3")), ErrTokenExpired)
	before = s.Index()
	if removed := must[[]string](t)(m.RemoveAbsent(ctx, s.Now())); len(removed) != 0 || s.Index() != before {
		t.Errorf("removed after an hour: %v", removed)
	}
	// A clock that is ahead removes no node.
	if removed := must[[]string](t)(m.RemoveAbsent(ctx, s.Now().Add(48*time.Hour))); len(removed) != 0 {
		t.Errorf("removed because of the local clock: %v", removed)
	}
	s.Advance(connectTimeout)
	if removed := must[[]string](t)(m.RemoveAbsent(ctx, s.Now())); !slices.Equal(removed, []string{"3"}) {
		t.Errorf("removed after a day: %v", removed)
	}
	if all := must[[]Node](t)(m.Nodes(ctx)); len(all) != 3 {
		t.Errorf("%+v", all)
	}
	check, err := s.Machine().CheckCommand(ctx)
	assert.NoError(t, err)
	must[any](t)(s.Propose(ctx, check))
}

package catalog

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

// TestDeletedActors checks that deleted accounts and channels enter the changelog after their
// videos, and that their names can be reused.
func TestDeletedActors(t *testing.T) {
	t.Parallel()
	s := fsmtest.New(t, Register)
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	bob := makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	live := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "bob").ID, Name: "Ours"})
	has := func(name string, want bool) {
		t.Helper()
		if got, err := c.HasDeparted(ctx, name); err != nil || got != want {
			t.Errorf("%s is deleted = %v, %v", name, got, err)
		}
	}
	has("bob", false)
	assert.NoError(t, second(c.DeleteUser(ctx, bob.ID)))
	last := int64(0)
	names := map[string]bool{}
	for _, n := range changesAfter(t, c, 0) {
		if !n.Gone || n.IsActor() == (n.Video == live.UUID) || n.IsActor() && last == 0 {
			t.Errorf("%+v", n)
		}
		if n.IsActor() {
			names[n.Account+n.Channel] = n.Since == 0
		}
		last = n.Seq
	}
	if len(names) != 2 || !names["bob"] || !names["bob_channel"] {
		t.Errorf("%v", names)
	}
	has("Bob", true)
	has("bob_channel", true)
	has("root", false)
	has("nobody", false)
	makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	has("bob", false)
	if changes := changesAfter(t, c, last); len(changes) > 0 {
		t.Errorf("%+v", changes)
	}
}

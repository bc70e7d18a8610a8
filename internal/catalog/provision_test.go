package catalog

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestProvision(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	a := Declared{UUID: newUUID(), Name: "a", Title: "Main stage", Key: "key-a", Permanent: true, SaveReplay: true}
	b := Declared{UUID: newUUID(), Name: "b", Key: "key-b"}
	provision := func(proposed uint64, lives ...Declared) {
		t.Helper()
		for i := range 2 { // the second call changes nothing
			before := s.Index()
			assert.NoError(t, c.Provision(ctx, "n1", lives))
			if n := s.Index() - before; n != proposed*uint64(1-i) {
				t.Errorf("time %d: %d commands were proposed; want %d", i+1, n, proposed*uint64(1-i))
			}
		}
	}
	check := func(d Declared, title, owner string, declared bool) Video {
		t.Helper()
		v := video(t, c, d.UUID)
		if v.Live == nil || v.Alias != d.Name || v.Name != title || v.Live.Key != d.Key || v.Live.Permanent != d.Permanent || v.Live.SaveReplay != d.SaveReplay || v.Live.Declared != declared || v.Channel.Account.Name != owner {
			t.Errorf("%+v, %+v; want %+v of %s", v, v.Live, d, owner)
		}
		if d.Key != "" {
			if got, err := c.LiveByKey(ctx, d.Key); err != nil || got.UUID != d.UUID {
				t.Errorf("by the key of %s: %s, %v", d.Name, got.UUID, err)
			}
		}
		return v
	}
	provision(0)
	provision(1, a, b)
	v := check(a, "Main stage", "shoal", true)
	if v.State != WaitingForLive || v.Privacy != Public || v.Comments != 1 || !v.Download || v.Live.Latency != DefaultLatency || v.Channel.Name != "shoal_channel" || v.Channel.Account.UserID != 0 {
		t.Errorf("%+v", v)
	}
	check(b, "Live b", "shoal", true) // remote instances reject titles shorter than 3 characters
	if owned, err := c.Account(ctx, "shoal"); err != nil || owned.DisplayName != "Shoal" {
		t.Errorf("%+v, %v", owned, err)
	}

	// Only the configuration changes them.
	wantRefusal(t, "the key", second(c.RotateKey(ctx, a.UUID)), ErrDeclared)
	wantRefusal(t, "permanent", second(c.UpdateLive(ctx, a.UUID, LiveChange{Permanent: new(false)})), ErrDeclared)
	wantRefusal(t, "the name", second(c.UpdateVideo(ctx, a.UUID, VideoChange{Name: new("Other")})), ErrDeclared)
	wantRefusal(t, "deletion", second(c.DeleteVideo(ctx, a.UUID)), ErrDeclared)
	if _, err := c.UpdateLive(ctx, a.UUID, LiveChange{Permanent: new(true), SaveReplay: new(true), Latency: new(SmallLatency), Takeover: new(NewestWins)}); err != nil {
		t.Error(err)
	}
	if _, err := c.UpdateVideo(ctx, a.UUID, VideoChange{Name: new("Main stage"), Description: new("d"), Privacy: new(Unlisted)}); err != nil {
		t.Error(err)
	}

	// Once a user exists, the streams move to that user. Users' edits are kept.
	user(t, c, "alice")
	provision(0, a, b)
	root := makeUser(t, c, NewUser{Name: "root"})
	provision(1, a, b)
	if v := check(a, "Main stage", "root", true); v.Description != "d" || v.Privacy != Unlisted || v.Live.Takeover != NewestWins || v.Live.ReplayPrivacy != Unlisted {
		t.Errorf("%+v", v)
	}
	if _, total, err := c.Videos(ctx, VideoFilter{Account: "root", States: []VideoState{WaitingForLive}, Viewer: moderator, Privacies: []Privacy{Public, Unlisted}}); total != 2 || err != nil {
		t.Errorf("%d are listed, %v", total, err)
	}
	wantRefusal(t, "the owner's deletion", second(c.DeleteUser(ctx, root.ID)), ErrLastAdmin)
	makeUser(t, c, NewUser{Name: "second"})
	wantRefusal(t, "the owner's deletion", second(c.DeleteUser(ctx, root.ID)), ErrDeclared)
	_, err := c.CreateChannel(ctx, NewChannel{AccountID: root.Account.ID, Name: "more"})
	assert.NoError(t, err)
	wantRefusal(t, "the channel's deletion", second(c.DeleteChannel(ctx, "root_channel")), ErrDeclared)
	// An owner may put it into another channel; the next start leaves it there.
	more, err := c.Channel(ctx, "more")
	assert.NoError(t, err)
	_, err = c.UpdateVideo(ctx, b.UUID, VideoChange{ChannelID: &more.ID})
	assert.NoError(t, err)
	provision(0, a, b)

	// Swap the keys and names.
	a.Key, b.Key, a.Name, b.Name = b.Key, a.Key, b.Name, a.Name
	b.Title = "Second stage"
	provision(1, a, b)
	check(a, "Main stage", "root", true)
	if v := check(b, "Second stage", "root", true); v.Channel.Name != "more" {
		t.Errorf("%+v", v.Channel)
	}

	// One stream is removed, and another takes its name and key.
	third := Declared{UUID: newUUID(), Name: b.Name, Key: b.Key, Permanent: true}
	provision(1, a, third)
	check(third, "Live "+third.Name, "root", true)
	old := b
	old.Key, old.Name = "", ""
	check(old, "Second stage", "root", false)
	if _, err := c.RotateKey(ctx, b.UUID); err != nil {
		t.Errorf("the undeclared stream is still locked: %v", err)
	}
	// The stream is declared again and takes the name back.
	b.Key = "key-b2"
	third.Name = "third"
	provision(1, b, third, a)
	check(b, "Second stage", "root", true)
	provision(1)
	if _, err := c.DeleteVideo(ctx, a.UUID); err != nil {
		t.Error(err)
	}
}

// TestProvisionOfSeveralNodes has each node declare its own streams.
func TestProvisionOfSeveralNodes(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	ctx := t.Context()
	makeUser(t, c, NewUser{Name: "root"})
	a := Declared{UUID: newUUID(), Name: "a", Key: "key-a"}
	b := Declared{UUID: newUUID(), Name: "b", Key: "key-b"}
	provision := func(node string, lives ...Declared) {
		t.Helper()
		assert.NoError(t, c.Provision(ctx, node, lives))
	}
	check := func(d Declared, key string, declared bool) {
		t.Helper()
		if l := video(t, c, d.UUID).Live; l.Key != key || l.Declared != declared {
			t.Errorf("%s: %+v", d.Name, l)
		}
	}
	provision("n1", a)
	provision("n2", b)
	provision("n3")
	check(a, "key-a", true)
	check(b, "key-b", true)

	provision("n1") // its key has leaked
	check(a, "", false)
	check(b, "key-b", true)

	for _, nodes := range [][]string{{"n1", "n2"}, {"n1"}} {
		assert.NoError(t, c.UndeclareOrphans(ctx, nodes))
		check(b, "key-b", len(nodes) == 2)
	}
	if _, err := c.RotateKey(ctx, b.UUID); err != nil {
		t.Errorf("stream of a removed node: %v", err)
	}

	// Nodes share a configuration file that changes, and restart one at a time.
	cam, stage := Declared{UUID: newUUID(), Name: "cam", Key: "key-c"}, Declared{UUID: newUUID(), Name: "stage", Key: "key-c"}
	provision("n1", cam)
	provision("n2", cam)
	provision("n1")
	check(cam, "key-c", true) // n2 still declares it
	provision("n1", cam)
	provision("n2", stage)
	check(cam, "", false)
	check(stage, "key-c", true)
}

func TestProvisionRefusals(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	live := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "root").ID, Name: "Mine", Key: "taken"})
	d := Declared{UUID: newUUID(), Name: "a", Key: "taken", SaveReplay: true}
	wantRefusal(t, "the key of another live", c.Provision(ctx, "n1", []Declared{d}), ErrKeyTaken)
	wantRefusal(t, "one key twice", c.Provision(ctx, "n1", []Declared{{UUID: newUUID(), Name: "a", Key: "k"}, {UUID: newUUID(), Name: "b", Key: "k"}}), ErrKeyTaken)
	if n := count(t, c, "video"); n != 1 {
		t.Errorf("%d videos", n)
	}
	// A stream that a user created can be declared by its UUID.
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{{UUID: live.UUID, Name: "a", Title: "x", Key: "new"}}))
	if v := video(t, c, "a"); v.UUID != live.UUID || v.Name != "Live x" || !v.Live.Declared || v.Live.Key != "new" {
		t.Errorf("%+v", v)
	}
	// A one-time stream that has become a replay stays a replay.
	d.Key = "free"
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{d}))
	end(t, c, begin(t, c, d.UUID, s.Now()).UUID, s.Now().Add(time.Hour), 1)
	before := s.Index()
	if err := c.Provision(ctx, "n1", []Declared{d}); err != nil || s.Index() != before {
		t.Errorf("%d commands, %v", s.Index()-before, err)
	}
	if v := video(t, c, d.UUID); v.IsLive || v.Live != nil || v.Alias != "a" {
		t.Errorf("%+v", v)
	}
}

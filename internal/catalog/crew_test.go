package catalog_test

import (
	"errors"
	"flag"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func registerCrewAndReopen(reg *state.Registry) {
	catalog.RegisterCrew(reg)
	catalog.RegisterReopen(reg)
}

func registerConference(reg *state.Registry) {
	catalog.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	registerCrewAndReopen(reg)
}

func TestCrewCorpus(t *testing.T) {
	update := flag.Lookup("update").Value.String() == "true"
	fsmtest.CorpusOf(t, "testdata/crew", update, registerConference, registerCrewAndReopen,
		fsmtest.Script{Name: "crew-8", Run: func(t *testing.T, db *fsmtest.State) {
			c := newConference(t, db)
			c.changeCrew()
			c.reopenStreams()
		}})
}

func TestCrew(t *testing.T)   { newConference(t, fsmtest.New(t, registerConference)).changeCrew() }
func TestReopen(t *testing.T) { newConference(t, fsmtest.New(t, registerConference)).reopenStreams() }

// conference is a catalog with one user and that user's channel.
type conference struct {
	*catalog.Catalog
	t       *testing.T
	db      *fsmtest.State
	channel catalog.Channel
}

func newConference(t *testing.T, db *fsmtest.State) *conference {
	c := &conference{Catalog: catalog.New(db, db), t: t, db: db}
	c.must(c.CreateUser(t.Context(), catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	var err error
	c.channel, err = c.Channel(t.Context(), "alice_channel")
	c.must(nil, err)
	return c
}

func (c *conference) must(_ any, err error) {
	c.t.Helper()
	assert.NoError(c.t, err)
}

func (c *conference) changeCrew() {
	t, ctx := c.t, c.t.Context()
	bob, err := c.CreateUser(ctx, catalog.NewUser{Name: "bob", Role: catalog.RegularUser})
	c.must(nil, err)
	wantCrew := func(step string, want bool) {
		byID, err := c.User(ctx, bob.ID)
		byName, _, nameErr := c.UserByName(ctx, "bob")
		if err != nil || nameErr != nil || byID.Crew.Contains(c.channel.ID) != want || byName.Crew != byID.Crew {
			t.Errorf("%s: got channels %q and %q (%v, %v)", step, byID.Crew, byName.Crew, err, nameErr)
		}
	}
	m, err := c.InviteCrew(ctx, c.channel.ID, bob.ID)
	c.must(nil, err)
	wantCrew("invited", false)
	for user, want := range map[int64]error{bob.ID: catalog.ErrAlreadyCrew, c.channel.Account.UserID: catalog.ErrInvalid, 99: catalog.ErrNotFound} {
		if _, err := c.InviteCrew(ctx, c.channel.ID, user); !errors.Is(err, want) {
			t.Errorf("inviting user %d: got %v, want %v", user, err, want)
		}
	}
	c.must(nil, c.AcceptCrew(ctx, m.ID))
	wantCrew("accepted", true)
	c.must(nil, c.RemoveCrew(ctx, m.ID))
	c.must(c.InviteCrew(ctx, c.channel.ID, bob.ID))
	if err := c.AcceptCrew(ctx, m.ID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("accepting a withdrawn invitation: %v", err)
	}
	wantCrew("removed", false)
	c.must(c.DeleteUser(ctx, bob.ID))
	if crew, err := c.Crew(ctx, c.channel.ID); len(crew) > 0 || err != nil {
		t.Errorf("after the user's deletion: %+v, %v", crew, err)
	}
	if set := catalog.ChannelSet("12,31"); set.Contains(1) || set.Contains(2) || !set.Contains(31) {
		t.Error("a set matches a part of an ID")
	}
}

func (c *conference) reopenStreams() {
	t, ctx, settings := c.t, c.t.Context(), streamconfig.New(c.db, c.db)
	update := func(p catalog.Privacy, passwords ...string) func(string) {
		return func(uuid string) {
			change := catalog.VideoChange{Privacy: &p}
			if passwords != nil {
				change.PasswordHashes = &passwords
			}
			c.must(c.UpdateVideo(ctx, uuid, change))
		}
	}
	const protected, public, private = catalog.PasswordProtected, catalog.Public, catalog.Private
	for _, tt := range []struct {
		name              string
		noReplay, onBreak bool
		age               time.Duration
		afterEnd          func(uuid string)
		stream, replay    catalog.Privacy // 0 if the stream cannot continue
		passwords         []string
	}{
		{name: "unchanged", stream: protected, replay: public, passwords: []string{"old"}},
		{name: "no replay", noReplay: true, stream: protected, replay: public, passwords: []string{"old"}},
		{name: "on a break", onBreak: true, stream: protected, replay: public, passwords: []string{"old"}},
		{name: "made private", afterEnd: update(private), stream: private, replay: private},
		{name: "new password", afterEnd: update(protected, "new"), stream: protected, replay: protected, passwords: []string{"new"}},
		{name: "too late", age: 25 * time.Hour},
		{name: "setting revoked", afterEnd: func(string) { c.must(nil, c.ForgetEndedStreams(ctx, c.channel.ID)) }},
		{name: "keys reset", afterEnd: func(string) { c.must(c.RotateKeys(ctx, c.channel.ID)) }},
	} {
		v, err := c.CreateLive(ctx, catalog.NewLive{
			ChannelID: c.channel.ID, Name: tt.name, Privacy: protected, PasswordHashes: []string{"old"}, SaveReplay: !tt.noReplay, ReplayPrivacy: public,
		})
		c.must(nil, err)
		at := c.db.Now().Add(-tt.age)
		s, err := c.BeginSession(ctx, catalog.NewSession{Video: v.UUID, At: at, MaxLives: 1, MaxUser: 1})
		c.must(nil, err)
		c.must(nil, settings.Set(ctx, v.LiveID(), "pull", "camera", true))
		if tt.onBreak {
			c.must(nil, settings.Set(ctx, v.LiveID(), "break", map[string]string{"session": s.UUID}, false))
		}
		if _, err := c.Reopen(ctx, v.UUID); !errors.Is(err, catalog.ErrCannotReopen) {
			t.Errorf("%s: reopening a running stream: %v", tt.name, err)
		}
		c.must(c.EndSession(ctx, catalog.EndSession{UUID: s.UUID, At: at, Epoch: media.Epoch{N: 1}, Recording: &catalog.Recording{Duration: time.Minute, Bytes: 1}}))
		if tt.afterEnd != nil {
			tt.afterEnd(v.UUID)
		}
		offered, err := c.CanReopen(ctx, v.UUID, c.db.Now())
		c.must(nil, err)
		replay, err := c.Reopen(ctx, v.UUID)
		if offered != (tt.stream != 0) || offered != (err == nil) {
			t.Errorf("%s: offered %v, and Reopen returned %v", tt.name, offered, err)
		}
		if err != nil {
			continue
		}
		got, err := c.LiveByKey(ctx, v.Live.Key)
		c.must(nil, err)
		passwords, _ := c.PasswordHashes(ctx, v.UUID)
		if got.UUID != v.UUID || got.State != catalog.WaitingForLive || got.Privacy != tt.stream || got.Live.ReplayPrivacy != tt.replay || !slices.Equal(passwords, tt.passwords) {
			t.Errorf("%s: got %+v with %+v and passwords %q", tt.name, got, got.Live, passwords)
		}
		if pull, byAdmin, err := streamconfig.Lookup[string](ctx, settings, v.LiveID(), "pull"); pull == nil || *pull != "camera" || !byAdmin {
			t.Errorf("%s: the setting is lost (%v)", tt.name, err)
		}
		if e, err := c.Event(ctx, v.UUID); e.Rehearsing() != tt.onBreak {
			t.Errorf("%s: event = %+v, %v", tt.name, e, err)
		}
		// Deleting the stream must leave its first replay.
		c.must(c.DeleteVideo(ctx, v.UUID))
		if first, err := c.VideoOfRecording(ctx, s.UUID); first.UUID != replay || !tt.noReplay && first.Privacy != tt.replay {
			t.Errorf("%s: replay %q = %+v, %v", tt.name, replay, first, err)
		}
	}
}

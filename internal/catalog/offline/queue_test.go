package offline

import (
	"context"
	"errors"
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalog.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	shortlinks.Register(reg)
	Register(reg)
}

// board implements Node.
type board struct {
	state.Reader
	v *venue
}

func (b board) Propose(ctx context.Context, c state.Command) (any, error) { return b.v.Propose(ctx, c) }
func (b board) Isolated() bool                                            { return !b.v.quorum }

func (b board) Now() time.Time           { return b.v.db.Now() }
func (b board) Versions() state.Versions { return b.v.db.Machine().Versions() }

func (b board) Consistent(context.Context) error { return nil }

func (b board) Preview(c state.Command, f func(state.Querier, any, error) error) error {
	return b.v.db.Machine().Preview(c, b.v.db.Now(), f)
}

func (b board) ReadPreview(latest func() state.Command, f func(state.Querier) error) error {
	return b.v.db.Machine().ReadPreview(latest, b.v.db.Now(), f)
}

func (b board) RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func()) {
	b.v.db.Machine().RefreshPreviews(ctx, latest, b.v.db.Now, onRefresh)
}

func (v *venue) asUser() context.Context     { return auth.WithUser(v.t.Context(), v.user.ID) }
func (v *venue) local() *streamconfig.Store  { return streamconfig.New(v.queue, v.queue) }
func (v *venue) remote() *streamconfig.Store { return streamconfig.New(v.db, v.db) }

func (v *venue) set(in *streamconfig.Store, name string, value any) {
	v.t.Helper()
	assert.NoError(v.t, in.Set(v.asUser(), v.stream.LiveID(), name, value, false))
}

func (v *venue) wantSettings(when string, in *streamconfig.Store, want string) {
	v.t.Helper()
	entries, err := in.List(v.t.Context(), "")
	assert.NoError(v.t, err)
	var all []string
	for _, e := range entries {
		all = append(all, e.Name+"="+e.JSON)
	}
	if got := strings.Join(all, " "); got != want {
		v.t.Errorf("%s: settings are %q, want %q", when, got, want)
	}
}

func (v *venue) setPrivacy(in *catalog.Catalog, p catalog.Privacy) error {
	_, err := in.UpdateVideo(v.asUser(), v.stream.UUID, catalog.VideoChange{Privacy: &p})
	return err
}

func (v *venue) create(in *catalog.Catalog, n catalog.NewLive) catalog.Video {
	v.t.Helper()
	n.ChannelID, n.Name, n.SaveReplay = v.stream.Channel.ID, "Recital", true
	created, err := in.CreateLive(v.asUser(), n)
	assert.NoError(v.t, err)
	return created
}

func TestCorpus(t *testing.T) {
	own := func(reg *state.Registry) {
		reg.AddSince(state.CommandSet040, &batchV1{})
		catalog.RegisterAbandoned(reg)
	}
	fsmtest.CorpusOf(t, "testdata", *update, register, own, fsmtest.Script{Name: "offline-1", Run: func(t *testing.T, db *fsmtest.State) {
		v := newVenueOn(t, db)
		v.checkNewStream()
		v.quorum = false
		v.set(v.local(), "restream", 1)
		v.queue.setRunning([]string{v.abandon()})
		if kept, err := v.local().List(t.Context(), "restream"); err != nil || len(kept) != 1 {
			t.Errorf("the restored stream has the queued settings %v: %v", kept, err)
		}
		assert.NoError(v.t, v.updateUser(catalog.UserChange{PasswordHash: new("new")}))
		v.reconnect()
	}})
}

func TestNewStream(t *testing.T) { newVenue(t).checkNewStream() }

func (v *venue) checkNewStream() {
	t := v.t
	v.stream = v.create(v.Catalog, catalog.NewLive{Privacy: catalog.Public, Event: &catalog.EventChange{Rehearsal: new(true)}})
	assert.NoError(v.t, shortlinks.New(v.queue, v.queue).Add(v.asUser(), &v.stream, shortlinks.Link{Name: "hall", AnyPrivacy: true}))
	assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Unlisted))
	v.set(v.local(), "pull", 1)
	v.restart()
	stream, err := v.LiveByKey(t.Context(), v.stream.Live.Key)
	assert.NoError(v.t, err)
	assert.NoError(v.t, v.SetReleased(t.Context(), &stream, v.user.ID, true))
	if _, err := v.majority.Video(t.Context(), stream.UUID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("the committed state has the stream: %v", err)
	}
	v.create(v.majority, catalog.NewLive{Privacy: catalog.Private}) // takes the next ID
	v.Close()
	file, err := os.ReadFile(v.file)
	assert.NoError(v.t, err)
	v.reconnect()

	if got, err := v.majority.LiveByKey(t.Context(), stream.Live.Key); err != nil || got.Privacy != catalog.Unlisted || got.ID != 3 {
		t.Errorf("committed stream = %+v, %v", got, err)
	}
	if got, err := shortlinks.New(v.db, v.db).Resolve(t.Context(), "hall"); got != stream.UUID {
		t.Errorf("the link leads to %q (%v), want %s", got, err, stream.UUID)
	}
	v.wantSettings("committed", v.remote(), "pull=1")
	v.wantReleased("committed", v.majority, true)

	// A crash has kept the queue on disk, and the camera was removed since.
	assert.NoError(v.t, v.remote().Delete(t.Context(), stream.LiveID(), "pull"))
	assert.NoError(v.t, os.WriteFile(v.file, file, 0o600))
	v.restart()
	v.reconnect()
	v.wantSettings("committed twice", v.remote(), "")
}

// The board resumes from a break, changes its restream and removes its camera.
func TestConflictsNeverWidenAudience(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*venue)
		want   string
	}{
		"none":         {func(*venue) {}, "restream=2"},
		"same setting": {func(v *venue) { v.set(v.remote(), "restream", 3) }, "restream=3"},
		"more public":  {func(v *venue) { assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Public)) }, "break={} restream=1"},
		"private":      {func(v *venue) { assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private)) }, "break={} restream=1"},
		"blocked": {
			func(v *venue) { assert.NoError(v.t, v.updateUser(catalog.UserChange{Blocked: new(true)})) },
			"break={} restream=1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVenue(t)
			v.set(v.remote(), "restream", 1)
			v.set(v.remote(), "pull", 1)
			v.set(v.local(), "break", struct{}{})
			v.set(v.local(), "restream", 2)
			assert.NoError(v.t, v.local().Delete(v.asUser(), v.stream.LiveID(), "break"))
			assert.NoError(v.t, v.local().Delete(v.asUser(), v.stream.LiveID(), "pull"))
			assert.NoError(v.t, v.setPrivacy(v.Catalog, v.stream.Privacy)) // forms send all their fields
			v.wantSettings("without quorum", v.local(), "restream=2")

			c.change(v)
			before, _ := v.majority.Video(t.Context(), v.stream.UUID)
			v.wantSettings("caught up", v.local(), c.want)
			v.reconnect()
			v.wantSettings("committed", v.remote(), c.want)
			dropped, err := DroppedSince(t.Context(), v.db, time.Time{})
			named := len(dropped) == 1 && dropped[0].Title == "Concert" && strings.Contains(dropped[0].Reasons, "restream")
			if err != nil || named == (name == "none") {
				t.Errorf("dropped changes = %+v, %v", dropped, err)
			}
			if after, _ := v.majority.Video(t.Context(), v.stream.UUID); after.Privacy != before.Privacy {
				t.Errorf("privacy changed from %v to %v", before.Privacy, after.Privacy)
			}
		})
	}
}

func TestCrewWithoutQuorum(t *testing.T) {
	for want, removed := range map[string]bool{"restream=1": false, "": true} {
		v := newVenueOn(t, fsmtest.New(t, func(reg *state.Registry) { registerEvent(reg); catalog.RegisterCrew(reg) }))
		var err error
		v.user, err = v.majority.CreateUser(t.Context(), catalog.NewUser{Name: "crew", PasswordHash: "old", Role: catalog.RegularUser})
		assert.NoError(v.t, err)
		member, err := v.majority.InviteCrew(t.Context(), v.stream.Channel.ID, v.user.ID)
		assert.NoError(v.t, err)
		assert.NoError(v.t, v.majority.AcceptCrew(t.Context(), member.ID))
		v.set(v.local(), "restream", 1)
		assert.NoError(v.t, v.SetReleased(v.asUser(), &v.stream, v.user.ID, true))
		if removed {
			assert.NoError(v.t, v.majority.RemoveCrew(t.Context(), member.ID))
		}
		v.reconnect()
		v.wantSettings("committed", v.remote(), want)
		v.wantReleased("committed", v.majority, !removed)
	}
}

//shoal:test norace
func TestChangesThatNeedQuorum(t *testing.T) {
	v := newVenue(t)
	_, deletion := v.DeleteVideo(t.Context(), v.stream.UUID)
	for name, err := range map[string]error{
		"deletion without a user": deletion,
		"more public":             v.setPrivacy(v.Catalog, catalog.Public),
		"no user":                 v.local().Set(t.Context(), v.stream.LiveID(), "pull", 1, false),
		"too much":                v.local().Set(v.asUser(), v.stream.LiveID(), "pull", strings.Repeat("x", stagedBudget.main.bytes), false),
	} {
		if !errors.Is(err, state.ErrNoQuorum) || v.Pending() {
			t.Errorf("%s: got %v, pending %v", name, err, v.Pending())
		}
	}
}

// abandon starts a one-time stream with a password and a public replay, which the majority ends.
func (v *venue) abandon() (session string) {
	v.stream = v.create(v.majority, catalog.NewLive{
		Privacy: catalog.PasswordProtected, PasswordHashes: []string{"secret"}, ReplayPrivacy: catalog.Public,
		Event: &catalog.EventChange{Absence: new(time.Minute)},
	})
	v.set(v.remote(), "pull", map[string]int{"a": 1})
	session = v.begin()
	v.set(v.local(), "break", map[string]string{"session": session})
	_, err := v.majority.EndSession(v.t.Context(), catalog.EndSession{
		UUID: session, At: v.db.Now(), UnreachableNode: "board", Recording: &catalog.Recording{Duration: time.Minute, Bytes: 1},
	})
	assert.NoError(v.t, err)
	return session
}

func TestAbandonedStream(t *testing.T) {
	for _, name := range []string{"still running", "over", "replay made private"} {
		t.Run(name, func(t *testing.T) {
			v, ctx := newVenue(t), t.Context()
			session := v.abandon()
			if name != "over" {
				v.queue.setRunning([]string{session})
			}
			if name == "replay made private" {
				assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private))
			}
			v.reconnect()
			if kept, err := v.majority.HasAbandoned(ctx, "board"); kept || err != nil {
				t.Errorf("the stream's secrets are still stored (%v)", err)
			}
			if status, err := v.majority.RecordingStatus(ctx, session); status.State != catalog.RecordingSaved {
				t.Errorf("recording = %+v, %v", status, err)
			}
			stream, err := v.majority.LiveByKey(ctx, v.stream.Live.Key)
			if resumed := err == nil; resumed != (name == "still running") {
				t.Fatalf("looking up the key: %v", err)
			} else if !resumed {
				return
			}
			passwords, _ := v.majority.PasswordHashes(ctx, stream.UUID)
			if stream.UUID != v.stream.UUID || stream.Privacy != v.stream.Privacy || *stream.Live != *v.stream.Live || len(passwords) != 1 {
				t.Errorf("stream = %+v with %+v and passwords %q", stream, stream.Live, passwords)
			}
			v.wantSettings("resumed", v.remote(), `break={"session":"`+session+`"} pull={"a":1}`)
			if e, err := v.majority.Event(ctx, stream.UUID); !e.Rehearsing() || e.Absence != time.Minute {
				t.Errorf("a stream that was on a break has %+v, %v", e, err)
			}
		})
	}
}

package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

// venue is a Store that starts without quorum. Changes through majority are those that the node
// receives when it catches up.
type venue struct {
	*Store
	t        *testing.T
	db       *fsmtest.State
	majority *catalog.Catalog
	name     string
	hall     *venue // a second board, while it is reachable
	quorum   bool
	file     string
	user     catalog.User
	stream   catalog.Video

	onPropose func(state.Command) error // may be nil
}

func newVenue(t *testing.T) *venue {
	return newVenueOn(t, fsmtest.New(t, registerEvent))
}

func newVenueOn(t *testing.T, db *fsmtest.State) *venue {
	v := &venue{t: t, name: "board", db: db, majority: catalog.New(db, db), file: filepath.Join(t.TempDir(), "offline.json")}
	var err error
	v.user, err = v.majority.CreateUser(t.Context(), catalog.NewUser{
		Name: "ada", PasswordHash: "old", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(v.t, err)
	channel, err := v.majority.Channel(t.Context(), "ada_channel")
	assert.NoError(v.t, err)
	v.stream, err = v.majority.CreateLive(t.Context(), catalog.NewLive{ChannelID: channel.ID, Name: "Concert", Privacy: catalog.Unlisted, Permanent: true})
	assert.NoError(v.t, err)
	assert.NoError(v.t, v.majority.UpdateEvent(t.Context(), v.stream.UUID, catalog.EventChange{Rehearsal: new(true)}))
	v.restart()
	return v
}

func (v *venue) Propose(ctx context.Context, c state.Command) (any, error) {
	if !v.quorum {
		return nil, errors.Join(state.ErrUnavailable, state.ErrNoQuorum)
	}
	if v.onPropose != nil {
		if err := v.onPropose(c); err != nil {
			return nil, err
		}
	}
	return v.db.Propose(ctx, c)
}

func (v *venue) restart() {
	reg := state.NewRegistry()
	registerEvent(reg)
	catalog.RegisterQuotas(reg)
	options := Options{
		Node:     board{v.db, v},
		Self:     v.name,
		Registry: reg,
		Enabled:  func() bool { return true },
		InVenue:  func(node string) bool { return node == "hall" },
		Peers:    func() []string { return []string{"hall"} },
		Open:     v.openHall,
	}
	v.Store, _ = OpenWithQueue(options, v.file, slog.New(slog.DiscardHandler))
}

func (v *venue) reconnect() {
	v.t.Helper()
	v.quorum = true
	assert.NoError(v.t, v.Commit(v.t.Context(), func(string) bool { return false }))
	if _, err := os.Stat(v.file); v.Pending() || err == nil {
		v.t.Error("changes are still pending after Commit")
	}
}

func (v *venue) token(hash string) catalog.NewToken {
	end := v.db.Now().Add(time.Hour)
	return catalog.NewToken{UserID: v.user.ID, AccessHash: hash, RefreshHash: "r" + hash, AccessExpires: end, RefreshExpires: end}
}

func (v *venue) begin() (session string) {
	v.db.Advance(time.Minute)
	s, err := v.majority.BeginSession(v.t.Context(), catalog.NewSession{
		UUID: uuid.NewString(), Video: v.stream.UUID, At: v.db.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(v.t, err)
	return s.UUID
}

func (v *venue) end(session string) error {
	_, err := v.majority.EndSession(v.t.Context(), catalog.EndSession{UUID: session, At: v.db.Now()})
	return err
}

func (v *venue) updateUser(c catalog.UserChange) error {
	_, err := v.majority.UpdateUser(v.t.Context(), v.user.ID, c)
	return err
}

type view interface {
	TokenByAccess(context.Context, string) (catalog.Token, error)
	Event(context.Context, string) (catalog.Event, error)
}

func (v *venue) wantLogin(when string, in view, hash string, want bool) {
	v.t.Helper()
	if _, err := in.TokenByAccess(v.t.Context(), hash); want && err != nil || !want && !errors.Is(err, catalog.ErrNotFound) {
		v.t.Errorf("%s: session %s: got %v, want valid=%v", when, hash, err, want)
	}
}

func (v *venue) wantReleased(when string, in view, want bool) {
	v.t.Helper()
	if e, err := in.Event(v.t.Context(), v.stream.UUID); err != nil || e.Released != want {
		v.t.Errorf("%s: released is %v (%v), want %v", when, e.Released, err, want)
	}
}

func TestMajorityWins(t *testing.T) {
	for name, c := range map[string]struct {
		change          func(*venue) error
		login, released bool
	}{
		"no change": {func(*venue) error { return nil }, true, true},
		"blocked":   {change: func(v *venue) error { return v.updateUser(catalog.UserChange{Blocked: new(true)}) }},
		"password":  {change: func(v *venue) error { return v.updateUser(catalog.UserChange{PasswordHash: new("new")}) }},
		"role":      {change: func(v *venue) error { return v.updateUser(catalog.UserChange{Role: new(catalog.Moderator)}) }},
		"user deleted": {change: func(v *venue) error {
			_, err := v.majority.DeleteUser(v.t.Context(), v.user.ID)
			return err
		}},
		"title": {login: true, released: true, change: func(v *venue) error {
			_, err := v.majority.UpdateVideo(v.t.Context(), v.stream.UUID, catalog.VideoChange{Name: new("Recital")})
			return err
		}},
		"privacy": {login: true, change: func(v *venue) error {
			_, err := v.majority.UpdateVideo(v.t.Context(), v.stream.UUID, catalog.VideoChange{Privacy: new(catalog.Public)})
			return err
		}},
		"stream deleted": {login: true, change: func(v *venue) error {
			_, err := v.majority.DeleteVideo(v.t.Context(), v.stream.UUID)
			return err
		}},
		"broadcast elsewhere": {login: true, change: func(v *venue) error { return v.end(v.begin()) }},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVenue(t)
			assert.NoError(v.t, v.Issue(t.Context(), v.token("a")))
			assert.NoError(v.t, v.SetReleased(t.Context(), &v.stream, v.user.ID, true))
			v.restart()
			v.wantLogin("without quorum", v, "a", true)
			v.wantReleased("without quorum", v, true)

			assert.NoError(v.t, c.change(v))
			v.wantLogin("caught up", v, "a", c.login)
			v.wantReleased("caught up", v, c.released)
			v.reconnect()
			v.wantLogin("committed", v.majority, "a", c.login)
			v.wantReleased("committed", v.majority, c.released)
		})
	}
}

func TestLogout(t *testing.T) {
	v := newVenue(t)
	assert.NoError(v.t, v.majority.Issue(t.Context(), v.token("committed")))
	assert.NoError(v.t, v.Issue(t.Context(), v.token("local")))
	for _, hash := range []string{"committed", "local"} {
		index := v.Index()
		assert.NoError(v.t, v.Revoke(t.Context(), hash))
		if v.Index() <= index {
			t.Error("the logout did not invalidate caches")
		}
		v.wantLogin("without quorum", v, hash, false)
	}
	v.reconnect()
	v.wantLogin("committed", v.majority, "committed", false)
	v.wantLogin("committed", v.majority, "local", false)
}

func TestLoginLimit(t *testing.T) {
	v := newVenue(t)
	for i := range maxLogins + 1 {
		assert.NoError(v.t, v.Issue(t.Context(), v.token(fmt.Sprint(i))))
	}
	v.wantLogin("oldest", v, "0", false)
	v.wantLogin("next", v, "1", true)
}

func TestGoLiveAfterUncommittedEnd(t *testing.T) {
	v := newVenue(t)
	session := v.begin()
	assert.NoError(v.t, v.BroadcastEnded(t.Context(), v.stream.UUID, session))
	v.wantReleased("ended", v, false)
	assert.NoError(v.t, v.SetReleased(t.Context(), &v.stream, v.user.ID, true))

	v.quorum = true
	assert.NoError(v.t, v.Commit(t.Context(), func(string) bool { return true }))
	assert.NoError(v.t, v.end(session))
	v.wantReleased("end committed", v, true)
	v.reconnect()
	v.wantReleased("committed", v.majority, true)
}

func TestUnattendedStreamStaysReleased(t *testing.T) {
	v := newVenue(t)
	assert.NoError(v.t, streamconfig.New(v.db, v.db).Set(t.Context(), v.stream.LiveID(), "capture", struct{}{}, true))
	assert.NoError(v.t, v.BroadcastEnded(t.Context(), v.stream.UUID, v.begin()))
	v.wantReleased("ended", v, true)
}

func TestRehearsalLeavesOtherBroadcastOnAir(t *testing.T) {
	v := newVenue(t)
	assert.NoError(v.t, v.SetReleased(t.Context(), &v.stream, v.user.ID, false))
	v.begin()
	v.reconnect()
	v.wantReleased("committed", v.majority, true)
}

func TestDamagedFile(t *testing.T) {
	v := newVenue(t)
	assert.NoError(v.t, os.WriteFile(v.file, []byte(`{"logins":[{}],`), 0o600))
	v.restart()
	assert.NoError(v.t, v.Issue(t.Context(), v.token("a")))
	v.restart()
	v.wantLogin("restarted", v, "a", true)
}

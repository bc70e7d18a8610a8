package startup

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

// A backup is made during a Do not record talk, whose session may later record the next talk.
func TestRestoreErasesNoOpenSession(t *testing.T) {
	ctx := t.Context()
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterWithheld(reg)
		talks.Register(reg)
	})
	must := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	c, program := catalog.New(db, db), talks.New(db, db)
	must(c.CreateUser(ctx, catalog.NewUser{Name: "root", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	room, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Room", Privacy: catalog.Public, SaveReplay: true})
	must(nil, err)
	talk := talks.Talk{ID: "a", Title: "Closed", Start: db.Now(), End: db.Now().Add(time.Hour), DoNotRecord: true}
	must(nil, program.Save(ctx, room.ID, 0, []talks.Talk{talk}))
	must(nil, program.Start(ctx, &room, talk, talks.Position{}))
	session, err := c.BeginSession(ctx, catalog.NewSession{
		Video: room.UUID, At: db.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	must(nil, err)

	must(nil, KeepUnsavedSessions(ctx, c))
	must(nil, c.EndRestoredSessions(ctx))
	v, err := c.RecoverRecording(ctx, catalog.FoundRecording{Recording: catalog.Recording{Session: session.UUID, Duration: time.Minute}})
	assert.NoError(t, err)
	if v == nil || v.Privacy != catalog.Private {
		t.Errorf("the session's media became %+v; want a private replay", v)
	}
}

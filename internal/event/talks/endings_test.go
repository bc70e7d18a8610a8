package talks

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// room is a stream whose program has the talks "recorded" and "unrecorded".
type room struct {
	t       *testing.T
	catalog *catalog.Catalog
	talks   *Store
	stream  catalog.Video
	now     time.Time
}

func newRoom(t *testing.T) *room {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterWithheld(reg)
		Register(reg)
		catalog.RegisterOutcomes(reg)
		RegisterEndings(reg)
		RegisterDetails(reg)
	})
	r := &room{t: t, catalog: catalog.New(db, db), talks: New(db, db), now: db.Now()}
	ctx := t.Context()
	_, err := r.catalog.CreateUser(ctx, catalog.NewUser{Name: "alice", PasswordHash: "-", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(r.t, err)
	channels, _, err := r.catalog.Channels(ctx, catalog.ChannelFilter{Account: "alice"})
	assert.NoError(r.t, err)
	r.stream, err = r.catalog.CreateLive(ctx, catalog.NewLive{ChannelID: channels[0].ID, Name: "Hall", Privacy: catalog.Public, SaveReplay: true})
	assert.NoError(r.t, err)
	assert.NoError(r.t, r.talks.Save(ctx, r.stream.ID, 0, []Talk{{ID: "recorded"}, {ID: "unrecorded", DoNotRecord: true}}))
	return r
}

func (r *room) wait(d time.Duration) { r.now = r.now.Add(d) }

func (r *room) start(talk string, at Position) {
	r.t.Helper()
	assert.NoError(r.t, r.talks.Start(r.t.Context(), &r.stream, Talk{ID: talk, DoNotRecord: talk == "unrecorded"}, at))
}

func (r *room) begin() string {
	r.t.Helper()
	s, err := r.catalog.BeginSession(r.t.Context(), catalog.NewSession{Video: r.stream.UUID, At: r.now, MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(r.t, err)
	return s.UUID
}

func (r *room) end(session string, reason catalog.EndReason) {
	r.t.Helper()
	_, err := r.catalog.EndSession(r.t.Context(), catalog.EndSession{UUID: session, At: r.now, Outcome: catalog.Outcome{Reason: reason}})
	assert.NoError(r.t, err)
}

// check verifies an open session's talk, which guests must also see as the current one.
func (r *room) check(session, talk string) {
	r.t.Helper()
	got, err := r.talks.Session(r.t.Context(), session)
	assert.NoError(r.t, err)
	if got.Talk != talk || got.SavesReplay != (talk != "unrecorded") {
		r.t.Errorf("session = %+v, want talk %q", got, talk)
	}
	program, err := r.talks.Get(r.t.Context(), r.stream.ID)
	assert.NoError(r.t, err)
	current := ""
	if program.Now != nil {
		current = program.Now.ID
	}
	if current != talk {
		r.t.Errorf("current talk = %q, want %q", current, talk)
	}
}

func TestTalkAfterEnd(t *testing.T) {
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name           string
		reason         catalog.EndReason
		length, offAir time.Duration
		// Whether each kind of talk continues in the next broadcast.
		recorded, unrecorded bool
	}{
		{name: "End stream", reason: catalog.EndByOrganizer},
		{name: "End stream, next day", reason: catalog.EndByOrganizer, offAir: day},
		{name: "scheduled end", reason: catalog.EndAutomatic, unrecorded: true},
		{name: "encoder restarted", reason: catalog.EndEncoderStopped, offAir: time.Minute, unrecorded: true},
		{name: "encoder stopped, next day", reason: catalog.EndEncoderStopped, offAir: day, unrecorded: true},
		{name: "short outage", reason: catalog.EndSourceLost, length: time.Hour, offAir: 29 * time.Minute, recorded: true, unrecorded: true},
		{name: "long outage", reason: catalog.EndSourceLost, offAir: 31 * time.Minute, unrecorded: true},
		{name: "switched off overnight", reason: catalog.EndSourceLost, length: 14 * time.Hour, offAir: time.Minute, unrecorded: true},
		{name: "duration limit", reason: catalog.EndDurationLimit, length: day, recorded: true, unrecorded: true},
		{name: "board without its line", reason: catalog.EndNodeUnreachable, offAir: time.Hour, unrecorded: true},
		{name: "board gone, next day", reason: catalog.EndNodeUnreachable, offAir: day, unrecorded: true},
		{name: "ended by an older release, next day", reason: catalog.EndUnknown, offAir: day, unrecorded: true},
	} {
		for talk, continues := range map[string]bool{"recorded": tt.recorded, "unrecorded": tt.unrecorded} {
			t.Run(tt.name+"/"+talk, func(t *testing.T) {
				r := newRoom(t)
				r.start(talk, Position{})
				session := r.begin()
				r.wait(tt.length)
				r.end(session, tt.reason)
				r.wait(tt.offAir)
				want := ""
				if continues {
					want = talk
				}
				r.check(r.begin(), want)
			})
		}
	}
}

func TestEndFinishesTalkBeforeItsCut(t *testing.T) {
	r := newRoom(t)
	session := r.begin()
	r.start("recorded", Position{Session: session, Current: 10, Next: 11})
	r.end(session, catalog.EndByOrganizer)
	r.check(r.begin(), "")
}

func TestTalkStartedOffAirWaitsForBroadcast(t *testing.T) {
	r := newRoom(t)
	session := r.begin()
	r.end(session, catalog.EndNodeUnreachable)
	r.start("unrecorded", Position{})
	r.end(session, catalog.EndByOrganizer)
	r.wait(24 * time.Hour)
	r.check(r.begin(), "unrecorded")
}

func TestRolloverContinuesUnrecordedTalk(t *testing.T) {
	r := newRoom(t)
	r.start("unrecorded", Position{})
	session := r.begin()
	for i, step := range []time.Duration{24 * time.Hour, -time.Hour} { // the clock is set back once
		r.wait(step)
		rollover := catalog.Rollover{Session: session, Next: uuid.NewString(), Segment: uint64(i + 1), At: r.now}
		_, err := r.catalog.RollOver(t.Context(), rollover)
		assert.NoError(r.t, err)
		session = rollover.Next
		r.check(session, "unrecorded")
	}
}

func TestReasonArrivesLate(t *testing.T) {
	abandoned := func(t *testing.T, talk string) (*room, string) {
		r := newRoom(t)
		r.start(talk, Position{})
		session := r.begin()
		r.end(session, catalog.EndNodeUnreachable)
		return r, session
	}
	t.Run("End stream finishes the talk", func(t *testing.T) {
		r, session := abandoned(t, "recorded")
		r.end(session, catalog.EndByOrganizer)
		r.check(r.begin(), "")
	})
	t.Run("another broadcast has followed", func(t *testing.T) {
		r, session := abandoned(t, "unrecorded")
		next := r.begin()
		r.end(session, catalog.EndByOrganizer)
		r.check(next, "unrecorded")
	})
	t.Run("the encoder had stopped", func(t *testing.T) {
		r, session := abandoned(t, "unrecorded")
		r.wait(45 * time.Minute)
		r.end(session, catalog.EndEncoderStopped)
		r.wait(time.Minute)
		r.check(r.begin(), "unrecorded")
	})
}

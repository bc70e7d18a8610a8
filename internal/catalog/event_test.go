package catalog_test

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

func registerEvents(reg *state.Registry) {
	catalogtest.Register(reg, streamconfig.Register)
	catalog.RegisterBroadcasts(reg)
	catalog.RegisterEvents(reg)
}

func TestEventCorpus(t *testing.T) {
	update := flag.Lookup("update").Value.String() == "true"
	fsmtest.Corpus(t, "testdata/events", update, registerEvents, fsmtest.Script{Name: "events-6", Run: eventScript})
}

func TestEvents(t *testing.T) { eventScript(t, fsmtest.New(t, registerEvents)) }

func eventScript(t *testing.T, db *fsmtest.State) {
	ctx, c := t.Context(), catalog.New(db, db)
	must := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	ids := 0
	nextID := func() string { ids++; return fmt.Sprintf("00000000-0000-4000-8000-%012d", ids) }
	must(c.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	channel, err := c.Channel(ctx, "alice_channel")
	must(nil, err)
	create := func(permanent bool) catalog.Video {
		id := nextID()
		v, err := c.CreateLive(ctx, catalog.NewLive{
			UUID: id, Key: "key-" + id, ChannelID: channel.ID, Name: "Concert", Privacy: catalog.Public, Permanent: permanent, SaveReplay: true,
		})
		must(nil, err)
		return v
	}
	weekly, once := create(true), create(false)
	change := func(v catalog.Video, e catalog.EventChange) { t.Helper(); must(nil, c.UpdateEvent(ctx, v.UUID, e)) }
	session := func(v catalog.Video, limit int) catalog.NewSession {
		return catalog.NewSession{UUID: nextID(), Video: v.UUID, At: db.Now(), MaxLives: limit, MaxUser: catalog.Unlimited}
	}
	begin := func(v catalog.Video) string {
		s := session(v, catalog.Unlimited)
		must(c.BeginSession(ctx, s))
		return s.UUID
	}
	recording := catalog.Recording{Duration: time.Minute, Bytes: 1, HasAudio: true}
	end := func(session string) {
		db.Advance(time.Hour)
		must(c.EndSession(ctx, catalog.EndSession{UUID: session, At: db.Now(), ReplayUUID: nextID(), Recording: &recording}))
	}
	event := func(v catalog.Video) catalog.Event {
		e, err := c.Event(ctx, v.UUID)
		must(nil, err)
		return e
	}
	rehearsing := func(when string, want bool) {
		t.Helper()
		if got := event(weekly).Rehearsing(); got != want {
			t.Errorf("%s: rehearsing is %v, want %v", when, got, want)
		}
	}

	rehearsing("by default", false)
	running := begin(weekly)
	change(weekly, catalog.EventChange{Rehearsal: new(true), Absence: new(time.Minute)})
	rehearsing("turned on during a broadcast", false)
	next := nextID()
	must(c.RollOver(ctx, catalog.Rollover{Session: running, Next: next, Segment: 9, At: db.Now(), Recording: recording}))
	rehearsing("after a rollover", false)
	end(next)
	rehearsing("after the end", true)

	setOnly := func(name, value string) {
		must(db.Propose(ctx, catalogtest.SQLCommand{SQL: fmt.Sprintf(
			`DELETE FROM stream_config; INSERT INTO stream_config VALUES (%d, '%s', '%s', 0, '')`, weekly.ID, name, value)}))
	}
	setOnly("deadair", `{"always":true}`)
	rehearsing("after it became unattended", true)
	change(weekly, catalog.EventChange{Released: new(true)})
	end(begin(weekly))
	rehearsing("always on the air, after an outage", false)
	setOnly("pull", `{}`)
	end(begin(weekly))
	rehearsing("camera, after an outage", false)

	first, err := c.BeginRehearsal(ctx, session(once, 1))
	must(nil, err)
	if again, err := c.BeginRehearsal(ctx, session(once, 1)); err != nil || again != first {
		t.Errorf("second encoder: got %v, %v; want %v", again, err, first)
	}
	if _, err := c.BeginRehearsal(ctx, session(weekly, 1)); !errors.Is(err, catalog.ErrLimitLives) {
		t.Errorf("rehearsal beyond the limit: %v", err)
	}
	must(nil, c.EndRehearsal(ctx, first.UUID))
	if open, err := c.OpenRehearsals(ctx); err != nil || len(open) != 0 {
		t.Errorf("open rehearsals: %v, %v", open, err)
	}

	tonight, later := db.Now().Add(time.Minute).UTC(), db.Now().Add(7*24*time.Hour).UTC()
	changes, _ := c.LastNews(ctx)
	for _, v := range []catalog.Video{weekly, once} {
		change(v, catalog.EventChange{Schedules: &[]time.Time{later, tonight, later}})
	}
	if after, _ := c.LastNews(ctx); after != changes+2 {
		t.Errorf("%d updates for remote instances, want 2", after-changes)
	}
	e := event(weekly)
	if !slices.Equal(e.Schedules, []time.Time{tonight, later}) || !e.NextStart(tonight.Add(time.Hour)).Equal(tonight) ||
		!e.NextStart(tonight.Add(24*time.Hour)).Equal(later) {
		t.Errorf("start times: %v", e.Schedules)
	}
	end(begin(weekly))
	if got := event(weekly).NextStart(db.Now()); !got.Equal(later) {
		t.Errorf("next start after tonight's broadcast: %v", got)
	}
	end(begin(once))
	if got := event(once).Schedules; got != nil {
		t.Errorf("the replay has start times: %v", got)
	}
	if err := c.UpdateEvent(ctx, once.UUID, catalog.EventChange{Released: new(true)}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("releasing a replay: %v", err)
	}
}

func TestCompoundWithOlderNodes(t *testing.T) {
	register := func(reg *state.Registry) {
		catalog.Register(reg)
		streamconfig.Register(reg)
		catalog.RegisterEvents(reg)
	}
	reg := state.NewRegistry()
	register(reg)
	older := reg.Versions()
	older.Commands = state.CommandSetSecondRelease
	s := fsmtest.NewAt(t, register, older)
	c := catalog.New(s, s)
	catalog.CreateWithPosters(t, c)
	change := catalog.LiveChange{Permanent: new(true), Event: &catalog.EventChange{Rehearsal: new(true)}}
	v, err := c.UpdateLive(t.Context(), catalog.CompoundLive, change)
	if err != nil || !v.Live.Permanent {
		t.Fatalf("got %+v and error %v", v.Live, err)
	}
	if e, err := c.Event(t.Context(), catalog.CompoundLive); err != nil || !e.Rehearsal {
		t.Errorf("got the event %+v and error %v", e, err)
	}
}

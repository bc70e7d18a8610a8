package retention

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

// eventDay is a room whose talks a, b and c are planned at minutes 60, 120 and 240, for 45 minutes each.
type eventDay struct {
	*testing.T
	*Enforcer
	db       *fsmtest.State
	videos   *catalog.Catalog
	disk     smallDisk
	sessions []string // each but the last has a replay of 100 bytes
	talks    []string // of the sessions; "_" between talks
}

// punctual is a day on which the crew presses as planned, and talk c is running.
const punctual = "a60 _105 b120 _165 c240"

// newEventDay records a day with the given presses, such as "a60". The press "+" starts a new broadcast
// between talks, and "." only rolls over. The node's clock is ahead by clockError.
func newEventDay(t *testing.T, presses string, clockError time.Duration) *eventDay {
	db, ctx := fsmtest.New(t, func(reg *state.Registry) { register(reg); catalog.RegisterGeneratedTitles(reg) }), t.Context()
	d := &eventDay{T: t, db: db, videos: catalog.New(db, db), disk: smallDisk{map[string]int64{}, &blob.Disk{Total: 2000, Free: 2000}}}
	clk := upgraded(t)
	clk.Now = db.Now
	d.Enforcer = New(d.videos, stations.New(db, db), d.disk, newRunning(db, d.disk, DeleteFiller), clk, slog.New(slog.DiscardHandler))
	d.must(d.videos.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	live := catalog.NewLive{ChannelID: 1, Name: "Hall", Privacy: catalog.Public, SaveReplay: true, Permanent: true}
	room, err := d.videos.CreateLive(ctx, live)
	assert.NoError(t, err)

	start, plan := db.Now(), map[string]talks.Talk{}
	at := func(minute int) time.Time { return start.Add(time.Duration(minute) * time.Minute) }
	for id, minute := range map[string]int{"a": 60, "b": 120, "lunch": 180, "c": 240} {
		planned := at(minute).Add(-clockError)
		plan[id] = talks.Talk{ID: id, Title: id, Start: planned, End: planned.Add(45 * time.Minute), DoNotRecord: id == "lunch"}
	}
	assert.NoError(t, d.running.Talks.Save(ctx, room.ID, 0, []talks.Talk{plan["a"], plan["b"], plan["lunch"], plan["c"]}))
	begin := func(session string) {
		d.must(d.videos.BeginSession(ctx, catalog.NewSession{UUID: session, Video: room.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1}))
	}
	d.sessions, d.talks = []string{uuid.NewString()}, []string{"_"}
	begin(d.sessions[0])
	for i, press := range strings.Fields(presses) {
		minute, err := strconv.Atoi(press[1:])
		assert.NoError(t, err)
		db.Advance(at(minute).Sub(db.Now()))
		session, next, segment, talk := d.sessions[i], uuid.NewString(), uint64(10*(i+1)), press[:1]
		if plan[talk].ID == "" {
			talk = "_"
		}
		position := talks.Position{Session: session, Current: segment, Next: segment}
		assert.NoError(t, d.running.Talks.Start(ctx, &room, plan[talk], position))
		if d.talks[i] == "_" {
			assert.NoError(t, d.videos.WithholdReplay(ctx, session))
		}
		recording := catalog.Recording{Bytes: 100}
		if press[0] == '+' {
			d.must(d.videos.EndSession(ctx, catalog.EndSession{UUID: session, At: db.Now(), Recording: &recording}))
			begin(next)
		} else {
			r := catalog.Rollover{Session: session, Next: next, Segment: segment, At: db.Now(), Recording: recording}
			d.must(d.videos.RollOver(ctx, r))
		}
		d.disk.sizes[session] = 100
		d.sessions, d.talks = append(d.sessions, next), append(d.talks, talk)
	}
	return d
}

func (d *eventDay) must(_ any, err error) {
	d.Helper()
	assert.NoError(d, err)
}

// after runs all checks after a while. want has the talk of each replay, or "-" for one that is deleted.
func (d *eventDay) after(wait time.Duration, want string) {
	d.Helper()
	time.Sleep(wait)
	assert.NoError(d, d.EnforceLimits(d.Context()))
	assert.NoError(d, d.FreeDisk(d.Context(), d.db.Now()))
	assert.NoError(d, d.FreeQuotas(d.Context(), d.db.Now()))
	got := ""
	for i, session := range d.sessions[:len(d.sessions)-1] {
		if _, err := d.videos.Recording(d.Context(), session); err != nil {
			got += "-"
		} else {
			got += d.talks[i]
		}
	}
	if got != want {
		d.Fatalf("kept %s, want %s", got, want)
	}
}

func (d *eventDay) limit(bytes int64) {
	settings, err := d.videos.Settings(d.Context())
	assert.NoError(d, err)
	settings.Replays.MaxBytes = bytes
	assert.NoError(d, d.videos.UpdateSettings(d.Context(), settings))
}

func (d *eventDay) isWarned(kind Kind) bool { return len(d.results(kind, talksAtRisk)) > 0 }

func TestPlannedTalksAreKept(t *testing.T) {
	const year = 365 * day
	for name, tt := range map[string]struct {
		presses    string
		clockError time.Duration
		want       string
	}{
		"punctual":                      {presses: punctual, want: "-a-b-"},
		"nobody presses":                {presses: ".120 .300", want: "__"},
		"nobody presses, wrong clock":   {presses: ".120 .300", clockError: year, want: "__"},
		"forgotten":                     {presses: "a60 _105 c240", want: "_a_"},
		"forgotten at the end":          {presses: "a60 _105 b120 _165 .300", want: "-a-b_"},
		"pressed twice":                 {presses: "a60 _105 b120 _121 c240", want: "_a_b_"},
		"started late":                  {presses: "a60 _105 b121 _166 c240", want: "-a_b-"},
		"running talk started late":     {presses: "a60 _105 b120 _165 c241", want: "-a-b_"},
		"finished early":                {presses: "a60 _105 b120 _160 c240", want: "-a_b_"},
		"late day":                      {presses: "a90 _135 b150 _195 c270", want: "_a_b_"},
		"late day, long gap":            {presses: "a70 _115 b130 _175 .230 c250", want: "_a_b-_"},
		"late day, press back on time":  {presses: "a90 _135 b150 _195 c240 _285 .300", want: "_a_b-c_"},
		"wrong clock":                   {presses: punctual, clockError: year, want: "_a-b-"},
		"slow clock hides a late press": {presses: "a60 _105 b150 _195 c270", clockError: -30 * time.Minute, want: "_a_b-"},
		"wrong clock, started late":     {presses: "a60 _105 b120 _165 c245", clockError: -year, want: "_a-b_"},
		"restart before the last talk":  {presses: "a60 _105 b120 _165 +170 .175", clockError: -year, want: "_a-b__"},
		"evening":                       {presses: punctual + " _285 .600", want: "-a-b-c-"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newEventDay(t, tt.presses, tt.clockError)
				*d.disk.fixed = blob.Disk{Total: 100_000, Free: 1000}
				d.after(0, strings.ReplaceAll(tt.want, "-", "_"))
				d.after(spareTimeNotice, tt.want)
			})
		})
	}
}

func TestSpareTimeGoesFirst(t *testing.T) {
	setQuota := func(change catalog.UserChange) func(*eventDay) {
		return func(d *eventDay) { d.must(d.videos.UpdateUser(d.Context(), 1, change)) }
	}
	for name, runOut := range map[string]func(*eventDay){
		"disk":          func(d *eventDay) { *d.disk.fixed = blob.Disk{Total: 4000, Free: 50} },
		"storage limit": func(d *eventDay) { d.limit(450) }, // of which the running recording reserves 112
		"quota":         setQuota(catalog.UserChange{Quota: new(int64(350))}),
		"daily quota":   setQuota(catalog.UserChange{DailyQuota: new(int64(350))}),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newEventDay(t, punctual, 0)
				d.after(time.Hour, "_a_b_")
				if d.isWarned(SpareTime) {
					t.Error("warned although there is room")
				}
				runOut(d)
				d.after(0, "_a_b_")
				if !d.isWarned(SpareTime) {
					t.Error("no warning")
				}
				d.after(spareTimeNotice-time.Second, "_a_b_")
				d.after(time.Second, "-a-b_")
			})
		})
	}
}

func TestAdoptedTimeIsKept(t *testing.T) {
	for name, changes := range map[string][]catalog.VideoChange{
		"renamed":       {{Name: new("Sound check")}},
		"described":     {{Description: new("With the raffle")}},
		"published":     {{Privacy: new(catalog.Public)}},
		"private again": {{Privacy: new(catalog.Unlisted)}, {Privacy: new(catalog.Private)}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newEventDay(t, punctual, 0)
				*d.disk.fixed = blob.Disk{Total: 100_000, Reserve: 1, Low: true}
				d.after(0, "_a_b_")
				v, err := d.videos.VideoOfRecording(t.Context(), d.sessions[0])
				assert.NoError(t, err)
				for _, change := range changes {
					d.must(d.videos.UpdateVideo(t.Context(), v.UUID, change))
				}
				d.after(fullDiskNotice, "_a-b-")
			})
		})
	}
}

func TestLimitWarnsOfTalks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newEventDay(t, "a60 _105 b120 _165 c250", 0)
		d.limit(1)
		d.after(0, "_a_b_")
		d.after(noticePeriod-time.Second, "-a-b_")
		if !d.isWarned(Talks) {
			t.Error("no warning")
		}
		d.after(time.Second, "----_")
	})
}

// A room's talks are saved for a day after either quota has run out.
func TestTalksOutlastQuota(t *testing.T) {
	for _, change := range []catalog.UserChange{{Quota: new(int64(100))}, {DailyQuota: new(int64(100))}} {
		d := newEventDay(t, "a60", 0)
		d.must(d.videos.UpdateUser(t.Context(), 1, change))
		session := d.sessions[1]
		for i, want := range []bool{true, true, false} {
			d.db.Advance(9 * time.Hour)
			r := catalog.Rollover{Session: session, Next: uuid.NewString(), At: d.db.Now(), Recording: catalog.Recording{Bytes: 100}}
			d.must(d.videos.RollOver(t.Context(), r))
			session = r.Next
			assert.NoError(t, d.videos.ResumeSaving(t.Context(), session, d.db.Now()))
			if s, err := d.videos.Session(t.Context(), session); s.SaveReplay != want {
				t.Errorf("after %d hours: %+v, %v; want SaveReplay = %v", 9*(i+1), s, err, want)
			}
		}
	}
}

package talks

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func registerScreened(reg *state.Registry) {
	catalog.Register(reg)
	catalog.RegisterWithheld(reg)
	Register(reg)
	catalog.RegisterOutcomes(reg)
	RegisterEndings(reg)
	RegisterDetails(reg)
	RegisterRefusals(reg)
	RegisterParts(reg)
	RegisterReviews(reg)
	RegisterScreening(reg)
}

// versions070 returns the versions of a cluster that still has a node with Shoal 0.7.0.
func versions070() state.Versions {
	reg := state.NewRegistry()
	registerScreened(reg)
	v := reg.Versions()
	v.Commands = state.CommandSet070
	delete(v.Schemas, state.SharedSchema)
	return v
}

// stage is a public stream whose talks are each a broadcast of half an hour.
type stage struct {
	*Store
	t       *testing.T
	db      *fsmtest.State
	catalog *catalog.Catalog
	stream  catalog.Video
}

func newStage(t *testing.T, db *fsmtest.State, program ...Talk) *stage {
	s := &stage{Store: New(db, db), t: t, db: db, catalog: catalog.New(db, db)}
	ctx := t.Context()
	_, err := s.catalog.CreateUser(ctx, catalog.NewUser{
		Name: "ada", PasswordHash: "-", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(t, err)
	channel, err := s.catalog.Channel(ctx, "ada_channel")
	assert.NoError(t, err)
	s.stream, err = s.catalog.CreateLive(ctx, catalog.NewLive{
		ChannelID: channel.ID, Name: "Hall", Privacy: catalog.Public, SaveReplay: true,
	})
	assert.NoError(t, err)
	for i := range program {
		program[i].Start = db.Now().Add(time.Duration(i) * 30 * time.Minute)
		program[i].End = program[i].Start.Add(30 * time.Minute)
	}
	assert.NoError(t, s.Save(ctx, s.stream.ID, 0, program))
	return s
}

func (s *stage) program() *Program {
	p, err := s.Get(s.t.Context(), s.stream.ID)
	assert.NoError(s.t, err)
	return &p
}

func (s *stage) press(id string) {
	var talk Talk
	if p := s.program(); id != "" {
		talk = p.Talks[p.index(id)]
	}
	assert.NoError(s.t, s.Start(s.t.Context(), &s.stream, talk, Position{}))
}

func (s *stage) screen() { assert.NoError(s.t, s.Screen(s.t.Context(), s.stream.ID, s.db.Now())) }

// broadcast returns the UUID of the replay.
func (s *stage) broadcast(isScheduled bool) string {
	ctx := s.t.Context()
	open, err := s.catalog.BeginSession(ctx, catalog.NewSession{
		UUID: uuid.NewString(), Video: s.stream.UUID, At: s.db.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(s.t, err)
	s.screen()
	s.db.Advance(30 * time.Minute)
	session, err := s.Session(ctx, open.UUID)
	assert.NoError(s.t, err)
	isWithheld, err := s.Withheld(ctx, session, Recording{Length: 30 * time.Minute, End: s.db.Now(), IsScheduled: isScheduled})
	assert.NoError(s.t, err)
	if isWithheld {
		assert.NoError(s.t, s.catalog.WithholdReplay(ctx, open.UUID))
	}
	replay, err := s.catalog.EndSession(ctx, catalog.EndSession{
		UUID: open.UUID, At: s.db.Now(), Recording: &catalog.Recording{Duration: 30 * time.Minute, Bytes: 1, HasVideo: true},
	})
	assert.NoError(s.t, err)
	if replay == nil {
		s.t.Fatal("the broadcast has no replay")
	}
	return replay.UUID
}

func (s *stage) give(talks ...string) (replays []string) {
	for _, id := range talks {
		s.press(id)
		replays = append(replays, s.broadcast(false))
	}
	return replays
}

func (s *stage) refuse(id string) {
	p := s.program()
	p.Talks[p.index(id)].DoNotRecord = true
	assert.NoError(s.t, s.Save(s.t.Context(), s.stream.ID, p.Revision, p.Talks))
}

func (s *stage) expectPublic(replays []string, want ...bool) {
	s.t.Helper()
	s.screen()
	var got []bool
	for _, replay := range replays {
		v, err := s.catalog.Video(s.t.Context(), replay)
		assert.NoError(s.t, err)
		got = append(got, v.Privacy == catalog.Public)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("public: %v, want %v", got, want)
	}
}

func (s *stage) upgrade() {
	for _, c := range s.db.Machine().SchemaBehind() {
		_, err := s.db.Propose(s.t.Context(), c)
		assert.NoError(s.t, err)
	}
}

func speeches(ids ...string) (all []Talk) {
	for _, id := range ids {
		all = append(all, Talk{ID: id, Title: "Talk " + id, Speakers: "Speaker " + id})
	}
	return all
}

func TestScreeningCorpus(t *testing.T) {
	registerOwn := func(reg *state.Registry) { reg.Add(suspect{}, setCurrentBreak{}) }
	fsmtest.CorpusOf(t, "testdata/screening", *update, registerScreened, registerOwn,
		fsmtest.Script{Name: "late-refusal-1", Run: refuseAfterwards},
		fsmtest.Script{Name: "break-1", Run: startBreak},
	)
}

func TestRefusalAfterwardsWithdrawsNeighbors(t *testing.T) {
	refuseAfterwards(t, fsmtest.New(t, registerScreened))
}

func refuseAfterwards(t *testing.T, db *fsmtest.State) {
	s := newStage(t, db, speeches("a", "b", "c", "d", "e")...)
	replays := s.give("a", "b", "c", "d", "e")
	s.expectPublic(replays, true, true, true, true, true)
	s.refuse("c")
	s.expectPublic(replays, true, false, false, false, true)
	index := db.Index()
	if s.screen(); db.Index() != index {
		t.Error("screening again has written to the log")
	}
}

func TestBreakIsRecordedPrivately(t *testing.T) { startBreak(t, fsmtest.New(t, registerScreened)) }

func startBreak(t *testing.T, db *fsmtest.State) {
	s := newStage(t, db, slices.Insert(speeches("a", "b"), 1, Talk{ID: "coffee", Title: "Coffee break", DoNotRecord: true})...)
	expect := func(now, next string) {
		t.Helper()
		p := s.program()
		if got := (p.Now == nil && now == "") || (p.Now != nil && p.Now.ID == now); !got || p.Next.ID != next || p.InUnrecordedTalk() {
			t.Errorf("now %+v, next %+v; want %q and %q", p.Now, p.Next, now, next)
		}
	}
	replays := s.give("a")
	s.press("coffee")
	expect("coffee", "b")
	s.press("")
	expect("", "coffee")
	s.press("coffee")
	replays = append(replays, s.broadcast(false))
	expect("", "coffee") // the end of a broadcast ends its break
	s.expectPublic(append(replays, s.give("b")...), true, false, true)
	cutoff, err := s.catalog.Cutoff(t.Context(), s.stream.UUID)
	assert.NoError(t, err)
	if cutoff.ForbidsThumbnail() {
		t.Error("a break forbids the room's thumbnail")
	}
}

func TestSpeakersRefusalIsNoBreak(t *testing.T) {
	s := newStage(t, fsmtest.New(t, registerScreened), Talk{ID: "r", Title: "Coffee", Speakers: "Ana Silva", DoNotRecord: true})
	if s.press("r"); !s.program().InUnrecordedTalk() {
		t.Error("the talk is recorded because of its title")
	}
}

func TestUnusedProgramOfScheduledStream(t *testing.T) {
	s := newStage(t, fsmtest.New(t, registerScreened), speeches("agenda")...)
	s.db.Advance(7 * 24 * time.Hour)
	s.expectPublic([]string{s.broadcast(true), s.broadcast(false)}, true, false)
	s.give("agenda")
	s.press("")
	s.expectPublic([]string{s.broadcast(true)}, false) // somebody uses it today
	s.db.Advance(7 * 24 * time.Hour)
	s.expectPublic([]string{s.broadcast(true)}, true)
	s.refuse("agenda")
	s.db.Advance(7 * 24 * time.Hour)
	s.expectPublic([]string{s.broadcast(true)}, false)
}

func TestScreeningAfterUpgrade(t *testing.T) {
	lunch := Talk{ID: "lunch", Title: "Lunch", Speakers: "Catering team", DoNotRecord: true}
	s := newStage(t, fsmtest.NewAt(t, registerScreened, versions070()), append(speeches("a", "b", "c", "d", "e"), lunch)...)
	replays := s.give("a", "b")
	s.refuse("c")
	replays = append(replays, s.give("d")...)
	s.expectPublic(replays, true, true, false)
	// 0.7.0 starts a break like a refused talk.
	_, err := s.db.Propose(t.Context(), startTalkV2{UUID: s.stream.UUID, Talk: lunch})
	assert.NoError(t, err)

	s.upgrade()
	s.expectPublic(replays, true, true, false) // an upgrade withdraws nothing
	entry, err := s.unrecordedBreak(t.Context(), s.stream.ID)
	assert.NoError(t, err)
	if entry == nil || !entry.IsBreak() {
		t.Fatalf("unrecordedBreak = %+v, want lunch", entry)
	}
	s.press("lunch")
	s.broadcast(false)
	s.refuse("a")
	s.expectPublic(replays, false, false, false)
}

func TestMergeHoldsNeighborsOfRefusalOnServer(t *testing.T) {
	register := func(reg *state.Registry) {
		registerVenue(reg)
		RegisterEndings(reg)
		RegisterDetails(reg)
		RegisterParts(reg)
		RegisterReviews(reg)
		RegisterScreening(reg)
	}
	b, rooms := newBoardWith(t, register, state.CommandSet080, 1, 4)
	room := rooms[0]
	b.SetNow(room.program[0].Start)
	first, err := b.store.BeginSession(b.ctx, catalog.NewSession{
		Video: room.UUID, At: b.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(t, err)
	room.session = first.UUID
	var sessions []string
	for i := range 3 {
		b.nextTalk(room, i)
		sessions = append(sessions, room.session)
		b.Advance(time.Hour)
	}
	replayOf := func(r state.Reader, session string) catalog.Video {
		id, err := state.Get(b.ctx, r, func(q state.Querier) (string, error) {
			return state.Value[string](b.ctx, q, "replay", `SELECT replay FROM session WHERE uuid = ?`, session)
		})
		assert.NoError(t, err)
		v, err := catalog.New(b, r).Video(b.ctx, id)
		assert.NoError(t, err)
		return v
	}
	_, err = b.store.UpdateVideo(b.ctx, replayOf(b.queue, sessions[1]).UUID, catalog.VideoChange{Name: new("Tides")})
	assert.NoError(t, err)

	room.program[2].DoNotRecord = true
	b.save(New(b.State, b.State), room.ID, room.program)
	b.reconnect()

	if v := replayOf(b, sessions[0]); v.Privacy != catalog.Public {
		t.Errorf("the first talk has privacy %v", v.Privacy)
	}
	if v := replayOf(b, sessions[1]); v.Privacy != catalog.Private || !v.MayContainRefusedTalk || v.Name != "Tides" {
		t.Errorf("%q, before the refused talk, has privacy %v and mark %t", v.Name, v.Privacy, v.MayContainRefusedTalk)
	}
}

func TestTakenBack(t *testing.T) {
	a, b := newTalk(9), newTalk(10)
	for name, c := range map[string]struct {
		seconds []int // of alternating takes, beginning with the first talk
		want    []bool
	}{
		"just after the start":    {[]int{3, 6, 3600}, []bool{false, true, false}},
		"just before the end":     {[]int{3500, 6, 100, 3600}, []bool{false, true, false, false}},
		"twice":                   {[]int{3000, 6, 100, 4, 500}, []bool{false, true, false, true, false}},
		"going back was the slip": {[]int{3600, 600, 5, 3000}, []bool{false, false, true, false}},
	} {
		r, at := roomLog{program: Program{Talks: []Talk{a, b}}}, a.Start
		for i, seconds := range c.seconds {
			end := at.Add(time.Duration(seconds) * time.Second)
			r.takes = append(r.takes, take{talk: r.program.Talks[i%2].ID, start: at, end: end})
			at = end
		}
		for i, want := range c.want {
			if got := r.isTakenBack(i); got != want {
				t.Errorf("%s: take %d is taken back: %t", name, i, got)
			}
		}
	}
}
